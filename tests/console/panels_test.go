package console

import (
	"fmt"
	"net/http"
	"net/url"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp/kb"

	"github.com/raftmetrics/raftmetrics/tests/support/browser"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

const enlargedText = "[...document.querySelectorAll('.enlargement .panel:not(.outdated) :is(h2, dd)')]" +
	".map((e) => e.textContent).join('|')"

func TestPanels(t *testing.T) {
	p := serve(t)
	loadAt(t, p, time.Now().Add(-10*time.Second), "queue,site=east,host=a value=3", "queue,site=east,host=b value=2",
		"queue,site=west,host=c value=8", "up value=1", "backup_failures value=0", "uptime value=5")
	u := open(t, p.URL)
	file, err := os.ReadFile("testdata/grafana.json")
	u.must(err)
	u.callAPI(http.MethodPost, "/dashboards?name=Shop", string(file))
	for _, test := range []struct {
		name string
		run  func(u *user, p *node.Process)
	}{
		{"a click enlarges", enlarging},
		{"a repetition has its own link", enlargingRepetitions},
		{"bars have the value of their period", barsOfPeriods},
		{"settings end with their query", endingSettings},
		{"an exact match comes first", exactMatchFirst},
		{"flat sales of plain dates are unchanged", flatDailySales},
		{"a stat keeps a series that has ended", endedSeries},
		{"a stat takes four clicks", statInFourClicks},
		{"a typo shows no number", unreadablePanels},
		{"a wall follows its dashboard", wallFollows},
		{"an outage is told once", outageToldOnce},
	} {
		u.run(test.name, func(_ *testing.T, u *user) { test.run(u, p) })
	}
}

func enlarging(u *user, p *node.Process) {
	const query = "mode=promql&promql=queue"
	six := savedChart{"Six", query + strings.Repeat("&also="+url.QueryEscape(query), 5)}
	u.putDashboard(p, "big", "", statOf("Queue", "min(queue)"), statOf("Queue", "max(queue)"), six)
	u.visit("#/dashboards?name=big&span=1d")
	u.await(panelsLoaded)
	u.script("document.querySelectorAll('.panel h2 a')[1].click()")
	u.await(enlargedText + " === 'Queue|8' && !document.body.innerText.includes('Six')")
	u.wantText("location.hash", "#/dashboards?name=big&span=1d&panel=Queue&nth=1")
	u.click("15m")
	// The address changes before the page does, so this waits for the link that Escape follows.
	u.await(enlargedText + " === 'Queue|8' && document.querySelector('.enlargement a').hash.includes('15m')")
	u.press(kb.Escape)
	u.awaitPanels("location.hash + ' ' + "+panelStats, "#/dashboards?name=big&span=15m 2|8")
	u.wantText("document.activeElement.hash.endsWith('nth=1')", "true")

	u.visit("#/dashboards?name=big&panel=Gone")
	u.see("This dashboard has no panel “Gone”.")
	u.click("‹ All panels")
	u.click("Six")
	u.click("Open in Explore")
	u.see("18 lines")
	u.wantText("document.querySelector('h1').textContent", "Six")
	u.wantText("document.querySelector('.chart').getBoundingClientRect().top < 400", "true")
	u.script("document.querySelector('.queries summary').click()")
	u.click("Remove query 6")
	u.see("15 lines", "Alert on query 5")
	u.wantText("document.querySelector('h1').textContent.startsWith('queue')", "true")
}

func enlargingRepetitions(u *user, _ *node.Process) {
	u.visit("#/dashboards?name=Shop")
	u.click("b")
	u.await(enlargedText + " === 'b|2'")
	link, err := browser.Evaluate[string](u.page, "location.hash")
	u.must(err)
	u.visit("")
	u.visit(link)
	u.await(enlargedText + " === 'b|2'")
	u.choose("var-site", "west")
	u.await(enlargedText + " === 'c|8'")
}

// barsOfPeriods draws a shop with 100 orders an hour, at six in the morning.
func barsOfPeriods(u *user, _ *node.Process) {
	end := time.Date(2025, 9, 10, 6, 0, 0, 0, time.UTC)
	var lines strings.Builder
	for i := range 9 * 24 * 4 {
		at := end.Add(-time.Duration(i) * 15 * time.Minute)
		fmt.Fprintf(&lines, "orders_total value=%d %d\n", 100_000-25*i, at.UnixNano())
	}
	u.callAPI(http.MethodPost, "/write", lines.String())
	bars := func(promql, options string) string {
		return "mode=promql&style=bars&zone=UTC&to=2025-09-10T06:00:00.000Z&promql=" + url.QueryEscape(promql) + options
	}
	u.wantFlat(bars("increase(orders_total[$__interval])", "&step=1h&span=7d"), "", 100, 0.01)
	for promql, want := range map[string]string{ // The range cuts the first bar of a total.
		"increase(orders_total[1d])":                             "[1800 2400 600]",
		"increase(orders_total[24h]) / 100":                      "[18 24 6]",
		"increase(orders_total[$__interval])":                    "[1800 2400 600]",
		"increase(orders_total[$__interval] offset $__interval)": "[1800 2400 600]",
		"rate(orders_total[$__rate_interval]) * $__interval_s":   "[2400 2400 600]",
		"increase(orders_total[2d])":                             "[4800 4800 4800]",
		"rate(orders_total[$__interval]) * 3600":                 "[100 100 100]",
		"increase(orders_total[1d]) * 30":                        "[54000 72000 18000]",
		// For these, today has no bar.
		"rate(orders_total[1d]) * 86400":        "[2400 2400]",
		"rate(orders_total[1d]) * 3600 * 24":    "[2400 2400]",
		"orders_total - orders_total offset 1d": "[2400 2400]",
	} {
		if got := fmt.Sprintf("%.0f", u.draw(bars(promql, "&step=1d&span=2d"), "").Values); got != want {
			u.t.Errorf("the daily bars of %s are %s, want %s", promql, got, want)
		}
	}
	u.visit("#/explore?" + bars("increase(orders_total[$__interval])", "&step=1h&span=90d"))
	u.see("per 1d, not per 1h")
	u.visit("#/explore?" + bars("increase(orders_total[1d]) / 24", "&step=1d&span=7d"))
	u.see("complete steps of 1d only")
	u.visit("#/explore?" + bars("increase(orders_total[1h])", "&span=7d"))
	u.see("a bar each 2h, for the last 1h")
	u.script("document.querySelector('.chart').focus()")
	u.press(kb.End)
	u.see("05:00:00 – 06:00:00")
}

func endingSettings(u *user, p *node.Process) {
	status := "mode=promql&promql=up&view=stat&reduce=mean&mappings=" +
		url.QueryEscape(`[{"from":0,"to":0,"text":"Down"},{"from":1,"to":1,"text":"Up"}]`)
	tile := func(root, want string) {
		u.t.Helper()
		u.await(fmt.Sprintf("document.querySelector('%s .stat-tiles dd')?.textContent === %q", root, want))
	}
	run := func(promql string) {
		u.t.Helper()
		u.write("[name=promql]", promql)
		u.press(kb.Enter)
	}
	u.visit("#/explore?" + status)
	run("1 - up")
	tile("main", "Down")
	run("backup_failures")
	tile("main", "0")
	u.wantText("location.hash.includes('reduce')", "false")
	u.visit("#/explore?" + status)
	u.click("Remove the setting value mappings")
	tile("main", "1")

	u.visit("#/explore?metric=queue&agg=sum&style=bars&stack=1")
	u.click("PromQL")
	u.await("location.hash.includes('promql=') && location.hash.includes('stack=1')")
	run("uptime")
	u.await("location.hash.includes('uptime') && !/stack|style/.test(location.hash)")

	u.putDashboard(p, "status", "", savedChart{"Status", status})
	u.visit("#/dashboards?name=status")
	u.click("Edit the dashboard")
	u.click("Edit the panel")
	run("backup_failures")
	tile("dialog", "0")
	run("min(up)")
	tile("dialog", "Up")
}

func exactMatchFirst(u *user, _ *node.Process) {
	u.visit("#/metrics?find=up")
	u.await("[...document.querySelectorAll('.catalog tbody th a')].map((a) => a.textContent).join() === " +
		"'up,uptime,backup_failures'")
}

func outageToldOnce(u *user, _ *node.Process) {
	const (
		unplug = "window.realFetch = fetch; window.fetch = () => Promise.reject(new TypeError('refused'));"
		told   = "document.body.innerText.split('This node is unreachable').length - 1"
	)
	u.visit("#/dashboards?name=Shop&refresh=off")
	u.await(panelStats + ".startsWith('5|')")
	u.script(unplug)
	u.click("6h")
	u.await("document.querySelectorAll('.as-stat .problem').length > 1 && " + told + " === 1")
	u.script("window.fetch = realFetch; document.dispatchEvent(new Event('status-changed'))")
	u.await(panelStats + ".startsWith('5|') && " + told + " === 0")

	u.script(unplug + "document.dispatchEvent(new Event('status-changed'))")
	for _, page := range []string{"Overview", "Explore", "Metrics", "Alerts", "Targets", "Cluster", "Queries"} {
		u.click(page)
		u.await(fmt.Sprintf("document.title.startsWith(%q) && !!document.querySelector('.of-outage') && %s === 1",
			page, told))
	}
}
