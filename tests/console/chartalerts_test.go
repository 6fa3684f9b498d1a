package console

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"
	"text/tabwriter"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/tests/support/browser"
)

// panelConditions has what a user enters for each built-in panel. It holds only in the incident of a world.
var panelConditions = map[string]map[string]string{
	"Hosts": {
		"Hosts up": "< 2", "Hosts down": "> 0", "CPU cores": "!= 1", "Memory": "< 6 GiB", "Shortest uptime": "< 5 min",
		"CPU busy": "> 50%", "Memory used, peak": "> 90%", "1-minute load average, peak": "> 4",
		"CPU by mode": "> 50%", "Swap used": "> 50%", "Filesystem used": "> 90%", "Fullest filesystems": "> 90",
		"Disk reads": "> 50 MiB/s", "Disk writes": "> 50 MiB/s", "Busiest disk": "> 50%",
		"Network received": "> 50 MiB/s", "Network sent": "> 50 MiB/s",
		"CPU pressure": "> 50%", "Memory pressure": "> 50%", "I/O pressure": "> 50%",
	},
	"Probes": {
		"Succeeding": "== 0", "Failing": ">= 1", "Not probed": "> 0", "Slowest": "> 500 ms",
		"Certificate expires in": "< 7 d", "Success": "< 90%", "Duration, peak": "> 500 ms",
		"Availability in this time range": "< 99%", "Certificates expire in": "< 7 d",
	},
	"Cluster": {
		"Nodes alive": "<= 2", "Shards unavailable": "> 0", "Shards under-replicated": "> 0", "Active series": "> 20k",
		"Least free disk": "< 10 GiB", "Samples scraped, all nodes": "> 100/s", "Samples written by clients": "> 1k/s",
		"Failed requests": "> 5/s", "Request latency, p99": "> 500 ms", "WAL fsync, p99": "> 500 ms",
		"Entries committed but not applied": "> 100", "CPU cores used": "> 0.5", "Resident memory": "> 500 MiB",
		"Data on disk": "> 10 GiB", "Free disk": "< 10 GiB",
	},
}

// chartAlert is a chart, and the operator and threshold to alert on.
type chartAlert struct{ title, address, condition string }

const inPromQL = "#/explore?mode=promql&promql="

var exploreAlerts = []chartAlert{
	{"gauge", "#/explore?metric=queue_bytes&agg=series_avg", "> 1.5 GiB"},
	{"gauge, min", "#/explore?metric=battery_percent&agg=min", "< 20%"},
	{"gauge, scalar", inPromQL + "scalar(battery_percent)", "< 20%"},
	{"counter", "#/explore?metric=jobs_total&agg=series_rate", "> 50/s"},
	{"counter, rate", "#/explore?metric=jobs_total&agg=rate", "> 50/s"},
	{"counter, increase", "#/explore?metric=jobs_total&agg=increase", "> 12.5k"},
	{"counter, increase in 10m", "#/explore?metric=jobs_total&agg=increase&window=10m", "> 24.5k"},
	{"counter, $__interval", inPromQL + "rate(jobs_total[$__interval])", "> 50/s"},
	{"events, sum", "#/explore?metric=payment_failed&agg=sum", "> 0"},
	{"events, count", "#/explore?metric=payment_failed&agg=count", "> 0"},
	{"events, avg", "#/explore?metric=refund&agg=avg", "> 100"},
	{"events, p95", "#/explore?metric=refund&agg=p95", "> 100"},
	{"histogram", inPromQL + "histogram_quantile(0.99,rate(checkout_seconds_bucket[$__rate_interval]))", "> 500 ms"},
}

var shortAlerts = []string{"Hosts: Filesystem used", "Explore: events, sum"}

// TestChartAlerts makes a rule of every chart, and lets the rule engine judge them all on one incident that begins and
// ends between two evaluations. With -short it takes few charts, and shortens the editor's default interval.
func TestChartAlerts(t *testing.T) {
	group := &rule.Group{File: "api/console", Name: "default", Interval: time.Minute}
	if testing.Short() {
		group.Interval = 4 * time.Second
	}
	hook := newWebhook(t)
	u := open(t, serve(t, "ALERT_WEBHOOK_URL="+hook.url).URL)
	w := &world{scrape: group.Interval / 4, counts: map[string]float64{}}
	w.next = time.Now().Add(-80 * w.scrape).Truncate(w.scrape)
	w.writeUntil(u, time.Now())
	writeEvents(u)

	spans := []string{"15m", "30d"}
	charts := [][]chartAlert{u.chartsAt(spans[0]), u.chartsAt(spans[1])}
	name := func(chart, span int) string { return fmt.Sprintf("Chart%d_%s", chart, spans[span]) }
	for s := range spans {
		for i, chart := range charts[s] {
			w.writeUntil(u, time.Now().Add(w.scrape))
			u.alertOn(chart, name(i, s))
			if testing.Short() && s+i == 0 {
				u.write("[name=interval]", group.Interval.String())
			}
			u.click("Save")
			u.await("location.hash.includes('find=')")
		}
	}

	quiet := group.Slot(time.Now().Add(w.scrape)).Add(group.Interval) // an evaluation of all rules
	due := quiet.Add(group.Interval)
	w.incident = quiet.Truncate(w.scrape).Add(w.scrape)
	w.writeUntil(u, due.Add(3*group.Interval))
	u.awaitEvaluation(due.Add(group.Interval))

	var table strings.Builder
	columns := tabwriter.NewWriter(&table, 0, 0, 2, ' ', 0)
	_, _ = fmt.Fprintf(columns, "chart\tcondition\t%s", strings.Join(spans, "\t"))
	for i, chart := range charts[0] {
		_, _ = fmt.Fprintf(columns, "\n%s\t%s", chart.title, chart.condition)
		for s, span := range spans {
			starts := hook.startsOf(name(i, s))
			_, _ = fmt.Fprintf(columns, "\t%d", len(starts))
			if len(starts) != 1 || !starts[0].Equal(due) {
				t.Errorf("%s at %s: notified of alerts since %v, want one since %v", chart.title, span, starts, due)
			}
		}
	}
	u.must(columns.Flush())
	t.Logf("notifications by the time range of the chart:\n%s", &table)
}

// chartsAt returns the panels that the built-in dashboards show for a time range, and the charts of Explore.
func (u *user) chartsAt(span string) (charts []chartAlert) {
	u.t.Helper()
	u.module("builtin")
	sizes, err := browser.Evaluate[[]struct {
		Name   string `json:"name"`
		Panels int    `json:"panels"`
	}](u.page, "builtin.builtIn.map(({ name, charts }) => ({ name, panels: charts.length }))")
	u.must(err)
	const links = "[...document.querySelectorAll('.panel h2 a[href]')]"
	for _, board := range sizes {
		u.visit("#/dashboards?span=" + span + "&name=" + url.QueryEscape(board.Name))
		u.await(fmt.Sprint(links, ".length === ", board.Panels))
		panels, err := browser.Evaluate[[][2]string](u.page, links+".map((a) => [a.textContent, a.hash])")
		u.must(err)
		for _, panel := range panels {
			condition, ok := panelConditions[board.Name][panel[0]]
			if !ok {
				u.t.Fatalf("panelConditions lacks %q of %s", panel[0], board.Name)
			}
			charts = append(charts, chartAlert{board.Name + ": " + panel[0], panel[1], condition})
		}
	}
	for _, chart := range exploreAlerts {
		charts = append(charts, chartAlert{"Explore: " + chart.title, chart.address + "&span=" + span, chart.condition})
	}
	return slices.DeleteFunc(charts, func(c chartAlert) bool {
		return testing.Short() && !slices.Contains(shortAlerts, c.title)
	})
}

// alertOn goes from a chart to the rule editor, and enters a name and the condition.
func (u *user) alertOn(chart chartAlert, name string) {
	u.t.Helper()
	u.visit(chart.address)
	u.await("document.querySelector('.result:not(.loading) .result-head') !== null")
	u.click("Alert on this")
	u.write(".rule-form [name=name]", name)
	operator, threshold, _ := strings.Cut(chart.condition, " ")
	u.await(fmt.Sprintf("(document.querySelector('[name=operator]').value = %q, true)", operator))
	u.write("[name=threshold]", threshold)
}

// awaitEvaluation waits until the only group has finished the evaluation that is due at a time.
func (u *user) awaitEvaluation(due time.Time) {
	u.t.Helper()
	poll := time.NewTicker(time.Second)
	defer poll.Stop()
	for deadline := due.Add(time.Minute); time.Now().Before(deadline); <-poll.C {
		var response struct {
			Data struct {
				Groups []struct{ LastEvaluation time.Time }
			}
		}
		u.must(json.Unmarshal([]byte(u.ruleRequest(http.MethodGet, "/api/v1/rules", "")), &response))
		if !response.Data.Groups[0].LastEvaluation.Before(due) {
			return
		}
	}
	u.t.Fatalf("the evaluation of %v is a minute overdue", due)
}

// webhook receives notifications.
type webhook struct {
	url string
	mu  struct {
		sync.Mutex
		starts map[string][]time.Time // of the firing alerts in them, by alertname
	}
}

func newWebhook(t *testing.T) *webhook {
	t.Helper()
	h := &webhook{}
	h.mu.starts = map[string][]time.Time{}
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var message struct {
			Alerts []struct {
				Status   string
				Labels   map[string]string
				StartsAt time.Time
			}
		}
		if err := json.NewDecoder(r.Body).Decode(&message); err != nil {
			return // the node was stopped; otherwise the test misses the notification
		}
		h.mu.Lock()
		defer h.mu.Unlock()
		for _, a := range message.Alerts {
			if name := a.Labels["alertname"]; a.Status == "firing" {
				h.mu.starts[name] = append(h.mu.starts[name], a.StartsAt)
			}
		}
	}))
	t.Cleanup(server.Close)
	h.url = server.URL
	return h
}

func (h *webhook) startsOf(name string) []time.Time {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Clone(h.mu.starts[name])
}
