package console

import (
	"fmt"
	"strings"
	"time"

	"github.com/chromedp/chromedp/kb"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// loadMonth writes a sample for each date of a month of 2025: 1000 on the first, and else 10.
func loadMonth(u *user, p *node.Process, metric string, month time.Month) {
	var lines strings.Builder
	value := 1000
	for day := time.Date(2025, month, 1, 0, 0, 0, 0, time.UTC); day.Month() == month; day = day.AddDate(0, 0, 1) {
		fmt.Fprintf(&lines, "%s value=%d %d\n", metric, value, day.UnixNano())
		value = 10
	}
	loadLines(u.t, p, lines.String())
}

func (u *user) choose(name, value string) {
	u.t.Helper()
	u.script(fmt.Sprintf(`const select = (document.querySelector("dialog[open]") ?? document)
		.querySelector("select[name=%s]");
		select.value = %q;
		select.dispatchEvent(new Event("change", { bubbles: true }))`, name, value))
}

func (u *user) saveChart(dashboard, title string) {
	u.t.Helper()
	u.click("Save this chart")
	// The dialog may fill in this field while it is being typed.
	u.script(fmt.Sprintf("document.querySelector('[name=dashboard]').value = %q", dashboard))
	u.write("[name=title]", title)
	u.press(kb.Enter)
	u.see("It is on " + dashboard)
	u.click("Close")
}

func (u *user) moveTo(zone string) {
	u.t.Helper()
	u.must(u.page.SetTimeZone(zone))
	u.visit("")
}

func laterImport(u *user, p *node.Process) {
	defer u.moveTo("")
	loadMonth(u, p, "signups", time.July)
	u.moveTo("America/Los_Angeles")
	u.putDashboard(p, "growth", "", savedChart{"Load", "metric=node_load1&window=1d&zone=America/Los_Angeles"})
	u.visit("#/metrics?find=signups")
	u.click("signups")
	u.awaitChart(fieldValues("from zone"), "oldest|UTC")
	u.choose("agg", "sum")
	u.see("sum of signups")
	u.choose("window", "1mo")
	u.see("a value each 1mo")
	u.saveChart("growth", "Monthly")
	u.click("Stat")
	u.see("1 value")
	u.saveChart("growth", "Total")
	u.write("[name=metric]", "node_load1")
	u.press(kb.Enter)
	u.awaitChart(fieldValues("from zone"), "-1h|America/Los_Angeles")

	loadMonth(u, p, "signups", time.June)
	loadMonth(u, p, "signups", time.August)
	for _, zone := range []string{"America/Los_Angeles", "UTC", "Asia/Tokyo"} {
		u.moveTo(zone)
		u.visit("#/dashboards?name=growth")
		u.awaitPanels(panelStats, "3,890")
		u.see("all data until Aug 31, 2025")
		u.click("Monthly")
		u.click("Open in Explore")
		u.see("a value each 1mo")
		records, err := u.datedCSV()
		u.must(err)
		if got, want := fmt.Sprint(
			records[1:],
		), "[[2025-06-01 1290] [2025-07-01 1300] [2025-08-01 1300]]"; got != want {
			u.t.Errorf("in %s the months are %s, want %s", zone, got, want)
		}
	}
}

func frozenPanel(u *user, p *node.Process) {
	loadMonth(u, p, "rent", time.July)
	loadMonth(u, p, "rent", time.August)
	u.putDashboard(
		p,
		"frozen",
		"",
		savedChart{"Total", "metric=rent&agg=sum&view=stat&from=2025-07-01T00:00:00Z&to=2025-07-31T00:00:01Z"},
		savedChart{"Now", "metric=rent&agg=series_each&view=stat"},
		savedChart{
			"SQL",
			"mode=sql&view=stat&span=all&sql=SELECT sum(value) FROM rent WHERE time BETWEEN $from AND $to",
		},
	)
	u.visit("#/dashboards?name=frozen")
	u.awaitPanels(panelStats, "1,300|No data|2,600")
	u.click("Edit the dashboard")
	u.click("Edit the panel")
	u.choose("range", "all data")
	u.click("Save")
	u.awaitPanels(panelStats, "2,600|No data|2,600")
}

func histogramAsQuantile(u *user, _ *node.Process) {
	var points []string
	for i := 1; i <= 10; i++ {
		points = append(points, fmt.Sprintf(`{"timeUnixNano":"%d","count":%d,"positive":{"bucketCounts":[%[2]d]}}`,
			time.Now().Add(time.Duration(i-10)*time.Minute).UnixNano(), 100*i))
	}
	u.expected = []string{"/metrics/wait_seconds"} // 404, since it has no number
	u.module("base/api")
	u.wantResolved(`api.request("/v1/metrics", {method: "POST", body: {resourceMetrics: [{scopeMetrics: [{metrics: [
		{name: "wait", unit: "s", exponentialHistogram: {aggregationTemporality: 2, dataPoints: [`+
		strings.Join(points, ",")+`]}}]}]}]}}).then(() => "stored")`, "stored")
	u.visit("#/metrics?find=wait")
	u.click("wait_seconds")
	u.awaitChart(legendPeaks, "wait_seconds: 1.932 s") // 2 to the power of 0.95
	u.click("all")
	u.awaitChart(fieldValues("from")+" + ' ' + "+legendPeaks, "oldest wait_seconds: 1.932 s")
}
