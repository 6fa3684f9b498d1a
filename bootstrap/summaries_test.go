package bootstrap

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
)

// orderBook is a node with an order every ten minutes, for ten days that ended a day ago.
type orderBook struct {
	t     *testing.T
	node  *Node
	first time.Time
}

func withOrders(t *testing.T, retention string, use func(orderBook)) {
	t.Helper()
	n := newNode(t, map[string]string{"STORAGE": "memory", "SHARDS": "1", "RETENTION": retention})
	b := orderBook{t: t, node: n, first: time.Now().Truncate(time.Hour).Add(-11 * 24 * time.Hour)}
	err := during(t, n, func() {
		var lines strings.Builder
		for i := range int64(1440) {
			fmt.Fprintln(&lines, "orders value=1", b.first.Unix()+1+600*i)
		}
		b.send(http.MethodGet, "/cluster", "") // waits until it accepts long bodies
		b.send(http.MethodPost, "/write?precision=s", lines.String())
		use(b)
	})
	if err != nil {
		t.Fatal(err)
	}
}

func (b orderBook) send(method, path, body string) string {
	b.t.Helper()
	status, response := doRequest(b.t, b.node, method, path, body)
	if status >= http.StatusMultipleChoices {
		b.t.Errorf("%s %s: %d %s", method, path, status, response)
	}
	return response
}

func (b orderBook) addOrder(tags string, hour int64) {
	b.send(http.MethodPost, "/write?precision=s", fmt.Sprint("orders", tags, " value=1 ", b.first.Unix()+3600*hour+5))
}

func (b orderBook) retain(keep string) {
	b.send(http.MethodPut, "/cluster/retention", `{"default":"0","rules":[{"metric":"orders","keep":"`+keep+`"}]}`)
}

// backfill records an expression as the metric summary, and expects these of the response's optional fields.
func (b orderBook) backfill(interval, expression string, fields ...string) {
	b.t.Helper()
	b.send(http.MethodPut, "/rules/r", fmt.Sprintf("groups: [{name: g, interval: %s, query_offset: 1ms, "+
		"align_evaluation_time_on_interval: true, rules: [{record: summary, expr: %q}]}]", interval, expression))
	response := b.send(http.MethodPost, "/rules/r/evaluate?from=-12d&overwrite=9999", "")
	for _, field := range []string{"skipped", "kept", "leftover"} {
		if strings.Contains(response, field) != strings.Contains(fmt.Sprint(fields), field) {
			b.t.Errorf("%s: %s, want the fields %v", expression, response, fields)
		}
	}
}

func (b orderBook) want(agg string, want float64) {
	b.t.Helper()
	var result struct{ Aggregations map[string]float64 }
	response := b.send(http.MethodGet, "/aggregate?metric=summary&to=-12h&agg="+agg, "")
	if err := json.Unmarshal([]byte(response), &result); err != nil || result.Aggregations[agg] != want {
		b.t.Errorf("%s (%v), want the %s %v", response, err, agg, want)
	}
}

func TestBackfillOfARangeBeyondTheHistory(t *testing.T) {
	for retention, expression := range map[string]string{
		"0": "sum(sum_over_time(orders[30d])) or vector(0)", "1y": "sum_over_time(orders[30d])",
	} {
		withOrders(t, retention, func(b orderBook) {
			b.backfill("1h", expression)
			b.want("last", 1440)
			b.addOrder("", 100)
			b.backfill("1h", expression)
			b.want("last", 1441)

			for _, keep := range []string{"5d", "0"} { // The oldest results expire with their input.
				b.send(http.MethodPut, "/cluster/retention", `{"default":"`+keep+`"}`)
			}
			b.backfill("1h", expression, "kept")
			b.want("last", 1441)
		})
	}
}

func TestBackfillCorrectsOnlyWhereInputIsIntact(t *testing.T) {
	withOrders(t, "0", func(b orderBook) {
		const hourly = "sum_over_time(orders[1h])"
		b.backfill("1h", hourly)
		b.retain("1y")
		b.addOrder("", 0)
		b.backfill("1h", hourly)
		b.want("sum", 1441)

		b.retain("5d")
		b.retain("0")
		b.addOrder("", 50) // in an expired hour
		b.addOrder("", 200)
		b.addOrder(",shop=new", 200)
		b.backfill("1h", hourly, "kept")
		b.want("sum", 1443)

		b.backfill("2h", "sum_over_time(orders[2h])", "kept", "skipped")
		b.want("sum", 1443)
		b.backfill("1h", `sum_over_time(orders{shop=""}[1h])`, "kept", "leftover")
	})
}

func TestBackfillCorrectsWhatNoPolicyHasReached(t *testing.T) {
	for _, expression := range []string{
		"sum_over_time(orders[30d])", "sum_over_time(orders[30d]) - (sum_over_time(refunds[30d]) or vector(0))",
	} {
		withOrders(t, "0", func(b orderBook) {
			b.backfill("1h", expression)
			for _, keep := range []string{"1y", "2y", "2y"} {
				b.retain(keep)
			}
			b.addOrder("", 100)
			b.backfill("1h", expression)
			b.want("last", 1441)
		})
	}
	withOrders(t, "0", func(b orderBook) {
		b.backfill("1h", "sum_over_time(orders[1h])")
		b.retain("5d")
		b.retain("0")
		b.send(http.MethodDelete, "/metrics/orders?from=-3d&to=-2d", "")
		b.backfill("1h", "sum_over_time(orders[1h])", "kept", "leftover")
	})
}

func TestBackfillKeepsResultsThatOutlivedTheirInput(t *testing.T) {
	withOrders(t, "0", func(b orderBook) {
		const hourly = "sum(sum_over_time(orders[1h])) or vector(0)"
		b.backfill("1h", hourly)
		b.send(http.MethodDelete, "/metrics/orders?to=-5d", "")
		b.backfill("1h", hourly, "kept")
		b.want("sum", 1440)
	})
}

func TestRetentionThatIsNotInForceIsNamed(t *testing.T) {
	withOrders(t, "1y", func(b orderBook) {
		f := func(first, second string, want bool) {
			t.Helper()
			got := b.send(http.MethodPost, "/cluster/retention/preview", fmt.Sprintf(`{"default":"0","rules":[`+
				`{"metric":"o*","keep":%q},{"metric":"x*","keep":"0"},{"metric":"*s","keep":%q}]}`, first, second))
			if strings.Contains(got, `"hidden_rules":[{"rule":"*s","by":"o*","metrics":["orders"]}]`) != want {
				t.Errorf("%s before %s: %s; want a hidden rule: %v", first, second, got, want)
			}
		}
		f("30d", "5y", true)
		f("30d", "0", true)
		f("30d", "30d", false)
		f("0", "5y", false)

		if got := b.node.find("retention_ignored"); got != "" {
			t.Errorf("with the option's policy: %s", got)
		}
		b.retain("30d")
		err := fleet.Await(t.Context(), time.Minute, func(context.Context) error {
			health := b.send(http.MethodGet, "/health", "") //nolint:contextcheck // it has the same context
			for _, want := range []string{`"healthy"`, "retention_ignored", "RETENTION=365d", "0,orders=30d"} {
				if !strings.Contains(health, want) {
					return fmt.Errorf("%s lacks %s", health, want)
				}
			}
			return nil
		})
		if err != nil {
			t.Error(err)
		}
	})
}
