package console

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp/kb"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

func TestFirstMinutes(t *testing.T) {
	tier.Long(t)
	p := serve(t)
	loadAt(t, p, time.Date(2024, 3, 5, 23, 30, 0, 0, time.UTC), "sales,shop=z value=3", "probe_success value=1")
	loadAt(t, p, time.Date(2024, 7, 9, 12, 0, 0, 0, time.UTC), "sales,shop=a value=4", "probe_success value=1")
	u := open(t, p.URL)
	loadLines(t, p, youngHost(time.Now()))
	for _, test := range []struct {
		name string
		run  func(u *user, p *node.Process)
	}{
		{"Hosts fits young data", youngHosts},
		{"the automatic range refreshes and grows", automaticRange},
		{"history opens on its whole range", importedHistory},
		{"lines have their own names and units", drillingDown},
		{"calendar windows keep their zone", zonesInLinks},
		{"a saved total follows later imports", laterImport},
		{"a frozen panel gets another range", frozenPanel},
		{"a native histogram opens as a quantile", histogramAsQuantile},
	} {
		u.run(test.name, func(_ *testing.T, u *user) { test.run(u, p) })
	}
}

// youngHost returns the first 150 seconds of a host under constant load.
func youngHost(now time.Time) string {
	var lines strings.Builder
	for seconds := 0.0; seconds <= 150; seconds += 5 {
		for series, value := range map[string]float64{
			"node_uname_info":                            1,
			"up":                                         1,
			"node_load1":                                 23,
			"node_memory_SwapTotal_bytes":                1000,
			"node_memory_SwapFree_bytes":                 750,
			"node_cpu_seconds_total,mode=idle":           1000 + 0.6*seconds,
			"node_cpu_seconds_total,mode=user":           1000 + 0.3*seconds,
			"node_cpu_seconds_total,mode=iowait":         1000 + 0.1*seconds,
			"node_pressure_cpu_waiting_seconds_total":    1000 + 0.07*seconds,
			"node_pressure_memory_waiting_seconds_total": 1000 + 0.08*seconds,
			"node_pressure_io_waiting_seconds_total":     1000 + 0.09*seconds,
		} {
			at := now.Add(time.Duration(seconds-150) * time.Second)
			fmt.Fprintf(&lines, "%s,job=node,instance=h value=%v %d\n", series, value, at.UnixNano())
		}
	}
	return lines.String()
}

// fieldValues is an expression for the values of the named fields, separated by "|".
func fieldValues(names string) string {
	return fmt.Sprintf("%q.split(' ').map((n) => document.querySelector(`[name=${n}]`)?.value).join('|')", names)
}

// awaitChart waits until Explore has a result and expression has this value.
func (u *user) awaitChart(expression, want string) {
	u.t.Helper()
	u.await(fmt.Sprintf("document.querySelector('.result:not(.loading)') !== null && %s === %q", expression, want))
}

// legendPeaks is an expression for the name and the highest value of each line in Explore.
const legendPeaks = "[...document.querySelectorAll('.legend tbody tr')]" +
	".map(({cells}) => `${cells[0].textContent}: ${cells[2].textContent}`).sort().join(', ')"

func (u *user) openHostsPanel(title string) {
	u.t.Helper()
	u.visit("#/dashboards?name=Hosts")
	u.await(panelsLoaded)
	u.click(title)
	u.click("Open in Explore")
}

func youngHosts(u *user, _ *node.Process) {
	u.visit("#/dashboards?name=Hosts")
	u.awaitPanels(fieldValues("from to refresh"), "-5m|now|15s")
	u.click("1h")
	u.awaitPanels(fieldValues("from to refresh"), "-1h|now|15s")
	u.click("auto")
	u.awaitPanels(fieldValues("from to refresh"), "-5m|now|15s")
	for title, want := range map[string]string{
		"CPU by mode": "iowait: 10 %, user: 30 %", "Swap used": "h: 25 %",
		"CPU pressure": "h: 7 %", "Memory pressure": "h: 8 %", "I/O pressure": "h: 9 %",
	} {
		u.openHostsPanel(title)
		u.awaitChart(legendPeaks, want)
		u.wantText("/from=|span=/.test(location.hash)", "false")
	}
}

func automaticRange(u *user, p *node.Process) {
	const sum = "metric=visits&agg=sum&view=stat"
	shown := panelStats + " + '|' + " + fieldValues("from refresh")
	load(u.t, p, "visits value=1")
	u.putDashboard(p, "chosen", "", savedChart{"Visits", sum + "&span=1h"})
	u.visit("#/dashboards?name=chosen")
	u.awaitPanels(shown, "1|-1h|15s")

	u.putDashboard(p, "young", "", savedChart{"Visits", sum})
	u.visit("#/dashboards?name=young")
	u.awaitPanels(shown, "1|-2m|15s")
	loadAt(u.t, p, time.Now().Add(-20*time.Minute), "visits value=2")
	u.skipTime(15 * time.Second)
	u.awaitPanels(shown, "3|-30m|15s")
	loadAt(u.t, p, time.Now().Add(-5*time.Hour), "visits value=4")
	u.skipTime(15 * time.Second)
	u.awaitPanels(shown, "3|-1h|15s")
	u.await("document.querySelector('[name=refresh]').focus() === undefined")
	u.press("o")
	u.await("location.hash.includes('refresh=off')")
	u.awaitPanels(shown, "3|-1h|")
}

func importedHistory(u *user, p *node.Process) {
	const whole = "2024-03-05|2024-07-09 12:00:01"
	u.visit("#/metrics")
	u.click("sales")
	u.awaitChart(fieldValues("from to"), "oldest|newest")
	u.click("1h")
	u.see("No samples in this span")
	u.click("show the whole range")
	u.awaitChart(fieldValues("from to"), "oldest|newest")
	u.visit("#/explore?metric=sales&agg=sum&by=shop")
	u.awaitChart(legendPeaks, "a: 4, z: 3")
	u.visit("#/explore?mode=promql&promql=sum(sum_over_time(sales[$__window]))")
	u.awaitChart(legendPeaks, "value: 4")

	u.visit("#/dashboards?name=Probes")
	u.awaitPanels(fieldValues("from to"), whole)
	u.see("no samples since Jul 9, 2024")
	u.putDashboard(p, "quiet", "", savedChart{"Sales in the last hour", "metric=sales&agg=count&view=stat"})
	u.visit("#/dashboards?name=quiet")
	u.awaitPanels(panelStats+" + "+fieldValues("from"), "0-1h")
}

func drillingDown(u *user, p *node.Process) {
	run := func(promql, want string) {
		u.write("[name=promql]", promql)
		u.press(kb.Enter)
		u.awaitChart(legendPeaks, want)
	}
	u.openHostsPanel("CPU busy")
	u.awaitChart(legendPeaks, "h: 40 %")
	run("sum by (instance, mode) (rate(node_cpu_seconds_total[1m]))", "h idle: 60 %, h iowait: 10 %, h user: 30 %")
	run("(node_load1)", "h: 23")
	u.openHostsPanel("CPU busy")
	u.awaitChart(legendPeaks, "h: 40 %")
	u.click("Form")
	u.awaitChart(legendPeaks, "h: 23")

	u.visit("#/explore?metric=node_load1&legend=x&also=metric%3Dnode_load1%26legend%3Dx")
	u.awaitChart(legendPeaks, "x (query 1): 23, x (query 2): 23")
	records, err := u.page.SavedCSV()
	u.must(err)
	if header := records[0]; header[1] == header[2] {
		u.t.Errorf("the columns are %q, want different names", header)
	}

	u.putDashboard(p, "units", "", savedChart{"Load", "mode=promql&promql=node_uname_info&unit=ratio&view=stat"})
	u.visit("#/dashboards?name=units")
	u.awaitPanels(panelStats, "100 %")
	u.click("Edit the dashboard")
	for _, edit := range [][2]string{{"node_uname_info * 2", "200 %"}, {"node_load1 * 2", "46"}} {
		u.click("Edit the panel")
		u.write("dialog [name=promql]", edit[0])
		u.click("Save")
		u.awaitPanels(panelStats, edit[1])
	}
}

func zonesInLinks(u *user, p *node.Process) {
	const daily = "metric=sales&agg=sum&from=2024-03-01T00:00Z&to=2024-03-20T00:00Z&window=1d"
	const inBerlin = "location.hash.includes('zone=Europe%2FBerlin')"
	defer u.moveTo("")
	u.moveTo("Europe/Berlin")
	u.visit("#/dashboards?name=Hosts&span=30d")
	u.await(panelsLoaded + " && !location.hash.includes('zone')")
	u.putDashboard(p, "unzoned", "", savedChart{"Sales", daily})
	u.visit("#/dashboards?name=unzoned")
	u.await(inBerlin)
	u.wantCSV(daily, "2024-03-06T00:00:00.000+01:00,3")
	u.await(inBerlin)
	u.saveChart("daily", "Sales")
	if stored := u.callAPI(http.MethodGet, "/dashboards/daily", ""); !strings.Contains(stored, "zone=Europe%2FBerlin") {
		u.t.Errorf("the dashboard is %s, want the zone in it", stored)
	}

	u.moveTo("America/New_York")
	u.wantCSV(daily, "2024-03-05T00:00:00.000-05:00,3")
	for _, search := range []string{"name=daily", "name=unzoned&zone=Europe/Berlin"} {
		u.visit("#/dashboards?" + search)
		u.see("Europe/Berlin")
		u.click("Sales")
		u.click("Open in Explore")
		u.see("each 1d in Europe/Berlin")
	}
}
