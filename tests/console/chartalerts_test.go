package console

import (
	"context"
	"encoding/json"
	"errors"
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
	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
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
		"Availability in this time range": "< 99.9%", "Certificates expire in": "< 7 d",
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
	{"gauge, average", "#/explore?metric=queue_bytes&agg=series_avg", "> 1.5 GiB"},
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

// scenario is a rule on a chart of the three series of a world's trios, and whether it notifies of the series b.
type scenario struct {
	chartAlert
	pending pendingTime
	fires   bool
}

// pendingTime says when a rule gets a "for" of one interval.
type pendingTime string

const (
	never    pendingTime = ""
	atOnce   pendingTime = "for"
	reopened pendingTime = "for, added later"
)

func scenarios() (all []scenario) {
	add := func(title, address, condition string, pending pendingTime, fires bool) {
		all = append(all, scenario{chartAlert{title, address, condition}, pending, fires})
	}
	for _, kind := range []chartAlert{
		{"gauge", "#/metrics?find=%s_bytes", "> 1.5 GiB"},
		{"counter", "#/metrics?find=%s_total", "> 50/s"},
		{"events", "#/explore?metric=%s_orders&agg=max&by=id", "> 50"},
	} {
		of := func(trio string) string { return fmt.Sprintf(kind.address, trio) }
		add(kind.title+": one crosses", of("lasting"), kind.condition, atOnce, true)
		add(kind.title+": a peak", of("peaking"), kind.condition, never, true)
		add(kind.title+": a peak is ignored", of("peaking"), kind.condition, reopened, false)
		add(kind.title+": none crosses", of("steady"), kind.condition, never, false)
	}
	const count = "#/explore?agg=count&by=id&window=30s&metric="
	add("events: one shop stops", count+"ending_orders", "< 5", atOnce, true)
	add("events: no shop stops", count+"steady_orders", "< 5", never, false)
	add("gauge: one ends", "#/metrics?find=ending_bytes", "< 1 GiB", never, false)
	return all
}

var shortAlerts = []string{"Hosts: Filesystem used", "gauge: a peak is ignored", "counter: one crosses"}

// TestChartAlerts makes a rule of every chart, and lets the rule engine judge them all on one incident that begins
// between two evaluations. Without LONG=1 it takes few charts, and a group with a short interval, whose query_offset
// spares the rules their wait for late samples.
func TestChartAlerts(t *testing.T) {
	group := &rule.Group{File: "api/console", Name: "default", Interval: time.Minute}
	if !tier.IsLong() {
		group.Interval = 4 * time.Second
		group.QueryOffset = time.Minute
	}
	hook := newWebhook(t)
	u := open(t, serve(t, "ALERT_WEBHOOK_URL="+hook.url).URL)
	w := &world{scrape: group.Interval / 4, counts: map[string]float64{}}
	w.next = time.Now().Add(-80*w.scrape - group.QueryOffset).Truncate(w.scrape)
	w.writeUntil(u, time.Now().Add(-group.QueryOffset))
	if !tier.IsLong() {
		u.ruleRequest(http.MethodPut, "/rules/console", fmt.Sprintf(
			"groups: [{name: default, interval: %v, query_offset: %v, rules: [{record: one, expr: vector(1)}]}]",
			group.Interval, group.QueryOffset))
	}
	writeEvents(u)

	var all []scenario
	for _, chart := range u.chartsAt("30d") {
		all = append(all, scenario{chartAlert: chart, fires: true})
	}
	trios := scenarios()
	all = slices.DeleteFunc(append(all, trios...), func(s scenario) bool {
		return !tier.IsLong() && !slices.Contains(shortAlerts, s.title)
	})
	name := func(i int) string { return fmt.Sprintf("Chart%02d", i) }
	pendingFor := fmt.Sprintf("%.0fs", group.Interval.Seconds())
	for i, s := range all {
		w.writeUntil(u, time.Now().Add(w.scrape-group.QueryOffset))
		u.alertOn(s.chartAlert, name(i))
		if s.pending == atOnce {
			u.write("[name=for]", pendingFor)
		}
		u.saveRule()
		if s.pending == reopened {
			u.click(name(i))
			u.write("[name=for]", pendingFor)
			u.saveRule()
		} else if slices.Contains(trios, s) {
			u.saveUnchanged(name(i), s.condition)
		}
	}

	quiet := group.Slot(time.Now().Add(w.scrape)).Add(group.Interval) // an evaluation of all rules
	due := quiet.Add(group.Interval)
	w.incident = quiet.Truncate(w.scrape).Add(w.scrape - group.QueryOffset)
	w.writeUntil(u, due.Add(4*group.Interval))
	u.awaitEvaluation(due.Add(2 * group.Interval))

	var table strings.Builder
	columns := tabwriter.NewWriter(&table, 0, 0, 2, ' ', 0)
	_, _ = fmt.Fprint(columns, "chart\tcondition\texpected\tdelivered\tsummary")
	for i, s := range all {
		want, since := 0, due
		if s.fires {
			want = 1
		}
		if s.pending != never {
			since = due.Add(group.Interval)
		}
		if strings.Contains(u.ruleRequest(http.MethodGet, "/api/v1/rules?rule_name[]="+name(i), ""), "offset 1m") {
			since = since.Add(time.Minute)
		}
		got := hook.await(t, name(i), want)
		_, _ = fmt.Fprintf(columns, "\n%s\t%s %s\t%d\t%d\t", s.title, s.condition, s.pending, want, len(got))
		for _, a := range got {
			summary := a.Annotations["summary"]
			_, _ = fmt.Fprint(columns, summary)
			_, threshold, _ := strings.Cut(s.condition, " ")
			names := strings.HasSuffix(summary, threshold+"), id=b")
			if !a.StartsAt.Equal(since) || (slices.Contains(trios, s) && !names) {
				t.Errorf("%s: notified of %+v, want its series and threshold, since %v", s.title, a, since)
			}
		}
		if len(got) != want {
			t.Errorf("%s: notified of %+v, want %d alerts", s.title, got, want)
		}
	}
	u.must(columns.Flush())
	t.Logf("notifications:\n%s", &table)
}

func (u *user) saveRule() {
	u.t.Helper()
	u.click("Save")
	u.await("location.hash.includes('find=')")
}

// saveUnchanged opens a rule from the list, finds its condition in the fields, and saves it.
func (u *user) saveUnchanged(name, condition string) {
	u.t.Helper()
	before := u.ruleRequest(http.MethodGet, "/rules/console", "")
	u.click(name)
	u.await(fmt.Sprintf("%s === %q", fieldValues("operator threshold"), strings.Replace(condition, " ", "|", 1)))
	u.saveRule()
	if after := u.ruleRequest(http.MethodGet, "/rules/console", ""); after != before {
		u.t.Errorf("saving %s has changed\n%s\nto\n%s", name, before, after)
	}
}

// chartsAt returns the panels that the built-in dashboards show for a time range, and the charts of Explore.
func (u *user) chartsAt(span string) (charts []chartAlert) {
	u.t.Helper()
	u.module("dashboards/builtin")
	sizes, err := browser.Evaluate[[]struct {
		Name   string `json:"name"`
		Panels int    `json:"panels"`
	}](u.page, `builtin.builtIn.map(({ name, charts }) =>
		({ name, panels: charts.filter((chart) => !chart.questions.includes("view=hosts")).length }))`)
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
	return charts
}

// alertOn goes from a chart to the rule editor, and enters a name and the condition.
func (u *user) alertOn(chart chartAlert, name string) {
	u.t.Helper()
	u.visit(chart.address)
	if metric, listed := strings.CutPrefix(chart.address, "#/metrics?find="); listed {
		u.click(metric)
	} else if strings.HasPrefix(chart.address, "#/dashboards") {
		u.click("Open in Explore")
	}
	u.await("document.querySelector('.result:not(.loading) .result-head') !== null")
	u.click("Alert on this")
	u.write(".rule-form [name=name]", name)
	u.await("document.querySelector('.rule-form [type=submit]').getBoundingClientRect().bottom <= innerHeight")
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

type notified struct {
	Status              string
	Labels, Annotations map[string]string
	StartsAt            time.Time
}

// webhook receives notifications.
type webhook struct {
	url string
	mu  struct {
		sync.Mutex
		firing map[string][]notified // by alertname
	}
}

func newWebhook(t *testing.T) *webhook {
	t.Helper()
	h := &webhook{}
	h.mu.firing = map[string][]notified{}
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var message struct{ Alerts []notified }
		if err := json.NewDecoder(r.Body).Decode(&message); err != nil {
			return // the node was stopped; otherwise the test misses the notification
		}
		h.mu.Lock()
		defer h.mu.Unlock()
		for _, a := range message.Alerts {
			if name := a.Labels["alertname"]; a.Status == "firing" {
				h.mu.firing[name] = append(h.mu.firing[name], a)
			}
		}
	}))
	t.Cleanup(server.Close)
	h.url = server.URL
	return h
}

// await returns the firing alerts with a name, once there are at least so many.
func (h *webhook) await(t *testing.T, name string, least int) (alerts []notified) {
	t.Helper()
	err := fleet.Await(t.Context(), 30*time.Second, func(context.Context) error {
		h.mu.Lock()
		defer h.mu.Unlock()
		if alerts = slices.Clone(h.mu.firing[name]); len(alerts) < least {
			return errors.New("no notification of " + name)
		}
		return nil
	})
	if err != nil {
		t.Error(err)
	}
	return alerts
}
