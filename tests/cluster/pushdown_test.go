package cluster

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

// TestBytesToGateway counts what a node without replicas receives from five workers for aggregations, and for
// statements and queries that need the samples.
func TestBytesToGateway(t *testing.T) {
	tier.Long(t)
	const series, samples, begin, end = 600, 1440, sqlBegin, sqlBegin + 1440*15
	f := form(t, 5)
	gateway := f.Nodes[0]
	view, err := gateway.View(t.Context())
	must(t, err)
	if held := view.Holders()[gateway.Name]; held > 0 {
		t.Fatalf("the gateway has %d replicas, want none", held)
	}
	random := rand.New(rand.NewPCG(1, 0))
	for pod := range series {
		var lines strings.Builder
		for i, total := 0, 0; i < samples; i++ {
			total += random.IntN(1000)
			fmt.Fprintf(&lines, "requests,namespace=ns-%d,pod=pod-%d value=%d %d\n", pod%10, pod, total, begin+15*i)
		}
		post(t, gateway.Client, "/write?precision=s", lines.String())
	}
	post(t, gateway.Client, "/cluster/flush", "")

	// received returns the least of a few runs, which has the least of the heartbeats that arrive meanwhile.
	received := func(method, path, body string) (least int64) {
		for run := range 3 {
			before := f.Network.Received(gateway.Name)
			a, err := gateway.Client.Do(t.Context(), method, path, body, "Content-Type", "text/plain")
			if err != nil || a.Status != http.StatusOK || !strings.Contains(a.Body, "ns-9") {
				t.Fatalf("%s %s: %d %.200s %v", path, body, a.Status, a.Body, err)
			}
			if bytes := f.Network.Received(gateway.Name) - before; run == 0 || bytes < least {
				least = bytes
			}
		}
		return least
	}
	const rates = "sum by (namespace) (rate(requests[5m]))"
	const hourly = "SELECT namespace, date_trunc('hour', time), %s FROM requests GROUP BY ALL"
	scanned := received(http.MethodPost, "/sql", fmt.Sprintf(hourly, "median(value)"))
	t.Logf("%9d bytes for SQL that scans all %d samples", scanned, series*samples)
	for name, bytes := range map[string]int64{
		"SQL avg and max by namespace and hour": received(http.MethodPost, "/sql",
			fmt.Sprintf(hourly, "avg(value), max(value)")),
		"the same by /aggregate": received(http.MethodGet,
			"/aggregate?metric=requests&group_by=namespace&window=1h&agg=avg,max", ""),
		"PromQL " + rates + " in 73 steps": received(http.MethodGet,
			fmt.Sprintf("/api/v1/query_range?query=%s&start=%d&end=%d&step=300", url.QueryEscape(rates), begin, end),
			""),
		"the same by promql() in SQL": received(http.MethodPost, "/sql",
			fmt.Sprintf("FROM promql('%s', to_timestamp(%d), to_timestamp(%d), 300)", rates, begin, end)),
	} {
		t.Logf("%9d bytes for %s", bytes, name)
		if bytes*20 > scanned {
			t.Errorf("%s takes more than a twentieth of the samples' bytes", name)
		}
	}
}
