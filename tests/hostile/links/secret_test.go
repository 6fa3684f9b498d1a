package links

import (
	"context"
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
)

// TestSecretChangesNodeByNode restarts the nodes in turn with another CLUSTER_SECRET, under load and without a failed
// request. Afterwards a node with the old secret is rejected, and one with the new secret joins.
func TestSecretChangesNodeByNode(t *testing.T) {
	t.Parallel()
	const former, next = "CLUSTER_SECRET=former-secret-of-the-nodes", "CLUSTER_SECRET=next-secret-of-the-nodes"
	f := form(t, 2, former)
	load, err := f.StartLoad(context.Background(),
		fleet.LoadOptions{Shards: 2, Spread: 8, Writers: 4, Pace: 5 * time.Millisecond, Tag: "s"})
	must(t, err)
	t.Cleanup(load.Abandon)
	_, err = load.AwaitEach(t.Context(), waitMax)
	must(t, err)
	failedBefore, _ := load.Failures()
	for _, n := range f.Nodes {
		n.Environment = append(n.Environment, next)
		_, err := n.Stop(t.Context())
		must(t, err)
		must(t, n.Restart(t.Context()))
		must(t, fleet.Await(t.Context(), waitMax, func(ctx context.Context) error {
			v, err := f.Nodes[0].View(ctx)
			if err != nil {
				return err
			}
			return v.Whole(len(f.Nodes), 1000)
		}))
	}
	if failed, newest := load.Failures(); failed > failedBefore {
		t.Errorf("%d requests failed: %q", failed-failedBefore, newest)
	}
	must(t, load.Stop(t.Context()))
	t.Logf("%d writes were acknowledged, none failed", load.Acked())

	late, err := f.AddWorker(t.Context(), "w3")
	must(t, err)
	must(t, late.Launch(t.Context()))
	expectLog(t, late, "waiting to join a cluster")
	request(t, f.Nodes[0], http.MethodPost, "/cluster/nodes", fmt.Sprintf(`{"address":%q}`, late.Peers),
		http.StatusConflict, "wrong_key")
	late.Kill()
	late.Environment = []string{next}
	must(t, late.Launch(t.Context()))
	add(t, f, late)
}
