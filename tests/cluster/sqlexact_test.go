package cluster

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
)

// TestSQLAgreesWithAggregate covers daily sums that no float64 holds, and a delta series, in memory and in files.
func TestSQLAgreesWithAggregate(t *testing.T) {
	t.Parallel()
	p, err := node.Start(t.Context(), nodetest.Binary(), t.TempDir())
	must(t, err)
	defer p.Kill()
	c := p.NewClient(1)
	defer c.Close()
	const large = 1<<53 - 1
	var lines strings.Builder
	for i, value := range []int64{large, large, large, -large, -large, 7 - large} {
		fmt.Fprintf(&lines, "m value=%d %d\n", value, sqlBegin+i*8*3600)
	}
	for i, value := range []int{5, 30, 30, 15} {
		fmt.Fprintf(&lines, "d,__temporality__=delta value=%d %d\n", value, sqlBegin+i*10)
	}
	post(t, c, "/write?precision=s", lines.String())
	aggregate := func(query, want string) {
		t.Helper()
		a, err := c.Do(t.Context(), http.MethodGet, "/aggregate?"+query, "")
		if err != nil || !strings.Contains(a.Body, want) {
			t.Errorf("%s\n%s%v, want %s", query, a.Body, err, want)
		}
	}
	sql := func(text, want string) {
		t.Helper()
		if got := post(t, c, "/sql", text); !strings.Contains(got, want) {
			t.Errorf("%s\n%s, want %s", text, got, want)
		}
	}
	const monthly = "SELECT sum(value) AS s, date_trunc('month', time AT TIME ZONE 'Europe/Rome') AS t FROM "
	const january = `{"s":7.0,"t":"2026-01-01T00:00:00.000000"}`
	sql("EXPLAIN "+monthly+"m GROUP BY t", `"pushdown"`)
	for range 2 {
		aggregate("metric=m&agg=sum&window=1mo&timezone=Europe/Rome",
			`{"sum":7},"local_start":"2026-01-01T00:00:00+01:00"`)
		sql(monthly+"m GROUP BY t", january)
		sql(monthly+"(FROM m) GROUP BY t", january)
		sql("SELECT sum(value) AS s FROM m GROUP BY year(time)", `{"s":7.0}`)

		const steps = "metric=d&agg=increase,delta,rate"
		sql("SELECT sum(value) AS s FROM d", `{"s":80.0}`)
		aggregate(steps, `{"increase":80,"delta":80,"rate":2.5}`)
		aggregate(steps+"&window=20s", `{"increase":35,"delta":35,"rate":1.75}`)
		aggregate(steps+"&from=2026-01-01T00:00:15Z", `{"increase":45,"delta":45,"rate":2.25}`)
		aggregate(steps+"&where=value!=15", `{"increase":65,"delta":65,"rate":3}`)
		post(t, c, "/cluster/flush", "")
	}
	a, err := c.Do(t.Context(), http.MethodPost, "/sql", "SELECT least(time, local_time(time, 'Asia/Tokyo')) FROM m",
		"Content-Type", "text/plain")
	if err != nil || !strings.Contains(a.Header.Get("X-RaftMetrics-Warning"), "both UTC and local") {
		t.Errorf("%v %v, want a warning", a.Header, err)
	}
}
