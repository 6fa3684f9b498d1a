package console

import (
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp/kb"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// holesInRows counts the panels that end a line before its right edge, or above the bottom of a neighbour.
const holesInRows = `[...document.querySelectorAll('.board .panel')].map((e) => e.getBoundingClientRect())
	.filter((box, _, all) => {
		const line = all.filter(({ top }) => top === box.top);
		const right = document.querySelector('.panels').getBoundingClientRect().right;
		return line.every((one) => one.right < right - 1) || line.some((one) => one.bottom > box.bottom + 1);
	}).length`

// TestSendingAReport builds a monthly report, and takes it to paper, into an image and onto a wall.
func TestSendingAReport(t *testing.T) {
	p := serve(t)
	u := open(t, p.URL)
	now := time.Now().UTC()
	lastMonth := time.Date(now.Year(), now.Month()-1, 1, 0, 0, 0, 0, time.UTC)
	var lines strings.Builder
	for i := range 250 {
		fmt.Fprintf(&lines, "usage,customer=c%d value=%d %d\n", i, 1e6*(i%3), lastMonth.Add(36*time.Hour).UnixNano())
	}
	fmt.Fprintf(&lines, "usage,customer=c0 value=7 %d\n", lastMonth.Add(-time.Hour).UnixNano())
	loadLines(t, p, lines.String())
	const month = "&from=now-1M/M&to=now-1M/M&zone=UTC"
	const sum = "metric=usage&agg=sum" + month
	sizes := url.QueryEscape("SELECT value / 1e6 || ' M' AS size, count(*) AS n FROM usage " +
		"WHERE time BETWEEN $from AND $to GROUP BY 1 ORDER BY 1 DESC")
	columns := make([]string, 14)
	for i := range columns {
		columns[i] = fmt.Sprintf("sum(value) + 0.25 AS month_%d", i)
	}
	wide := url.QueryEscape("SELECT " + strings.Join(columns, ", ") + " FROM usage")
	u.putDashboard(p, "report", "", savedChart{"Total", sum + "&view=stat&unit=suffix:EUR"},
		savedChart{"Top", sum + "&by=customer&view=stat&top=5"},
		savedChart{"Sizes", "mode=sql&style=bars&sql=" + sizes + month},
		savedChart{"All", sum + "&by=customer&view=table"},
		savedChart{"Ranking", sum + "&by=customer&view=stat&bar=ranking"},
		savedChart{"Wide", "mode=sql&view=table&sql=" + wide + month})
	u.visit("#/dashboards?name=report")
	u.await(panelsLoaded)
	u.wantText(holesInRows, "0")

	u.see("Top 5 of 250", "€249,000,000.00", "and 226 more")
	u.wantText("document.querySelector('.chart-grid .stat-list').children.length", "5")
	const namesFunction = "[...document.querySelectorAll('.panel header')].some((e) => /\\bsum\\b/.test(e.innerText))"
	u.wantText(namesFunction, "false")
	u.click("Edit the dashboard")
	u.wantText(namesFunction, "true")

	u.script("document.querySelector('.chart').focus()")
	u.press(kb.End + kb.Home)
	u.wantText("document.querySelector('.tip').textContent", "2.0 Mn83")

	u.script("dispatchEvent(new Event('beforeprint'))")
	u.see(lastMonth.Format("Jan 2, 2006"), "times in UTC")
	u.wantText("document.querySelector('.as-table tbody').rows.length", "250")
	u.wantText("[...document.querySelectorAll('.stat-list')].map((list) => list.children.length)", "5,250")
	u.wantText(`[...document.querySelectorAll('.panel table')].some((table) =>
		table.getBoundingClientRect().right > document.body.getBoundingClientRect().right)`, "false")
	u.wantText(`[...document.querySelectorAll('nav, button:not(.plain), input, select')]
		.filter((e) => e.checkVisibility()).length`, "0")
	// Buttons would be blank in the headings that further pages repeat.
	u.wantText("getComputedStyle(document.querySelector('.as-table th button')).display", "contents")
	u.wantText("[...document.querySelectorAll('.content')].some((e) => e.scrollHeight > e.clientHeight + 9)", "false")
	u.script("dispatchEvent(new Event('afterprint'))")

	u.click("Sizes")
	u.await("document.querySelector('.enlargement .panel:not(.outdated)') !== null")
	u.script(`window.written = new Set();
		const { fillText } = CanvasRenderingContext2D.prototype;
		CanvasRenderingContext2D.prototype.fillText = function (text, ...at) {
			if (!this.canvas.isConnected) written.add(text);
			fillText.call(this, text, ...at);
		};
		HTMLAnchorElement.prototype.click = function () { window.file = this.download; };`)
	u.click("Save as image")
	u.await("window.file === 'Sizes.png' && ['Sizes', 'n', '0.0 M'].every((text) => written.has(text))")

	u.visit("#/dashboards?name=report")
	u.click("Earlier")
	u.awaitPanels("document.querySelector('.as-stat dd').textContent", "€7.00")
}

// TestMarkersOfASharedDashboard sets both in the console, and opens the dashboard as a customer.
func TestMarkersOfASharedDashboard(t *testing.T) {
	p := serveWithTokens(t, `acme read{customer="acme"} token-of-acme`)
	u := open(t, p.URL)
	var lines strings.Builder
	at := func(minutes int) int64 { return time.Now().Add(-time.Duration(minutes) * time.Minute).UnixNano() }
	for i, customer := range []string{"acme", "other"} {
		fmt.Fprintf(&lines, "load,customer=%s value=%d %d\n", customer, i+1, at(10))
		for version := range 3 {
			fmt.Fprintf(&lines, "deploy,customer=%s,version=<v%d> value=1 %d\n", customer, version, at(40-20*i))
		}
	}
	loadLines(t, p, lines.String())
	const load = "metric=load&agg=max&span=1h&filter=customer=$customer"
	u.putDashboard(p, "secret", "", statOf("One", "1"))
	u.putDashboard(p, "usage", `[{"name":"customer","label":"customer"}]`,
		savedChart{"A", load}, savedChart{"B", load}, savedChart{"Peak", load + "&view=stat"})
	u.visit("#/dashboards?name=usage")
	u.awaitPanels(panelStats, "2")
	const queries = "performance.getEntriesByType('resource').filter(({ name }) => name.includes('deploy%7B')).length"
	u.click("Edit the dashboard")
	u.click("Markers")
	u.write("dialog [name=markers]", `deploy{customer="$customer"}`)
	u.click("Save")
	const groups = "document.querySelectorAll('.markers button').length"
	u.awaitPanels("String("+groups+")", "4")
	u.wantText(queries, "2") // one is the dialog's check
	u.script("document.querySelector('.markers button').focus()")
	u.see("deploy customer=acme, version=<v2>")
	u.press(kb.ArrowRight)
	u.see("deploy customer=other, version=<v2>")

	u.script("dispatchEvent(new Event('beforeprint'))")
	u.await("document.querySelector('.board > .panels + *').innerText.includes('customer=other, version=<v2>')")
	// In a grid, that list would be printed over the end of a long table.
	u.wantText("getComputedStyle(document.querySelector('.board')).display", "block")
	u.script("dispatchEvent(new Event('afterprint'))")

	u.click("Share")
	u.write("dialog [name=tokens]", "acme")
	u.click("Save")
	u.see("shared with 1 token")
	u.click("Rename")
	u.write("dialog [name=name]", "ours")
	u.click("Save")
	u.awaitPanels("document.title", "ours · RaftMetrics")

	u.expected = append(u.expected, "status of 403")
	u.useToken("token-of-acme")
	u.awaitPanels(panelStats+" + '|' + "+groups, "1|2")
	u.see("1 value")
	u.await("!document.body.innerText.includes('Edit the dashboard')")
	u.wantText("document.querySelector('.board').outerHTML.match(/=other|shared with [1-9]/)", "null")
	u.click("Dashboards")
	u.await("[...document.querySelectorAll('.boards a')].map((a) => a.textContent).join() === 'ours'")
}

// TestSavingAChartPreselectsNoSharedDashboard keeps one customer's name from the others.
func TestSavingAChartPreselectsNoSharedDashboard(t *testing.T) {
	p := serve(t)
	u := open(t, p.URL)
	loadLines(t, p, fmt.Sprintf("load,customer=other value=1 %d", time.Now().Add(-time.Minute).UnixNano()))
	const chosen = "document.querySelector('[name=dashboard]').value"
	u.callAPI(http.MethodPut, "/dashboards/usage", `{"charts":[]}`)
	u.visit("#/explore?metric=load&filter=customer=other")
	u.click("Save this chart")
	u.await(chosen + " === 'usage'")
	u.click("Close")

	u.callAPI(http.MethodPut, "/dashboards/usage", `{"charts":[],"shared_with":["acme"]}`)
	u.click("Save this chart")
	u.script("document.querySelector('[name=dashboard]').focus()")
	u.see("0 panels, shared")
	u.wantText(chosen, "")
}

// TestWhoWasTold is on call with the scopes read and silence.
func TestWhoWasTold(t *testing.T) {
	p := serveWithTokens(t, "oncall read,silence token-of-oncall", "ALERT_WEBHOOK_URL="+newWebhook(t).url)
	u := open(t, p.URL)
	loadLines(t, p, fmt.Sprintf("alive,host=a value=0 %d", time.Now().Add(-time.Minute).UnixNano()))
	u.callAPI(http.MethodPut, "/rules/r",
		`{groups: [{name: a, interval: 1s, rules: [{alert: Down, expr: 'alive == 0 and on (host) alive'}]}]}`)
	u.awaitResponse("/alerts/notifications", "delivered")
	u.useToken("token-of-oncall")
	u.click("Alerts")
	u.see("delivered", "to the webhook")
	u.await("document.querySelector('.alert-chart .markers button')?.ariaLabel.includes('fired host=a')")
	u.click("Silence: Down")
	u.write("dialog [name=author]", "Kim")
	u.click("Create the silence")
	u.see("by Kim until")
	u.click("History")
	u.see("firing Down host=a", "by Kim (token oncall) until")
	u.click("Down")
	u.await("document.querySelector('.firing-chart .markers button')?.ariaLabel.includes('fired')")
	u.see("firing Down host=a", "by Kim (token oncall) until")
	u.script("dispatchEvent(new Event('beforeprint'))")
	u.see("· times in ")
}

// serveWithTokens starts a node that has a token file beside the usual token.
func serveWithTokens(t *testing.T, tokens string, environment ...string) *node.Process {
	t.Helper()
	path := filepath.Join(t.TempDir(), "tokens")
	if err := os.WriteFile(path, []byte(tokens+"\nadmin admin "+node.Token), 0o600); err != nil {
		t.Fatal(err)
	}
	return serve(t, append(environment, "BIND_ADDR=127.0.0.1", "TOKENS_FILE="+path)...)
}
