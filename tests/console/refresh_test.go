package console

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

const oldPanels = "[...document.querySelectorAll('.panel:has(.old-values) h2')].map((h) => h.textContent).join('|')"

// skipTime advances the clock by which panels refresh.
func (u *user) skipTime(d time.Duration) {
	u.t.Helper()
	u.script(fmt.Sprintf("const before = performance.now.bind(performance); performance.now = () => before() + %d;",
		d.Milliseconds()))
}

// loseRequest gives no response to the next request whose URL matches a pattern. Its signal becomes window.lost.
func (u *user) loseRequest(pattern string) {
	u.t.Helper()
	u.script(fmt.Sprintf(`const send = fetch;
		window.lost = undefined;
		window.fetch = (url, options) => {
			if (!new RegExp(%q).test(url)) return send(url, options);
			window.fetch = send;
			window.lost = options.signal;
			return new Promise((_, reject) => lost.addEventListener("abort", () => reject(lost.reason)));
		};`, pattern))
}

func TestRefresh(t *testing.T) {
	tier.Long(t)
	p := serve(t)
	u := open(t, p.URL)
	u.run("a lost query", func(_ *testing.T, u *user) { lostQuery(u, p) })
	u.run("a lost variable", func(_ *testing.T, u *user) { lostVariable(u, p) })
	u.run("a hidden tab", func(_ *testing.T, u *user) { hiddenTab(u, p) })
}

func lostQuery(u *user, p *node.Process) {
	load(u.t, p, "workers value=1", "queue value=1")
	wide := statOf("Workers", "workers")
	wide.Questions += "&span=15m" + strings.Repeat("&also=mode%3Dpromql%26promql%3Dnone", 4)
	past := statOf("Past", "7")
	past.Questions += "&from=2024-01-01&to=2024-01-02"
	u.putDashboard(p, "wall", "", wide, statOf("Queue", "queue"), past)
	u.visit("#/dashboards?name=wall")
	u.awaitPanels(panelStats, "1|1|7")
	u.wantText(oldPanels, "")

	u.loseRequest(`/query\?query=workers&`)
	load(u.t, p, "workers value=2", "queue value=2")
	u.skipTime(time.Minute)
	u.await(panelStats + " === '1|2|7' && " + oldPanels + " === 'Workers' && !lost.aborted")
	u.skipTime(time.Minute)
	u.awaitPanels(panelStats+" + "+oldPanels, "2|2|7")
	u.wantText("lost.aborted", "true")
}

func lostVariable(u *user, p *node.Process) {
	load(u.t, p, "jobs,host=a value=1")
	u.callAPI(http.MethodPost, "/dashboards?name=fleet", `{
		"templating":{"list":[{"name":"host","type":"query","query":"label_values(jobs, host)","includeAll":true}]},
		"panels":[{"type":"stat","targets":[{"expr":"sum(jobs{host=~\"$host\"})","instant":true}]}]}`)
	u.visit("#/dashboards?name=fleet")
	u.awaitPanels(panelStats, "1")
	u.loseRequest("/label/host/values")
	load(u.t, p, "jobs,host=a value=2", "jobs,host=b value=10")
	u.skipTime(time.Minute)
	u.awaitPanels(panelStats, "2")
	u.skipTime(time.Minute)
	u.awaitPanels(panelStats, "12")
}

func hiddenTab(u *user, p *node.Process) {
	const setHidden = `Object.defineProperty(document, "hidden", { value: %t, configurable: true });
		document.dispatchEvent(new Event("visibilitychange"));`
	load(u.t, p, "guests value=1")
	u.putDashboard(p, "tab", "", statOf("Guests", "guests"))
	u.visit("#/dashboards?name=tab")
	u.awaitPanels(panelStats, "1")
	u.script(fmt.Sprintf(setHidden, true))
	u.await(panelsLoaded)
	load(u.t, p, "guests value=2")
	u.skipTime(time.Hour)
	u.script(fmt.Sprintf(setHidden, true)) // the page looks for due panels
	u.awaitPanels(panelStats, "1")
	u.script(fmt.Sprintf(setHidden, false))
	u.awaitPanels(panelStats+" + "+oldPanels, "2")
}
