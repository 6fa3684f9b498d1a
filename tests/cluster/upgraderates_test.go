package cluster

import (
	"context"
	"fmt"
	"math"
	"net/http"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
)

// TestUpgradeKeepsRates asks each node of a mixed cluster for rates, of which it holds only some shards. The meters
// report hourly, each in another minute, so a short range needs the samples around it.
func TestUpgradeKeepsRates(t *testing.T) {
	if *releaseFlag == "" {
		t.Skip("needs two versions of the server: run make test-upgrade")
	}
	t.Parallel()
	f := prepare(t, 2, "REPLICATION_FACTOR=1")
	for _, n := range f.Nodes {
		n.Binary = *releaseFlag
	}
	must(t, f.Start(t.Context()))
	const meters = 60
	var lines []string
	for minute := range int64(24 * meters) {
		lines = append(lines, fmt.Sprintf("wh,meter=%d value=%d %d", minute%meters, 60*minute,
			signalsBegin.Unix()+60*minute))
	}
	(&truth{t: t, fleet: f}).send(http.MethodPost, "/write?precision=s", strings.Join(lines, "\n"))
	for replaced, next := range f.Nodes {
		_, err := next.Stop(t.Context())
		must(t, err)
		next.Binary = nodetest.Binary()
		must(t, next.Restart(t.Context()))
		for _, n := range f.Nodes {
			for _, to := range []string{"2025-10-23T10:15Z", "2025-10-23T14:00Z"} {
				var got struct{ Aggregations node.Aggregations }
				must(t, fleet.Await(t.Context(), healMax, func(ctx context.Context) error { // until shards have leaders
					return n.Client.Get(ctx, "/aggregate", &got, "metric", "wh", "agg", "rate,duration",
						"hold", "2h", "from", "2025-10-23T10:00Z", "to", to)
				}))
				if rate := *got.Aggregations["rate"]; math.Abs(rate-meters) > 1e-9 {
					t.Errorf("%d replaced, %s up to %s: %v, want %d", replaced+1, n.Name, to, rate, meters)
				}
			}
		}
	}
}
