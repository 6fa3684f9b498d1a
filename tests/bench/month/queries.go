package month

import (
	"context"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/prometheus/prometheus/storage"
)

// Query is a request with the means to verify its response.
type Query struct {
	Name               string
	Method, Path, Body string
	// PromQL says that VictoriaMetrics has the query, too.
	PromQL bool
	// OfDashboard says that it is a small panel: one of many that take milliseconds each.
	OfDashboard bool
	// Panel is set if several queries differ only in their selection.
	Panel string
	// SameAs is the name of an earlier query that has the same result, and that this one is compared with.
	SameAs string
	// Parse reads the body of a response.
	Parse func(body string) (Result, error)
	// Expect computes the right result from the generator, which takes seconds.
	Expect func(context.Context) (Result, error)
}

const (
	// ErrorSLO is the share of requests that have failed in 30 days.
	ErrorSLO   = `sum(increase(http_request_errors_total[30d])) / sum(increase(http_requests_total[30d]))`
	latencySLO = `sum by (namespace) (increase(http_request_duration_seconds_bucket{le="0.25"}[30d])) / ` +
		`sum by (namespace) (increase(http_request_duration_seconds_bucket{le="+Inf"}[30d]))`
)

// panels are the queries in PromQL. Those without a step are instant queries; the others chart the whole span.
var panels = []struct {
	name string
	step time.Duration
	expr string
}{
	{"cpu-irate", 30 * time.Minute, `sum by (mode) (irate(node_cpu_seconds_total{instance="node-0:9100"}[5m])) / ` +
		`scalar(count(count by (cpu) (node_cpu_seconds_total{instance="node-0:9100"})))`},
	{"cpu-busy", 5 * time.Minute, `1 - avg by (instance) (rate(node_cpu_seconds_total{mode="idle"}[5m]))`},
	{"cpu-5m-by-1h", time.Hour, `sum by (mode) (rate(node_cpu_seconds_total[5m]))`},
	{"cpu-1h-by-1h", time.Hour, `sum by (instance) (rate(node_cpu_seconds_total{mode!="idle"}[1h]))`},
	{"cpu-selector", time.Hour, `node_cpu_seconds_total{instance="node-1:9100"}`},
	{"memory-sum", 15 * time.Minute, `sum by (namespace) (container_memory_working_set_bytes)`},
	{"error-slo", 0, ErrorSLO},
	{"error-ratio", time.Hour, `sum by (namespace) (rate(http_request_errors_total[1h])) / ` +
		`sum by (namespace) (rate(http_requests_total[1h]))`},
	{"one-namespace", 10 * time.Minute, `sum(rate(http_requests_total{namespace="shop"}[1h]))`},
	{
		"latency-p99", 30 * time.Minute,
		`histogram_quantile(0.99, sum by (le) (rate(http_request_duration_seconds_bucket[5m])))`,
	},
	{
		"latency-daily", day,
		`histogram_quantile(0.95, sum by (namespace, le) (increase(http_request_duration_seconds_bucket[1d])))`,
	},
	{"latency-slo", 0, latencySLO},
	{"topk", 30 * time.Minute, `topk(5, sum by (pod) (rate(container_cpu_usage_seconds_total[30m])))`},
	{"changes", 3 * time.Hour, `sum by (namespace) (changes(process_start_time_seconds[6h]))`},
	{"subquery-peak", 0, `max_over_time(sum by (namespace) (rate(http_requests_total[5m]))[30d:5m])`},
	{"subquery-up", 0, `avg_over_time((sum(up) / count(up))[30d:1m])`},
	{"quantile", 0, `max by (pod) (quantile_over_time(0.95, container_memory_working_set_bytes[30d]))`},
	{"max", time.Hour, `max by (namespace) (max_over_time(container_memory_working_set_bytes[1h]))`},
	{"min", 2 * time.Hour, `min_over_time(node_memory_MemAvailable_bytes[2h]) / node_memory_MemTotal_bytes`},
	{"avg", 0, `avg by (namespace) (avg_over_time(up[30d]))`},
	{"count", day, `sum by (instance) (count_over_time(node_cpu_seconds_total[1d]))`},
	{"count-by-name", 6 * time.Hour, `count by (__name__) ({__name__=~".+"})`},
}

// Queries returns the queries in PromQL, and then those in SQL, each after its counterpart in /aggregate if it has one.
func (d *Data) Queries() (all []Query) {
	for _, p := range panels {
		all = append(all, d.promQL(p.name, p.expr, p.step))
	}
	byMode := grouping{selector: "node_cpu_seconds_total", by: "mode"}
	daily := grouping{selector: "container_memory_working_set_bytes", by: "namespace", daily: true}
	roots := grouping{selector: `node_cpu_seconds_total{mode=~"system|user"}`, by: "instance", apply: math.Sqrt}
	const columns = "count(*) AS count, avg(%[1]s) AS avg, max(%[1]s) AS max"
	return append(all,
		Query{
			Name: "sql-constant", Method: http.MethodPost, Path: "/sql", Body: "SELECT 1", Parse: grouping{}.parseRows,
			Expect: func(context.Context) (Result, error) { return Result{keyOf("1 of ", 0): 1}, nil },
		},
		d.aggregate("aggregate-by-mode", byMode),
		d.sql("sql-by-mode", "aggregate-by-mode", byMode,
			fmt.Sprintf("SELECT mode, "+columns+" FROM node_cpu_seconds_total GROUP BY mode", "value")),
		d.aggregate("aggregate-daily", daily),
		d.sql("sql-daily", "aggregate-daily", daily, fmt.Sprintf("SELECT namespace, date_trunc('day', time) AS day, "+
			columns+" FROM container_memory_working_set_bytes GROUP BY namespace, day", "value")),
		d.sql("sql-scan", "", roots, fmt.Sprintf("SELECT instance, "+columns+
			" FROM node_cpu_seconds_total WHERE mode IN ('system', 'user') GROUP BY instance", "sqrt(value)")),
	)
}

// promQL returns a query whose range, if it has one, is aligned with its step, as Grafana's are.
func (d *Data) promQL(name, expr string, step time.Duration) Query {
	start, end := d.end.Add(step-d.span).Truncate(step), d.end.Truncate(step)
	if start.After(end) {
		start = end
	}
	return PromQL(d.source(), name, expr, start, end, step)
}

// PromQL returns a query whose result must be that of Prometheus' engine over a source.
func PromQL(source storage.Queryable, name, expr string, start, end time.Time, step time.Duration) Query {
	unix := func(t time.Time) string { return strconv.FormatInt(t.Unix(), 10) }
	path := "/api/v1/query?" + url.Values{"query": {expr}, "time": {unix(end)}}.Encode()
	if step > 0 {
		path = "/api/v1/query_range?" + url.Values{
			"query": {expr}, "start": {unix(start)}, "end": {unix(end)}, "step": {strconv.Itoa(int(step.Seconds()))},
		}.Encode()
	}
	return Query{
		Name: name, Method: http.MethodGet, Path: path + "&nocache=1", PromQL: true, Parse: parsePromQL,
		Expect: func(ctx context.Context) (Result, error) { return evaluate(ctx, source, expr, start, end, step) },
	}
}

func (d *Data) aggregate(name string, g grouping) Query {
	parameters := url.Values{"metric": {g.selector}, "group_by": {g.by}, "agg": {"count,avg,max"}}
	if g.daily {
		parameters.Set("window", "1d")
	}
	return Query{
		Name: name, Method: http.MethodGet, Path: "/aggregate?" + parameters.Encode(), Parse: ParseAggregate(g.by),
		Expect: func(ctx context.Context) (Result, error) { return g.expect(ctx, d) },
	}
}

func (d *Data) sql(name, sameAs string, g grouping, statement string) Query {
	return Query{
		Name: name, Method: http.MethodPost, Path: "/sql", Body: statement, SameAs: sameAs, Parse: g.parseRows,
		Expect: func(ctx context.Context) (Result, error) { return g.expect(ctx, d) },
	}
}
