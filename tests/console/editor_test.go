package console

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp/kb"

	"github.com/raftmetrics/raftmetrics/tests/support/browser"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

const exposed = `# HELP jobs_done Jobs that <b>ended.
# TYPE jobs_done counter
jobs_done{queue="a.\"b"} 9
jobs_done{queue="mail"} 10
`

// nativeHistogram is OTLP, and takes the time in nanoseconds.
const nativeHistogram = `{"resourceMetrics": [{"scopeMetrics": [{"metrics": [{"name": "latency",
	"exponentialHistogram": {"aggregationTemporality": 2, "dataPoints": [{"timeUnixNano": "%d",
	"count": "3", "sum": 8, "scale": 0, "positive": {"offset": 0, "bucketCounts": ["1", "2"]}}]}}]}]}]}`

// TestExploreFromEmpty starts without a metric. Its property tests are quick, and share the browser.
func TestExploreFromEmpty(t *testing.T) {
	p := serve(t)
	u := open(t, p.URL)
	u.run("lexer", lexerProperties)
	u.run("substitution of variables", substitution)

	u.visit("#/explore?view=stat&mode=promql&promql=6*7")
	u.await("document.querySelector('.stat-tiles dd')?.textContent === '42'")
	u.visit("#/dashboards")
	u.visit("#/explore")
	u.see("Get data in")
	load(t, p, "first value=1")
	u.see("first", "1 line")

	load(t, p, "second,host=a value=2") // which the cached names lack
	u.await("(location.hash = '#/explore?metric=second&by=hots') !== ''")
	u.see("No series of second has the tag hots. The nearest is host.")

	u.expected = append(u.expected, "status of 400")
	for _, query := range []string{"agg=count&filter=host%3Da,b", "agg=series_sum&filter=host!~a,b"} {
		u.visit("#/explore?metric=second&" + query)
		u.see("a,b matches no series", "~a|b")
		u.visit("#/dashboards")
	}
}

// TestPromQLInExplore uses the editor and the views of instant values.
func TestPromQLInExplore(t *testing.T) {
	tier.Long(t)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, exposed)
	}))
	defer server.Close()
	config := filepath.Join(t.TempDir(), "prometheus.yml")
	text := "scrape_configs: [{job_name: shop, scrape_interval: 1s, static_configs: [{targets: [%q]}]}]"
	if err := os.WriteFile(config, fmt.Appendf(nil, text, server.Listener.Addr()), 0o600); err != nil {
		t.Fatal(err)
	}
	p := serve(t, "PROMETHEUS_CONFIG="+config)
	lines := make([]string, 450)
	for i := range lines {
		lines[i] = fmt.Sprintf("sessions,app=shop,user=u%d value=%d", i, i)
	}
	load(t, p, lines...)
	shell(t, fmt.Sprintf(`curl -fsS -H "Authorization: Bearer $TOKEN" -H 'Content-Type: application/json' `+
		`%s/api/v1/otlp/v1/metrics -d '`+nativeHistogram+`'`, p.URL, time.Now().UnixNano()))
	u := open(t, p.URL)
	u.run("table", instantValues)
	u.run("types and help texts", typesAndHelp)
	u.run("editor", editOverSeveralLines)
}

const editorText = "document.querySelector('[name=promql]').value"

func typesAndHelp(t *testing.T, u *user) {
	t.Helper()
	u.visit("#/explore?mode=promql&promql=jobs_done&view=table&refresh=1s")
	u.see("2 values")
	u.visit("#/targets") // Explore reads the names of the metrics when it opens
	u.see("1 up")
	u.visit("#/explore")
	u.awaitChart(fieldValues("metric agg"), "up|series_each")
	u.write("[name=metric]", "jobs_d")
	u.see("counter · Jobs that <b>ended.")
	u.press(kb.ArrowDown + kb.Enter)
	u.see("rate of each series of jobs_done", "counter · Jobs that <b>ended.")
	u.await("document.querySelector('[href*=\"new=alert\"]').hash.includes('jobs_done%26agg%3Dseries_each_rate')")

	u.click("Options")
	u.write("[name=legend]", "of {{job}}")
	u.press(kb.Enter)
	u.see("of shop", "Options (1)")
	u.write("[name=min]", "5")
	u.press(kb.Enter)
	u.see("Options (2)")
	u.write("[name=max]", "5")
	u.press(kb.Enter)
	u.await("document.querySelector('[name=max]').validationMessage.includes('less than')")
}

// enter presses Enter with modifiers, and reports whether the browser would go on to insert a line break.
func enter(u *user, modifiers string) bool {
	u.t.Helper()
	inserts, err := browser.Evaluate[bool](u.page, "document.activeElement.dispatchEvent("+
		"new KeyboardEvent('keydown', { key: 'Enter', cancelable: true, "+modifiers+" }))")
	u.must(err)
	return inserts
}

func editOverSeveralLines(t *testing.T, u *user) {
	t.Helper()
	u.visit("#/explore?mode=promql&view=table")
	u.write("[name=promql]", "# größe / load\nsum by (queue) (\n  jobs_done{queue=~\"\"}\n)")
	u.press(strings.Repeat(kb.ArrowLeft, 4) + "a.")
	u.await("document.querySelectorAll('#choices-promql:not([hidden]) li').length === 0") // a dot is escaped
	u.press(kb.Backspace)
	u.await(`document.querySelector('#choices-promql:not([hidden]) li')?.textContent.startsWith('a')`)
	u.press(kb.ArrowDown)
	enter(u, "")
	u.await(editorText + ` === document.querySelector('.layer').textContent.slice(0, -1)`)
	if !enter(u, "shiftKey: true") {
		t.Error("Shift+Enter does not break the line")
	}
	if enter(u, "") {
		t.Error("Enter breaks the line")
	}
	u.see(`sum by (queue) (jobs_done{queue=~"a\\.\"b"})`, "1 value")
	u.await(editorText + ".split('\\n').length === 4 && document.activeElement.name === 'promql'")

	// The server counts bytes, after the variables are filled in.
	u.write("[name=promql]", "# why\nrate(up{a=\"äöü\"}[$__rate_interval]) + ) + 1")
	enter(u, "")
	u.see("Line 2, column 39: parse error")
	u.await("document.querySelector('.layer .is-error').textContent === ')'")
	u.expected = append(u.expected, "status of 400")
}

func instantValues(t *testing.T, u *user) {
	t.Helper()
	table := func(promql string) { u.visit("#/explore?view=table&mode=promql&promql=" + url.QueryEscape(promql)) }
	const rows = "[...document.querySelectorAll('.instant tbody tr')].map((row) => row.innerText)"
	table("sessions")
	u.see("450 values", "All rows: app=shop")
	u.click("Value")
	u.await(rows + ".length === 200 && " + rows + "[0] === 'u449\\t449'")
	u.click("user")
	u.click("Show 200 of 250 more")
	u.await(rows + ".length === 400 && " + rows + "[10] === 'u10\\t10'")

	u.await("(URL.createObjectURL = (blob) => { blob.text().then((text) => { window.saved = text; }); " +
		"return location.hash; }) !== null")
	u.click("Save as CSV")
	u.await(`window.saved?.startsWith('app,user,Value\r\n') && saved.trim().split('\n').length === 451`)
	command, err := browser.Evaluate[string](u.page, "[...document.querySelectorAll('pre')].at(-1).textContent")
	u.must(err)
	if response := shell(t, command); !strings.Contains(response, `"resultType":"vector"`) {
		t.Errorf("%s returns %.300s", command, response)
	}

	table(`sessions{user=~"u[12]"}`)
	u.click("Add a query")
	u.write("[name=metric-2]", "sessions")
	u.press(kb.Enter)
	u.see("452 values")
	for promql, want := range map[string]string{"1/0": "Inf", `"<i>text"`: "<i>text", "latency": "count 3, sum 8"} {
		table(promql)
		u.await(fmt.Sprintf("%s.join().trim() === %q", rows, want))
	}

	u.visit("#/explore?mode=promql&promql=" + url.QueryEscape("vector(7)[3m:1m]"))
	u.click("Show it as a table")
	u.await(rows + ".length === 3 && document.querySelector('.instant th').textContent === 'Time'")
	u.expected = []string{"status of 400", "/metrics/latency"} // a histogram has no newest number
	u.visit("#/explore?view=stat&mode=promql&promql=count(sessions)")
	u.await("document.querySelector('.stat-tiles dd')?.textContent === '450'")
}
