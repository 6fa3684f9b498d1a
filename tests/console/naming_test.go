package console

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/prometheus/promql/parser"

	"github.com/raftmetrics/raftmetrics/tests/support/browser"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

// wantText compares the value of a JavaScript expression, as a string.
func (u *user) wantText(expression, want string) {
	u.t.Helper()
	got, err := browser.Evaluate[string](u.page, "String("+expression+")")
	u.must(err)
	if got != want {
		u.t.Errorf("%s is %q, want %q", expression, got, want)
	}
}

// wantResolved is wantText for a promise.
func (u *user) wantResolved(promise, want string) {
	u.t.Helper()
	u.script("window.resolved = undefined; " + promise + ".then(String, String).then((text) => { resolved = text; })")
	u.await("resolved !== undefined")
	got, err := browser.Evaluate[string](u.page, "resolved")
	u.must(err)
	if got != want {
		u.t.Errorf("%s gives %q, want %q", promise, got, want)
	}
}

func inferredUnits(t *testing.T, u *user) {
	t.Helper()
	u.module("base/unit")
	u.module("promql/analysis")
	for promql, want := range map[string]string{
		"node_boot_time_seconds":                                              "timestamp",
		"max(backup_last_success_timestamp_seconds) > 0":                      "timestamp",
		"timestamp(up)":                                                       "timestamp",
		"time() - node_boot_time_seconds":                                     "seconds",
		"node_disk_io_time_seconds_total":                                     "seconds",
		`free_bytes{path="/"} offset 5m # in 1/2 of hosts`:                    "bytes",
		"sum by (a_seconds) (rate(sent_bytes_total[5m]))":                     "bytespersecond",
		"instance:sent_bytes:rate5m":                                          "bytespersecond",
		"job:errors:ratio_rate5m":                                             "ratio",
		"rate(a_seconds_sum[1m]) / rate(a_seconds_count[1m])":                 "seconds",
		"sum(sum_over_time(a_bytes[1m])) / sum(count_over_time(a_bytes[1m]))": "bytes",
		"histogram_quantile(0.9, sum by (le) (rate(a_seconds_bucket[1h])))":   "seconds",
		"free_bytes > bool 0":                                                 "number",
		"free_bytes / 1024":                                                   "number",
		"count(free_bytes)":                                                   "number",
	} {
		u.wantResolved(fmt.Sprintf("analysis.analyze(%q).then(unit.unitOfExpression)", promql), want)
	}
	u.wantText("unit.unitOf({mode: 'form', metric: 'a_bytes', agg: 'series_count'})", "number")
	u.wantText("unit.unitOf({mode: 'form', metric: 'a_bytes_total', agg: 'series_rate'})", "bytespersecond")
	u.wantText("unit.withUnit(1.845e10, unit.unitOfName('node_memory_MemTotal_bytes'))", "17.18 GiB")
	u.wantText("unit.withUnit(1.798e9, unit.unitOfName('process_start_time_seconds')).includes('2026')", "true")
	u.wantText("unit.unitOfName('ALERTS_FOR_STATE')", "timestamp")
	u.wantText("unit.withUnit(90, unit.unitOfName('response_time_seconds'))", "1.5 min")
	u.wantText("[NaN, Infinity, -Infinity].map((value) => unit.withUnit(value, 'bytes'))", "NaN,+Inf,-Inf")
}

func seriesNames(t *testing.T, u *user) {
	t.Helper()
	u.module("query/naming")
	f := func(series, legend, want string) {
		t.Helper()
		u.wantText(fmt.Sprintf(`naming.named([%s].map(({metric = "up", ...labels}) => ({metric, labels})),
			{legend: %q}).map(({name, shared}) => name + "|" + shared).join("; ")`, series, legend), want)
	}
	f(`{job: "j", host: "a"}, {job: "j", host: "b"}`, "", "a|job=j; b|job=j")
	f(`{job: "j", host: "a"}, {job: "j"}`, "", "a|job=j; without host|job=j")
	f(`{job: "j", host: "a"}, {job: "k", host: "b"}`, "", "job=j, host=a|; job=k, host=b|")
	f(`{job: "j", host: "a"}`, "", "up|job=j, host=a")
	f(`{host: "a"}`, "", "a|")
	f(`{job: "j", host: "a"}, {metric: "load", job: "j", host: "a"}`, "", "up|job=j, host=a; load|job=j, host=a")
	f(`{job: "j", host: "$&{{job}}"}`, "{{ host }} of {{__name__}}{{constructor}}", "$&{{job}} of up|")
	f(`{host: "a"}, {host: "b"}`, "{{missing}}", "a|; b|")
	f(`{host: "a", cpu: "0"}, {host: "a", cpu: "1"}, {host: "b", cpu: "0"}`, "{{host}}", "a 0|; a 1|; b|")
	f(`{host: "a", cpu: "0"}, {host: "b", cpu: "1"}`, "x", "x host=a, cpu=0|; x host=b, cpu=1|")
	f(`{host: "a"}, {metric: "load", host: "a"}`, "{{host}}", "a up|; a load|")
	f(`{host: "without host"}, {}`, "", "without host|; without host (2)|")
}

// selectorsOfExpressions puts random selectors into random expressions, and finds them again.
func selectorsOfExpressions(t *testing.T, u *user) {
	t.Helper()
	u.module("promql/selector")
	seed := testseed.Get(t)
	r := rand.New(rand.NewPCG(seed, 0))
	pick := func(choices ...string) string { return choices[r.IntN(len(choices))] }
	for range 40 {
		var want []string
		operand := func() string {
			selector := pick("up", "a:b:rate5m", "order_total", "") +
				pick(`{a="}"}`, `{by=~'x{1}|"',b!="#"}`, `{"a.b"="\"c"}`)
			if name, _, _ := strings.Cut(selector, "{"); name != "" && r.IntN(2) == 0 {
				selector = name
			}
			want = append(want, selector)
			return fmt.Sprintf(pick("%s", "%s offset 5m", "rate(%s[1m])", "sum by (job) (%s)", "(%s > bool 1e3)",
				"min_over_time(%s[1h:5m])", "%s # other{a='b'}\n",
				`label_replace(%s, "a", "b{c}", "d", "e")`), selector)
		}
		promql := operand() + pick(" / ", " or ", " * on (job) group_left (zone) ") + operand()
		if _, err := parser.NewParser(parser.Options{}).ParseExpr(promql); err != nil {
			t.Fatalf("%s: %v", promql, err)
		}
		text, err := browser.Evaluate[string](u.page, fmt.Sprintf("JSON.stringify(selector.selectorsIn(%q))", promql))
		u.must(err)
		var got []string
		u.must(json.Unmarshal([]byte(text), &got))
		if !slices.Equal(got, want) {
			t.Errorf("%s has the selectors %q, want %q", promql, got, want)
		}
	}
}
