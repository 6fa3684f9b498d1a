package month

import (
	"context"
	"maps"
	"net/url"
	"strconv"
	"time"

	"github.com/prometheus/prometheus/storage"
)

// overview has the charts of a dashboard of all hosts and pods.
var overview = []string{
	`sum by (mode) (rate(node_cpu_seconds_total[$__rate_interval]))`,
	`1 - avg by (instance) (rate(node_cpu_seconds_total{mode="idle"}[$__rate_interval]))`,
	`sum by (namespace) (rate(http_request_errors_total[$__rate_interval])) / ` +
		`sum by (namespace) (rate(http_requests_total[$__rate_interval]))`,
	`histogram_quantile(0.99, sum by (le) (rate(http_request_duration_seconds_bucket[$__rate_interval])))`,
	`topk(5, sum by (pod) (rate(container_cpu_usage_seconds_total[$__rate_interval])))`,
	`max by (namespace) (max_over_time(container_memory_working_set_bytes[$__rate_interval]))`,
}

// eachPod has charts with a line for each series.
var eachPod = []string{
	`rate(http_requests_total[$__rate_interval])`,
	`rate(container_cpu_usage_seconds_total[$__rate_interval])`,
	`container_memory_working_set_bytes`,
}

// Dashboard is a page of the console, whose time range ends now.
type Dashboard struct {
	Name       string
	span, step time.Duration // without a step, the panels show single values
	panels     []string
	// OfPeer is how far VictoriaMetrics may differ. Its rates of few samples differ most, and so does their topk.
	OfPeer Tolerance
}

// Dashboards have the steps that the console chooses for their ranges (windowOf in its query/windows.js), unless
// their name has a step.
var Dashboards = []Dashboard{
	{"1 hour", time.Hour, scrapeInterval, overview, Tolerance{Relative: 1, Outliers: 0.5}},
	{"6 hours", 6 * time.Hour, time.Minute, overview, Tolerance{Relative: 1, Outliers: 0.5}},
	Week,
	{"30 days", Span, 2 * time.Hour, overview, Similar},
	{"30 days by 30 minutes", Span, 30 * time.Minute, overview, Similar},
	{"7 days of each pod", 7 * day, 30 * time.Minute, eachPod, Similar},
	{"SLO value", Span, 0, []string{latencySLO}, Similar},
}

// Week is one of the Dashboards.
var Week = Dashboard{"7 days", 7 * day, 30 * time.Minute, overview, Similar}

const podsByNamespace = `sum by (namespace) (rate(container_cpu_usage_seconds_total[$__rate_interval]))`

// Dashboards of one panel, for aged.NewPods and aged.NewHosts.
var (
	PodCharts = []Dashboard{
		{"one pod, 2 days", 2 * day, 30 * time.Minute, []string{
			`sum(rate(container_cpu_usage_seconds_total{pod="app-0-0"}[$__rate_interval]))`,
		}, Similar},
		{"all pods, 7 days", 7 * day, 30 * time.Minute, []string{podsByNamespace}, Similar},
		{"all pods, 30 days", Span, 2 * time.Hour, []string{podsByNamespace}, Similar},
	}
	YearChart = Dashboard{
		"year's chart", 365 * day, day, []string{`sum by (zone) (rate(requests_total[$__rate_interval]))`}, Similar,
	}
	YearStat = Dashboard{
		"year's stat",
		365 * day,
		0,
		[]string{`avg(avg_over_time(disk_used_gigabytes[$__range]))`},
		Similar,
	}
	YearByDays = Dashboard{
		"increase by days", 365 * day, day, []string{`sum by (zone) (increase(requests_total[1d]))`}, Similar,
	}
	YearIncrease = Dashboard{
		"year's increase", 365 * day, 0, []string{`sum by (zone) (increase(requests_total[$__range]))`}, Similar,
	}
)

// Expected returns what Prometheus' engine computes for the Requests of each panel.
func (d Dashboard) Expected(ctx context.Context, source storage.Queryable, now time.Time) (panels []Result, _ error) {
	now = now.Truncate(time.Second)
	for _, expr := range d.panels {
		starts := []time.Time{now}
		if d.step > 0 {
			starts = append(starts, now.Add(-d.span).Truncate(d.step))
		}
		all := Result{}
		for _, start := range starts {
			some, err := evaluate(ctx, source, interpolate(expr, d.span, d.step), start, now, d.step)
			if err != nil {
				return nil, err
			}
			maps.Copy(all, some)
		}
		panels = append(panels, all)
	}
	return panels, nil
}

// Requests returns the paths that the console requests for each panel. A chart has one for the multiples of the step,
// and one for the end of the range (stepRequests in its query/sources/promql.js).
func (d Dashboard) Requests(now time.Time) (panels [][]string) {
	iso := func(t time.Time) []string { return []string{t.UTC().Format(time.RFC3339)} }
	for _, expr := range d.panels {
		parameters := url.Values{"query": {interpolate(expr, d.span, d.step)}, "limit": {"1000"}}
		if d.step == 0 {
			parameters["time"], parameters["limit"] = iso(now), []string{"10000"}
			panels = append(panels, []string{"/api/v1/query?" + parameters.Encode()})
			continue
		}
		parameters.Set("step", strconv.Itoa(int(d.step.Seconds())))
		var paths []string
		for _, start := range []time.Time{now.Add(-d.span).Truncate(d.step), now} {
			parameters["start"], parameters["end"] = iso(start), iso(now)
			paths = append(paths, "/api/v1/query_range?"+parameters.Encode())
		}
		panels = append(panels, paths)
	}
	return panels
}

// ParsePanel joins the responses to the requests of a panel.
func ParsePanel(bodies ...string) (Result, error) {
	all := Result{}
	for _, body := range bodies {
		one, err := parsePromQL(body)
		if err != nil {
			return nil, err
		}
		maps.Copy(all, one)
	}
	return all, nil
}
