package cluster

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// historyQuery is a request whose response depends only on the samples.
type historyQuery struct {
	kind       string
	path, body string
	token      string
}

// queryMaker makes random queries about the samples of historyDay.
type queryMaker struct {
	*rand.Rand
	first time.Time
	days  int
	// isClockBehind omits the aggregations that end now, since a node may take a moment to learn the cluster time.
	isClockBehind bool
}

func (m queryMaker) oneOf(options ...string) string { return options[m.IntN(len(options))] }

// span returns two times in order, often at midnight.
func (m queryMaker) span() (from, to time.Time) {
	var times [2]time.Time
	for i := range times {
		times[i] = m.first.AddDate(0, 0, m.IntN(m.days+1)).Add(time.Duration(m.IntN(2)*m.IntN(86400)) * time.Second)
	}
	if times[0].After(times[1]) {
		return times[1], times[0]
	}
	return times[0], times[1]
}

// parameters returns a query string of name, value pairs, without empty values.
func parameters(pairs ...string) string {
	values := url.Values{}
	for i := 0; i < len(pairs); i += 2 {
		if pairs[i+1] != "" {
			values.Add(pairs[i], pairs[i+1])
		}
	}
	return "?" + values.Encode()
}

func (m queryMaker) next() historyQuery {
	begin, end := m.span()
	from, to := begin.Format(time.RFC3339), end.Format(time.RFC3339)
	name, app := m.oneOf("requests", "requests", "load", "load", "retired"), m.oneOf("", "", "web", "db")
	q := historyQuery{token: m.oneOf(node.Token, node.Token, node.Token, partToken)}
	q.kind = m.oneOf("aggregate", "aggregate", "aggregate", "promql", "promql", "sql", "latest", "listing", "export")
	switch q.kind {
	case "aggregate":
		// Rates and values that hold end now, which differs from node to node.
		if last := m.first.AddDate(0, 0, m.days); end.After(last) {
			to = last.Format(time.RFC3339)
			from = min(from, to)
		}
		q.path = "/aggregate" + m.aggregation() + "&" +
			parameters("metric", name, "tag.app", app, "from", m.oneOf("", from, from), "to", to)[1:]
	case "promql":
		step := max(end.Sub(begin)/time.Duration(1+m.IntN(40)), time.Minute).Truncate(time.Second)
		q.path = "/api/v1/query_range" + parameters("query", m.promQL(name), "start", from, "end", to,
			"step", strconv.Itoa(int(step.Seconds())))
	case "sql":
		q.path, q.body = "/sql", fmt.Sprintf("SELECT %s FROM %q WHERE time >= '%s' AND time <= '%s' %s", m.oneOf(
			"app, count(*), avg(value), max(time)", "time::DATE, min(value), sum(value)", "pod, median(value)",
		), name, from, to, "GROUP BY 1 ORDER BY 1")
	case "latest":
		q.path = "/metrics/" + name + parameters("tag.pod", m.oneOf("", podName(m.IntN(m.days), 0)))
	case "listing":
		q.path = m.oneOf("/series?list=metrics", "/series?list=tag_values&key=pod&limit=40", "/series?metric="+name,
			"/api/v1/series"+parameters("match[]", name, "start", from),
			"/api/v1/label/pod/values"+parameters("end", to))
	default:
		q.path = "/samples" + parameters("metric", name, "tag.app", app, "from", from, "to", to, "limit", "500")
	}
	return q
}

func (m queryMaker) aggregation() string {
	window, group := m.oneOf("", "", "5h", "1d", "1w", "1mo"), m.oneOf("", "app", "pod")
	var zone, fill, top string
	if window != "" {
		zone, fill = m.oneOf("", "Asia/Kolkata", "Europe/Rome"), m.oneOf("", "", "null", "previous")
	}
	if group != "" {
		top = m.oneOf("", "3")
	}
	aggregations := []string{"sum,avg,min,max,count", "first,last,stddev", "increase,delta", "p50,p99,count"}
	if !m.isClockBehind {
		aggregations = append(aggregations, "increase,rate,delta", "integral,duration")
	}
	where, agg, hold := m.oneOf("", "", "value>40"), m.oneOf(aggregations...), ""
	if agg == "integral,duration" || (fill == "previous" && group != "") {
		hold = "2d"
	}
	return parameters("window", window, "timezone", zone, "fill", fill, "group_by", group, "top", top,
		"where", where, "agg", agg, "hold", hold)
}

func (m queryMaker) promQL(name string) string {
	return strings.ReplaceAll(m.oneOf(
		`M`, `sum by (app) (rate(M[3h]))`, `increase(M{app="db"}[2d])`, `max_over_time(M[30d])`,
		`quantile_over_time(0.9, M{app="web"}[12h])`, `count by (__name__) (last_over_time({app="web"}[1h]))`,
		`sum(last_over_time(M[1h])) - sum(last_over_time(M[1h] offset 3d))`,
		`avg_over_time(sum(last_over_time(M[1h]))[2d:6h])`, `histogram_quantile(0.5, rate(latency[30h]))`,
	), "M", name)
}

func (q historyQuery) method() string {
	if q.body != "" {
		return http.MethodPost
	}
	return http.MethodGet
}

// differences compares two responses, which are JSON values or lines of them. Sums may be rounded differently.
func differences(want, got node.Response) string {
	if want.Status != got.Status {
		return fmt.Sprintf("status %d, want %d: %.500s", got.Status, want.Status, got.Body)
	}
	return cmp.Diff(valuesOf(want.Body), valuesOf(got.Body), cmpopts.EquateApprox(1e-11, 1e-11), cmpopts.EquateNaNs())
}

func valuesOf(body string) (values []any) {
	for decoder := json.NewDecoder(strings.NewReader(body)); decoder.More(); {
		var value any
		if decoder.Decode(&value) != nil {
			return []any{body}
		}
		values = append(values, withNumbers(value))
	}
	return values
}

// withNumbers turns the numbers that PromQL's API quotes into numbers, and omits the ids of requests.
func withNumbers(value any) any {
	switch v := value.(type) {
	case string:
		if number, err := strconv.ParseFloat(v, 64); err == nil {
			return number
		}
	case []any:
		for i := range v {
			v[i] = withNumbers(v[i])
		}
	case map[string]any:
		delete(v, "request_id")
		for key := range v {
			v[key] = withNumbers(v[key])
		}
	}
	return value
}
