package console

import (
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

// TestImportedDashboard takes a file of Grafana from the dialog to its numbers, and edits it.
func TestImportedDashboard(t *testing.T) {
	p := serve(t)
	loadAt(t, p, time.Now().Add(-30*time.Minute), "queue,site=east,host=b value=50")
	loadAt(t, p, time.Now().Add(-10*time.Second),
		"queue,site=east,host=a.1 value=1", "queue,site=east,host=b value=2", "queue,site=west,host=ax1 value=8",
		"queue,site=north,host=b value=4", "queue,site=north,host=c value=5")
	u := open(t, p.URL)
	file, err := os.ReadFile("testdata/grafana.json")
	u.must(err)

	u.visit("#/dashboards")
	u.click("Import from Grafana")
	u.script(fmt.Sprintf(`const chosen = new DataTransfer();
		chosen.items.add(new File([%q], "shop.json"));
		document.querySelector("[name=file]").files = chosen.files;`, file))
	u.click("Import")
	u.see("Imported 4 of 5 panels", `<img src=x>: the panel type "heatmap" is not supported`)
	u.click("Open Shop <b>")

	stats := func(want string) {
		t.Helper()
		u.await(fmt.Sprintf("!document.querySelector('.as-stat.outdated, dialog') && %s === %q", panelStats, want))
	}
	stats("3|50 ms|<i>idle|2")
	u.wantText(panelTitles, "Total|Peak|a.1|b|History / $__interval")
	u.await(`location.hash.includes("var-site=east")`) // so that a new site does not replace it
	u.choose("var-host", "b")
	stats("2|50 ms|2")
	u.choose("var-site", "north")
	stats("4|5 ms|4") // which also has a host b
	u.choose("var-site", "west")
	stats("8|8 ms|8")
	u.choose("var-factor", "2")
	stats("16|8 ms|8")

	u.wantText(`String(performance.getEntriesByType("resource").some(({ name }) => name.includes("abs%28")))`, "false")
	u.script(`document.querySelector(".board-row summary").click();`)
	u.see("<img src=y>", "ax1 twice", "History / 10s")

	u.click("Edit the dashboard")
	u.click("Variables")
	u.write("dialog [name=values]", "3")
	u.click("Save")
	u.await("document.querySelector('[name=var-factor]').options[0].text === '3'")
	u.script(`document.querySelectorAll("[aria-label='Edit the panel']")[1].click();`)
	u.write("dialog [name=title]", "Highest")
	u.click("Save")
	u.await(panelTitles + ".includes('Highest') && !document.querySelector('dialog')")
	u.visit("#/dashboards?name=Shop+%3Cb%3E&var-site=east")
	stats("9|50 ms|<i>idle|2")

	// After an upgrade, no node has the worker's script under this page's hash.
	u.expected = append(u.expected, "0123456789abcdef")
	u.script(`window.Worker = class extends Worker {
		constructor(url, options) { super(String(url).replace(/[0-9a-f]{16}/, "0123456789abcdef"), options); }
	};`)
	u.choose("var-site", "west")
	stats("24|8 ms|8")

	endless := strings.Replace(string(file), `/site=\"(\\w+)/`, `/^(.*)*!/`, 1)
	u.callAPI(http.MethodPost, "/dashboards?name=Endless", endless)
	u.visit("#/dashboards?name=Endless")
	u.see("$site: The regular expression failed: it took more than")
	stats("")
}

// TestImportedLayout has stats and charts in turns, as an author places them side by side.
func TestImportedLayout(t *testing.T) {
	tier.Long(t)
	u := open(t, serve(t).URL)
	var panels []string
	for title := range strings.FieldsSeq("graph:a stat:B graph:c stat:D graph:e row:Row graph:f stat:G") {
		kind, name, _ := strings.Cut(title, ":")
		panels = append(panels, fmt.Sprintf(`{"type":%q,"title":%q,"targets":[{"expr":"vector(1)"}]}`, kind, name))
	}
	u.callAPI(http.MethodPost, "/dashboards?name=wide", `{"panels":[`+strings.Join(panels, ",")+`]}`)
	u.must(u.page.Look(1920, 1600, false))
	u.visit("#/dashboards?name=wide")
	u.awaitPanels(panelTitles, "B|D|a|c|e|G|f")
	u.wantText("new Set([...document.querySelector('.chart-grid').children].map((p) => p.offsetTop)).size", "1")

	u.click("Edit the dashboard")
	u.script(`document.querySelectorAll("[aria-label='Move later']")[1].click();`)
	u.awaitPanels(panelTitles, "B|a|D|c|e|G|f")
	u.callAPI(http.MethodPost, "/dashboards?name=copy", u.callAPI(http.MethodGet, "/dashboards/wide", ""))
	u.visit("#/dashboards?name=copy")
	u.awaitPanels(panelTitles, "B|a|D|c|e|G|f")
}
