package cluster

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
)

// TestRetentionHoldsOnAllNodes shortens and restores the retention through one node, and immediately writes old samples
// through every node: first all are rejected, then all are stored. A node that lost its disk recovers the same data
// from the others.
func TestRetentionHoldsOnAllNodes(t *testing.T) {
	nodetest.Long(t)
	t.Parallel()
	f := form(t, 2)
	old := time.Now().Add(-9 * 24 * time.Hour).UTC().Truncate(time.Second)
	stored := 0
	do := func(n *fleet.Node, status int, method, path, body string) {
		t.Helper()
		a, err := n.Client.Do(t.Context(), method, path, body)
		if err != nil || a.Status != status {
			t.Fatalf("%s %s through %s: %d %v %s, want %d", method, path, n.Name, a.Status, err, a.Body, status)
		}
	}
	write := func(status int) {
		t.Helper()
		for _, n := range f.Nodes {
			var batch []string // of series in every shard
			for host := range 4 * shards {
				batch = append(batch,
					fmt.Sprintf(`{"metric_name":"old","value":1,"timestamp":%q,"tags":{"host":"h%d"}}`,
						old.Format(time.RFC3339), host))
			}
			do(n, status, http.MethodPost, "/metrics", "["+strings.Join(batch, ",")+"]")
			if status == http.StatusCreated {
				stored += len(batch)
			}
		}
	}
	check := func(when string) {
		t.Helper()
		for _, n := range f.Nodes {
			var got node.Aggregate
			must(t, n.Client.Get(t.Context(), "/aggregate", &got, "metric", "old", "agg", "count"))
			if count := int(*got.Aggregations["count"]); count != stored {
				t.Errorf("%s: %d samples through %s, want %d", when, count, n.Name, stored)
			}
		}
	}
	write(http.StatusCreated)
	for round := range 3 {
		do(f.Nodes[round%3], http.StatusOK, http.MethodPut, "/cluster/retention", `{"default":"1d"}`)
		stored = 0
		write(http.StatusUnprocessableEntity)
		do(f.Nodes[(round+1)%3], http.StatusOK, http.MethodPut, "/cluster/retention", `{"default":"0"}`)
		write(http.StatusCreated)
		check("after a change to longer")
		if round == 0 {
			flush(t, f)
		}
	}
	lost := f.Node("w2")
	lost.Kill()
	must(t, lost.Wipe())
	must(t, lost.Restart(t.Context()))
	awaitWhole(t, f)
	check("after a disk was lost")
	write(http.StatusCreated)
	check("after a write with the new replicas")
	verify(t, f.Nodes[0])
}
