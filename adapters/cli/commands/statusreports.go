package commands

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
)

// A new leader of the meta group calls all nodes alive until they have had 3 s to report, so status waits for that.
const (
	reportsPoll     = 250 * time.Millisecond
	reportsPollsMax = 16
)

// fetchReportedCluster returns the response to GET /cluster. If the verdict depends on nodes that have not reported
// yet, it waits for them.
func (s *session) fetchReportedCluster(
	ctx context.Context, h healthResponse,
) (json.RawMessage, clusterResponse, error) {
	for polls := 0; ; polls++ {
		var c clusterResponse
		text, err := s.Fetch(ctx, client.Request{Path: "/cluster"})
		if err != nil {
			return nil, c, err
		}
		if err := json.Unmarshal(text, &c); err != nil {
			return nil, c, fmt.Errorf("read the server's response: %w", err)
		}
		isDecided := h.Status != "healthy" || len(c.unheardPeers(h.NodeID)) == 0
		for _, n := range c.Nodes {
			isDecided = isDecided || n.State == "silent"
		}
		if isDecided || polls == reportsPollsMax {
			return text, c, nil
		}
		if err := client.Pause(ctx, reportsPoll); err != nil {
			return nil, c, err
		}
	}
}

// unheardPeers returns the nodes other than self of which the cluster has no recent report. Each report has a version.
func (c clusterResponse) unheardPeers(self string) (ids []string) {
	for _, n := range c.Nodes {
		if n.ID != self && (n.State == "silent" || n.Version == "") {
			ids = append(ids, n.ID)
		}
	}
	return ids
}
