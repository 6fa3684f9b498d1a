package commands

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"net/http"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/adapters/cli/show"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// The displayed parts of the responses to GET /health and GET /cluster.
type (
	healthResponse struct {
		Status   string `json:"status"`
		Message  string `json:"message"`
		NodeID   string `json:"node_id"`
		Problems []struct {
			Code    string    `json:"code"`
			Message string    `json:"message"`
			Since   time.Time `json:"since"`
		} `json:"problems"`
	}
	sealedResponse struct {
		Files        int        `json:"files"`
		Bytes        show.Bytes `json:"bytes"`
		Scrubbed     show.Bytes `json:"scrubbed_bytes"`
		SealBacklog  show.Bytes `json:"seal_backlog_bytes"`
		EraseBacklog show.Bytes `json:"erase_backlog_bytes"`
	}
	clusterResponse struct {
		Retention retentionResponse `json:"retention"`
		Nodes     []struct {
			ID       string      `json:"id"`
			Role     string      `json:"role"`
			Address  string      `json:"address"`
			State    string      `json:"state"`
			Version  string      `json:"version"`
			DiskFree *show.Bytes `json:"disk_free_bytes"`
			Clock    *int64      `json:"clock_offset_ms"`

			Sealed   sealedResponse    `json:"sealed"`
			Problems map[string]string `json:"problems"`

			MakesBackups bool `json:"makes_backups"`
		} `json:"nodes"`
		Shards []struct {
			Leader   string `json:"leader"`
			Replicas []struct {
				Node string  `json:"node"`
				Lag  *uint64 `json:"lag"`
			} `json:"replicas"`
		} `json:"shards"`
	}
)

func (c *factory) status() *cobra.Command {
	return c.tableCommand(&cobra.Command{
		Use: "status", Short: "show an overview of the cluster; exit code 0 if it is healthy",
	}, runStatus)
}

// statusTimeout bounds the wait for /health, to which a running node responds from memory.
const statusTimeout = 10 * time.Second

func fetchHealth(ctx context.Context, c *client.Client) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	health, err := c.Fetch(ctx, client.Request{Path: "/health", Accept: http.StatusServiceUnavailable})
	if errors.Is(err, context.DeadlineExceeded) {
		return nil, fault.Newf(fault.Unavailable, "no_server",
			"%s did not respond within %v; select another node with --server", c.URL(), statusTimeout)
	}
	return health, err
}

// healthEntry returns a suffix that names the manual's entry for a problem.
func healthEntry(code string) string { return " (docs/reference/health.md#" + code + ")" }

// peerProblems returns the problems of the other nodes, without those that the responding node has in the same words.
// All nodes report the same overdue steps, but with ages that differ by a moment.
func peerProblems(h healthResponse, c clusterResponse) (lines []string) {
	const codeStepOverdue = "step_overdue"
	shown, hasOverdueSteps := map[string]bool{}, false
	for _, p := range h.Problems {
		shown[p.Message] = true
		hasOverdueSteps = hasOverdueSteps || p.Code == codeStepOverdue
	}
	for _, n := range c.Nodes {
		for _, code := range sortedKeys(n.Problems) {
			if code == codeStepOverdue && hasOverdueSteps {
				continue
			}
			if message := n.Problems[code]; n.ID != h.NodeID && !shown[message] {
				lines = append(lines, "on "+n.ID+": "+message+healthEntry(code))
			}
		}
	}
	return lines
}

func runStatus(ctx context.Context, s *session) error {
	form, err := s.outputFormat()
	if err != nil {
		return err
	}
	health, err := fetchHealth(ctx, s.Client)
	if err != nil {
		return err
	}
	var h healthResponse
	if err := json.Unmarshal(health, &h); err != nil {
		return fmt.Errorf("read the server's response: %w", err)
	}
	cluster, c, err := s.fetchReportedCluster(ctx, h)
	if err != nil && h.Status == "starting" {
		return fault.New(fault.Unavailable, "starting", show.Escape(h.Message))
	}
	if err != nil {
		return err
	}
	if h.Status == "healthy" && (len(peerProblems(h, c)) > 0 || len(c.unheardPeers(h.NodeID)) > 0) {
		h.Status = "degraded"
	}
	switch form {
	case formatJSON:
		err = json.NewEncoder(s.stdout).Encode(map[string]json.RawMessage{"health": health, "cluster": cluster})
	case formatCSV:
		err = nodeTable(c).CSV(s.stdout)
	default:
		err = s.showStatus(h, c)
	}
	if err == nil && h.Status != "healthy" {
		message := "the cluster is " + h.Status
		if unheard := c.unheardPeers(h.NodeID); len(unheard) > 0 && len(h.Problems) == 0 {
			message += ": it has no recent report of " + strings.Join(unheard, ", ")
		}
		err = fault.New(fault.Unavailable, "not_healthy", message)
	}
	return err
}

func (r retentionResponse) summary() string {
	var limits []string
	if r.Default != "0" {
		limits = append(limits, "for "+r.Default)
	}
	if r.Size != "" {
		limits = append(limits, "up to "+r.Size+" a node")
	}
	text := "unlimited retention"
	if len(limits) > 0 {
		text = "samples are kept " + strings.Join(limits, ", ")
	}
	if len(r.Rules) > 0 {
		text += ", with exceptions"
	}
	return text
}

// replicasOfEach returns the number of replicas that each shard has, or their range while some are being added.
func (c clusterResponse) replicasOfEach() string {
	fewest, most := math.MaxInt, 0
	for _, shard := range c.Shards {
		fewest, most = min(fewest, len(shard.Replicas)), max(most, len(shard.Replicas))
	}
	if fewest < most {
		return fmt.Sprintf("%d to %d replicas", fewest, most)
	}
	return show.PluralOf(most, "replica", "replicas")
}

func (s *session) showStatus(h healthResponse, c clusterResponse) error {
	nodes, unreachable := plural(len(c.Nodes), "node"), 0
	for _, n := range c.Nodes {
		if n.State == "silent" {
			unreachable++
		}
	}
	if unreachable > 0 { // reported as a problem only after a while
		nodes += fmt.Sprintf(" (%d unreachable)", unreachable)
	}
	keeps := c.Retention.summary()
	if err := s.outf("%s   %s, %s with %s, %s\n", strings.ToUpper(h.Status),
		nodes, plural(len(c.Shards), "shard"), c.replicasOfEach(), keeps); err != nil {
		return err
	}
	var others []string
	for _, p := range h.Problems {
		line := "since " + p.Since.UTC().Format("2006-01-02 15:04") + ": " + p.Message + healthEntry(p.Code)
		if p.Code != "nodes_silent" { // which explains the rest
			others = append(others, line)
		} else if err := s.outf("%s\n", show.Escape(line)); err != nil {
			return err
		}
	}
	if err := nodeTable(c).Text(s.stdout); err != nil {
		return err
	}
	if err := s.showSealed(c); err != nil {
		return err
	}
	for _, line := range append(others, peerProblems(h, c)...) {
		if err := s.outf("\n%s", show.Escape(line)); err != nil {
			return err
		}
	}
	return nil
}

// showSealed lists the nodes that have sealed files or a backlog, if there are any.
func (s *session) showSealed(c clusterResponse) error {
	t := &show.Table{Columns: []string{"node", "sealed_files", "sealed", "scrubbed", "to_seal", "to_erase"}}
	for _, n := range c.Nodes {
		if u := n.Sealed; u != (sealedResponse{}) {
			t.Add(n.ID, u.Files, u.Bytes, u.Scrubbed, u.SealBacklog, u.EraseBacklog)
		}
	}
	if len(t.Rows) == 0 {
		return nil
	}
	if err := s.outf(""); err != nil {
		return err
	}
	return t.Text(s.stdout)
}

// nodeTable lists the nodes with their replicas.
func nodeTable(c clusterResponse) *show.Table {
	replicas, leads, lag := map[string]int{}, map[string]int{}, map[string]uint64{}
	for _, shard := range c.Shards {
		leads[shard.Leader]++
		for _, r := range shard.Replicas {
			replicas[r.Node]++
			if r.Lag != nil {
				lag[r.Node] = max(lag[r.Node], *r.Lag)
			}
		}
	}
	t := &show.Table{Columns: []string{
		"node", "role", "state", "version", "address", "copies", "leads", "lag", "disk_free", "clock",
	}}
	for _, n := range c.Nodes {
		var free, clock any
		if n.DiskFree != nil {
			free = *n.DiskFree
		}
		if n.Clock != nil {
			clock = time.Duration(*n.Clock) * time.Millisecond
		}
		state := show.Term{Text: n.State, CSV: n.State}
		if n.State == "silent" {
			state.Text = "unreachable"
		}
		t.Add(n.ID, n.Role, state, n.Version, n.Address, replicas[n.ID], leads[n.ID], lag[n.ID], free, clock)
	}
	return t
}

func plural(n int, one string) string { return show.Plural(n, one) }
