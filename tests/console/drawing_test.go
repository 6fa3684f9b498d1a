package console

import (
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp/kb"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

const (
	subtitle    = "(document.querySelector('.result-head .note strong')?.textContent ?? '')"
	shownLevels = "[...document.querySelectorAll('main [data-level]')]" +
		".map((v) => v.textContent + ' ' + v.firstChild.ariaLabel).join('|')"
)

func TestDrawing(t *testing.T) {
	tier.Long(t)
	p := serve(t)
	u := open(t, p.URL)
	for _, test := range []struct {
		name string
		run  func(u *user, p *node.Process)
	}{
		{"orders are events", ordersAreEvents},
		{"few orders share a date", fewOrdersShareADate},
		{"a gauge names its reduction", gaugeNamesItsReduction},
		{"both ends are kept", bothEndsAreKept},
		{"thresholds", editingThresholds},
		{"thresholds of a quotient", thresholdsOfQuotient},
		{"hosts", hostsAtAGlance},
		{"the first row fits", firstRowFits},
	} {
		u.run(test.name, func(_ *testing.T, u *user) { test.run(u, p) })
	}
}

// ordersAreEvents has a shop with one order a day, and one with three.
func ordersAreEvents(u *user, p *node.Process) {
	var rows strings.Builder
	for day := 1; day <= 30; day++ {
		for i, order := range []string{"Aachen,7", "Rome,10", "Rome,20", "Rome,90"} {
			fmt.Fprintf(&rows, "%d,2025-09-%02d,%s\n", 10*day+i, day, order)
		}
	}
	importOrders(u.t, p, rows.String())
	wantDaily := func(want string) {
		u.t.Helper()
		records, err := u.page.SavedCSV()
		u.must(err)
		if got := joinRecords(records); strings.Count(got+" ", want+" ") != 30 {
			u.t.Errorf("the chart has %s, want %s on each day", got, want)
		}
	}
	u.visit("#/metrics")
	u.click("sales")
	u.awaitChart(subtitle, "average per 1d")
	wantDaily("7,40")
	u.await("document.querySelector('.result-actions a').hash.includes('series_each')")
	u.click("Show the sum")
	u.awaitChart(fieldValues("agg by look"), "sum|shop|stacked bars")
	wantDaily("120,7")
	u.choose("window", "1mo")
	u.see("a value each 1mo")
	u.await("document.querySelector('.chart').focus() === undefined")
	u.press(kb.ArrowLeft)
	u.await(`/^Sep 2025.*Rome3,600Aachen210Total3,810$/.test(document.querySelector('.tip').textContent)`)

	const released = "span=all&zone=UTC&metric=sales&agg="
	u.putDashboard(p, "old", "", savedChart{"Each", released + "series_each"}, savedChart{"Sum", released + "sum"})
	u.visit("#/dashboards?name=old")
	u.see("last sample per 1d", "counts each series once", "per day")
	u.click("Edit the dashboard")
	u.see("To include every event", "sum per 1d")
	u.click("Sum")
	u.click("Open in Explore")
	u.awaitChart(fieldValues("look"), "lines")

	// The last week has only six hours, and must not borrow from the week before.
	importOrders(u.t, p, "1000,2025-09-28,Rome,5000")
	weeks := u.export(released + "series_each&events=avg&window=1w&from=2025-09-01&to=2025-09-29T06:00")
	if got := weeks[len(weeks)-1][2]; got != "40" {
		u.t.Errorf("the last week has the average %s, want 40", got)
	}
}

func fewOrdersShareADate(u *user, _ *node.Process) {
	f := func(metric string, hasTwo func(age int) bool, want string) {
		u.t.Helper()
		u.writeDated(metric, func(age int) []int {
			if hasTwo(age) {
				return []int{900, 50}
			}
			return []int{50}
		})
		u.export("agg=series_each&events=avg&span=all&zone=UTC&metric=" + metric)
		u.wantText(subtitle, want)
	}
	f("seasonal", func(age int) bool { return age > 12 }, "average per 1d")
	f("fifth", func(age int) bool { return age%5 == 0 }, "average per 1d")
	f("stray", func(age int) bool { return age == 5 }, "last sample per 1d")
}

// gaugeNamesItsReduction has a sample each minute, of which one is sent twice.
func gaugeNamesItsReduction(u *user, _ *node.Process) {
	var samples []string
	end := time.Now().Truncate(time.Minute)
	for i := range 60 {
		samples = append(samples, fmt.Sprintf(`{"metric_name": "heat", "value": %d, "timestamp": %q}`,
			i, end.Add(-time.Duration(i)*time.Minute).Format(time.RFC3339)))
	}
	u.callAPI(http.MethodPost, "/metrics", "["+samples[2]+","+strings.Join(samples, ",")+"]")
	for window, want := range map[string]string{"1m": "", "5m": "last sample per 5m", "30m": "average per 30m"} {
		u.export("metric=heat&agg=series_each&events=avg&window=" + window)
		u.wantText(subtitle, want)
		u.wantText(warningsText, "")
	}
}

func bothEndsAreKept(u *user, p *node.Process) {
	var lines []string
	for i := range 120 {
		lines = append(lines, fmt.Sprintf("free,disk=d%d value=%d", i, (i+60)%120))
	}
	loadAt(u.t, p, time.Now().Add(-time.Minute), lines...)
	for _, search := range []string{"metric=free&agg=series_each", "metric=free&by=disk", "mode=promql&promql=free"} {
		if got := u.draw(search, "").Values; slices.Min(got) != 0 || slices.Max(got) != 119 {
			u.t.Errorf("%s has %v, want 0 and 119 among them", search, got)
		}
		if got := u.draw(search+"&top=5", "").Values; slices.Min(got) != 115 {
			u.t.Errorf("the top 5 of %s are %v", search, got)
		}
	}
	for _, search := range []string{"metric=free&by=disk&agg=sum", "metric=free&by=disk&stack=1"} {
		if got := u.draw(search, "").Values; !slices.Contains(got, 100) || slices.Contains(got, 1) {
			u.t.Errorf("%s has %v, want the 20 highest", search, got)
		}
	}
}

func editingThresholds(u *user, p *node.Process) {
	load(u.t, p, "used_ratio,disk=a value=0.5", "used_ratio,disk=b value=0.8", "used_ratio,disk=c value=0.95")
	u.visit("#/explore?view=stat&mode=promql&promql=" + url.QueryEscape("sort(used_ratio)"))
	u.see("95 %")
	u.click("Options")
	u.click("Thresholds")
	u.write("[name=threshold-1]", "0.8")
	u.click("Apply")
	u.see("Write the threshold 0.8 in a form such as 90 %")
	u.write("[name=threshold-1]", "80%")
	u.click("Apply")
	u.awaitChart(shownLevels, "80 % warning|95 % warning")
	u.saveChart("disks", "Used")

	u.visit("#/dashboards?name=disks")
	u.click("Edit the dashboard")
	u.click("Edit the panel")
	u.await("document.querySelector('[name=threshold-1]').value === '80 %'")
	u.click("Add a threshold")
	u.write("[name=threshold-2]", "90 %")
	u.choose("level-0", "ok")
	u.click("Table")
	u.click("Save")
	u.awaitPanels(shownLevels, "50 % ok|80 % warning|95 % critical")
	u.script("document.querySelector('.panel h2 a').click()")
	u.click("Open in Explore")
	u.wantText("new URLSearchParams(location.hash).get('thresholds')", "ok,0.8:warning,0.9:critical")
}

func thresholdsOfQuotient(u *user, p *node.Process) {
	load(u.t, p, "taken value=95", "seats value=100")
	enter80 := func(promql, value string) {
		u.t.Helper()
		u.visit("#/explore?view=stat&mode=promql&promql=" + url.QueryEscape(promql))
		u.see(value)
		u.script("document.querySelector('[name=options][aria-expanded=false]')?.click()") // they stay open
		u.click("Thresholds")
		u.write("[name=threshold-1]", "80")
	}
	enter80("taken / seats", "0.95")
	u.see("For 80 percent, enter 80%.")
	u.write("[name=threshold-1]", "80%")
	u.click("Apply")
	u.awaitChart(shownLevels, "0.95 warning")

	enter80("seats / taken", "1.05")
	u.wantText("document.querySelector('.thresholds .alarm').textContent", "")
	u.click("Close")
}

func hostsAtAGlance(u *user, p *node.Process) {
	loadAt(u.t, p, time.Now().Add(-3*time.Hour), "node_uname_info,job=n,instance=b:9100,nodename=birch value=1")
	load(u.t, p, "node_uname_info,job=n,instance=a:9100,nodename=ash value=1", "up,job=n,instance=a:9100 value=1",
		"node_load1,job=n,instance=a:9100 value=1", "up,job=n,instance=b:9100 value=0")
	const names = "[...document.querySelectorAll('.hosts th a, .name-list')].map((e) => e.textContent).join()"
	u.visit("#/dashboards?name=Hosts")
	u.awaitPanels(shownLevels, "1 critical")
	u.awaitPanels(names, "birch,ash,ash")
	f := func(span, refresh string) {
		u.click(span)
		u.await(fmt.Sprintf("%s === '-%s|%s'", fieldValues("from refresh"), span, refresh))
	}
	f("7d", "5m")
	f("15m", "15s")
	u.choose("refresh", "")
	u.await("location.hash.includes('refresh=off')")
	f("1h", "")

	u.click("Save a copy")
	u.click("Create")
	u.see("My Hosts", "Edit the dashboard")
	u.awaitPanels(names, "birch,ash,ash")
}

func firstRowFits(u *user, _ *node.Process) {
	u.must(u.page.Look(1366, 768, false))
	for _, ends := range []string{"span=1h", "from=2025-09-01T10:20:30Z", "from=1756722031&to=1756822031"} {
		u.visit("#/explore?mode=promql&promql=1&" + ends)
		u.see("1 line")
		u.wantText("document.querySelector('.times').offsetHeight < 40", "true")
		u.wantText("document.body.innerText.includes('curl')", "false")
		u.visit("")
	}
}
