package console

import (
	"net/http"
	"regexp"
	"testing"

	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

func TestRenameAndCopyTheLink(t *testing.T) {
	tier.Long(t)
	p := serve(t)
	u := open(t, p.URL)
	u.putDashboard(p, "taken", "", statOf("Other", "1"))
	u.callAPI(http.MethodPost, "/dashboards?name=first", `{
		"templating":{"list":[{"name":"n","type":"custom","query":"1,2"}]},
		"panels":[{"type":"row","title":"Row"},{"type":"stat","targets":[{"expr":"vector($n)"}]},{"type":"logs"}]}`)
	content := func(name string) string {
		stored := u.callAPI(http.MethodGet, "/dashboards/"+name, "")
		return regexp.MustCompile(`^.*"revision":\d+`).ReplaceAllString(stored, "")
	}
	want := content("first")
	u.visit("#/dashboards?name=first&var-n=2")
	u.click("Edit the dashboard")
	u.click("Rename")
	u.click("Save") // under the same name
	u.awaitPanels("document.title", "first · RaftMetrics")
	u.click("Rename")
	u.write("dialog [name=name]", "taken")
	u.click("Save")
	u.see("A dashboard with this name exists")
	u.write("dialog [name=name]", "a/b & c")
	u.click("Save")
	u.awaitPanels("document.title + "+panelStats, "a/b & c · RaftMetrics2")
	if got := content("a%2Fb%20&%20c"); got != want {
		t.Errorf("renamed to %s, want %s", got, want)
	}

	u.script(`delete Navigator.prototype.clipboard; // as without TLS
		document.oncopy = () => { window.copied = String(getSelection()); };`)
	u.click("Copy the link")
	u.await("window.copied === location.href")

	u.click("Dashboards")
	u.await("[...document.querySelectorAll('.boards a')].map((a) => a.textContent).join() === 'a/b & c,taken'")
	u.wantText("document.title", "Dashboards · RaftMetrics")
}
