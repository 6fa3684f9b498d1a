package console

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/chromedp/chromedp/kb"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// The subtests of TestPanels about a dashboard's periods, its editor, and its life on a wall.

func flatDailySales(u *user, p *node.Process) {
	now := time.Now().UTC()
	today := now.Truncate(24 * time.Hour)
	var lines strings.Builder
	for day := 1; day < 100; day++ {
		at := today.AddDate(0, 0, -day)
		fmt.Fprintf(&lines, "daily value=100 %d\n", at.UnixNano())
		if day > 1 { // a metric with times, which has stopped
			fmt.Fprintf(&lines, "timed value=100 %d\n", at.Add(time.Second).UnixNano())
		}
	}
	loadLines(u.t, p, lines.String())
	const week = "&view=stat&zone=UTC&from=now-7d/d&compare=1w"
	u.putDashboard(p, "flat", "", savedChart{"Form", "metric=daily&agg=sum" + week},
		savedChart{"PromQL", "mode=promql&promql=sum_over_time(daily[$__range])" + week},
		savedChart{"Timed", "metric=timed&agg=sum" + week})
	u.visit("#/dashboards?name=flat")
	u.await(panelsLoaded)
	const flat = "700|unchanged from 700 a week before|"
	u.wantText(panelStats, flat+flat+"600|−25 % from 800 a week before")
	u.wantText("document.body.innerText.split('both periods end with yesterday').length - 1", "2")

	const sum = "metric=daily&agg=sum&zone=UTC"
	u.putDashboard(p, "spans", "", savedChart{"Week", sum + "&view=stat&span=7d"},
		savedChart{"Day", sum + "&view=stat&span=1d"},
		savedChart{"Compared", sum + "&view=stat&span=7d&compare=period"},
		savedChart{"PromQL", "mode=promql&promql=sum_over_time(daily[$__range])&zone=UTC&view=stat&span=7d"},
		savedChart{"Bars", sum + "&span=7d&window=1d&style=bars&figures=total"})
	u.visit("#/dashboards?name=spans")
	u.awaitPanels(panelStats, "700|100|700|unchanged from 700 the period before|700")
	u.wantText("document.querySelector('.figure-list tbody td').textContent", "700")

	// The reader and the first panel are in a zone in which the rows would be a day early.
	u.putDashboard(p, "months", "", savedChart{"Timed", "metric=timed&agg=sum&span=7d&window=1d&zone=America/New_York"},
		savedChart{"Sales", sum + "&view=stat&span=7d"})
	defer u.moveTo("")
	u.moveTo("America/New_York")
	u.visit("#/dashboards?name=months")
	u.await(panelsLoaded)
	u.choose("period", "last month")
	u.await("location.hash.includes('from=')")
	u.choose("compare", "period")
	first := today.AddDate(0, 0, 1-today.Day())
	last := first.AddDate(0, 0, -1)
	grouped := func(days int) string { return fmt.Sprintf("%d,%03d", days/10, days%10*100) }
	u.see(grouped(last.Day()), grouped(last.AddDate(0, 0, -last.Day()).Day())+" the period before",
		"The windows are those of UTC", last.Format("Jan 2, 2006"))
	u.choose("period", "yesterday")
	u.awaitPanels(panelStats, "100|unchanged from 100 the period before")

	u.putDashboard(p, "new", "", statOf("One", "1"))
	u.visit("#/dashboards?name=new")
	u.click("Add a panel")
	u.press("daily" + kb.Enter)
	u.choose("agg", "sum")
	u.click("Stat")
	u.click("Save")
	u.awaitPanels(panelStats, "1|9,900")
}

func endedSeries(u *user, p *node.Process) {
	loadAt(u.t, p, time.Now().Add(-24*time.Hour-time.Minute), "sold,shop=a value=500", "sold,shop=b value=7")
	loadAt(u.t, p, time.Now().Add(-time.Minute), "sold,shop=b value=7", "sold,shop=c value=9")
	const stat = "metric=sold&agg=sum&view=stat&span=1h&compare=1d&zone=UTC"
	u.putDashboard(
		p,
		"ended",
		"",
		savedChart{"A", stat + "&filter=shop%3Da"},
		savedChart{"Top", stat + "&by=shop&top=1"},
	)
	u.visit("#/dashboards?name=ended")
	u.awaitPanels(panelStats, "no value|500 a day before|9|no value a day before")
}

func statInFourClicks(u *user, p *node.Process) {
	load(u.t, p, "guests,room=a value=4")
	u.putDashboard(p, "own", "", statOf("One", "1"))
	u.visit("#/dashboards?name=own")
	u.click("Add a panel")
	u.press("guests" + kb.Enter) // which chooses the metric, and saves nothing
	u.await("document.querySelector('dialog .chart:not([hidden])') && document.activeElement.name === 'metric'")
	u.click("Stat")
	u.click("Save")
	u.awaitPanels(panelStats, "1|4")

	u.click("Add a panel")
	u.write("dialog [name=metric]", "guests")
	u.write("dialog [name=filter]", "room: a")
	u.click("Stat")
	u.click("Save")
	u.see("room: a is not a filter")
	u.write("dialog [name=filter]", "room=a")
	u.press(kb.Enter)
	u.see("room=a ×")
	u.choose("agg", "count")
	u.click("SQL")
	u.await("document.querySelector('dialog [name=sql]')?.value.includes(\"room = 'a'\")")
	u.click("Save")
	u.awaitPanels(panelStats, "1|4|1")
}

func unreadablePanels(u *user, p *node.Process) {
	load(u.t, p, "carts,shop=north value=111", "carts,shop=south value=700")
	chart := func(more string) string {
		return `{"title":"T","parameters":{"metric":"carts","agg":"sum","view":"stat",` + more + `}}`
	}
	summary := u.callAPI(http.MethodPost, "/dashboards?name=typos", `{"charts":[`+strings.Join([]string{
		chart(`"filter":["shop: north"]`), chart(`"span":"1mo"`), chart(`"filters":"shop=north"`),
		chart(`"filter":["shop=north"],"owner":"me"`),
	}, ",")+`]}`)
	if strings.Count(summary, `"reason"`) != 4 {
		u.t.Errorf("the import responds with %s, want a note on each panel", summary)
	}
	u.visit("#/dashboards?name=typos")
	u.awaitPanels(panelStats, "111")
	u.see("The filter “shop: north” cannot be read", "The span “1mo”", "The nearest is filter", "no setting owner")
}

func wallFollows(u *user, p *node.Process) {
	load(u.t, p, "seats,env=test,row=a value=1", "seats,env=prod,row=a value=20", "seats,env=prod,row=b value=300")
	save := func(name, env string) {
		u.putDashboard(p, url.PathEscape(name), `[{"name":"row","label":"row","match":"seats"}]`,
			statOf("Seats", `sum(seats{row=~"$row",env="`+env+`"})`))
	}
	const visible = "[...document.querySelectorAll('#pages, button, .panel')].filter((e) => e.checkVisibility())" +
		".map((e) => e.matches('.panel') ? 'panel' : e.textContent).join()"
	save("Hall", "test")
	u.visit("#/dashboards?name=Hall&var-row=a&kiosk")
	u.awaitPanels(panelStats, "1")
	u.wantText(visible, "+,All,panel")
	save("Hall", "prod")
	u.skipTime(time.Minute)
	u.awaitPanels(panelStats, "20")

	u.loseRequest(`/query\?query=sum`)
	u.skipTime(40 * time.Second)
	u.await("document.querySelector('.old-values')?.checkVisibility({ visibilityProperty: true }) === true")
	u.press(kb.Escape)
	u.click("Edit the dashboard")
	u.click("Edit the panel")
	u.write("dialog [name=title]", "Mine")
	save("Big hall", "prod")
	u.callAPI(http.MethodDelete, "/dashboards/Hall", "")
	u.skipTime(time.Minute)
	u.await("location.hash.includes('name=Big+hall&var-row=a')")
	u.click("Save")
	u.awaitPanels(panelTitles+" + "+panelStats, "Mine20")

	u.visit("#/queries") // a wall starts again with its first address
	u.visit("#/dashboards?name=Hall&kiosk")
	u.awaitPanels("document.querySelector('h1').textContent", "Big hall")
	u.callAPI(http.MethodDelete, "/dashboards/Big%20hall", "")
	u.skipTime(time.Minute)
	u.see("This dashboard was deleted")
	u.wantText(visible, "")
	save("Big hall", "test")
	u.skipTime(time.Minute)
	u.awaitPanels(panelStats, "1")
}
