package console

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp/kb"
	"github.com/klauspost/compress/zstd"

	"github.com/raftmetrics/raftmetrics/tests/support/browser"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

// Expressions about the dashboard that is shown.
const (
	panelsLoaded = "document.querySelector('.panel') !== null && " +
		"document.querySelector('.panel.outdated, .panel[aria-busy], dialog') === null"
	panelTitles = "[...document.querySelectorAll('main .panel h2')].map((h) => h.textContent).join('|')"
	panelStats  = "[...document.querySelectorAll('main .as-stat :is(dd, .note)')].map((v) => v.textContent).join('|')"
)

const viewerToken = "a-token-that-views-dashboards"

func TestDashboards(t *testing.T) {
	tier.Long(t)
	tokens := filepath.Join(t.TempDir(), "tokens")
	if err := os.WriteFile(tokens, []byte("viewer read "+viewerToken+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	p := serveBackupOf(t, "078e8c6", "BIND_ADDR=127.0.0.1", "AUTH_TOKEN="+node.Token, "TOKENS_FILE="+tokens)
	load(t, p, "load,host=a.1 value=1", "load,host=ax1 value=2", "load,host=b value=0")
	loadAt(t, p, time.Now().Add(-24*time.Hour), "load,host=retired value=7")
	u := open(t, p.URL)
	u.expected = append(u.expected, "status of 400", "status of 403")
	for _, test := range []struct {
		name string
		run  func(u *user, p *node.Process)
	}{
		{"a release's dashboard opens", releasedDashboard},
		{"variables and time range", variablesAndRange},
		{"editing", editingPanels},
		{"built in", builtInDashboards},
		{"saving from Explore", savingFromExplore},
		{"hosts that go down", hostsGoingDown},
		{"a read-only token", viewingOnly},
	} {
		u.run(test.name, func(_ *testing.T, u *user) { test.run(u, p) })
	}
}

// serveBackupOf starts a node on what a release stored.
func serveBackupOf(t *testing.T, release string, environment ...string) *node.Process {
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	compressed, err := os.Open(filepath.Join("../testdata/versions", release, "backup.tar.zst"))
	must(err)
	defer func() { must(compressed.Close()) }()
	reader, err := zstd.NewReader(compressed)
	must(err)
	defer reader.Close()
	backup, err := io.ReadAll(reader)
	must(err)
	file, data := filepath.Join(t.TempDir(), "backup.tar"), filepath.Join(t.TempDir(), "data")
	must(os.WriteFile(file, backup, 0o600))
	restore := exec.CommandContext(t.Context(), nodetest.Binary(), "backup", "restore", file, "--data-dir", data)
	if out, err := restore.CombinedOutput(); err != nil {
		t.Fatalf("restore: %v\n%s", err, out)
	}
	p, err := node.Start(t.Context(), nodetest.Binary(), data, append(environment, "NODE_ID=node-1")...)
	must(err)
	t.Cleanup(p.Kill)
	return p
}

type savedChart struct {
	Title     string `json:"title"`
	Questions string `json:"questions"`
}

func statOf(title, promql string) savedChart {
	return savedChart{title, "mode=promql&view=stat&promql=" + url.QueryEscape(promql)}
}

// putDashboard stores charts as another user would, and variables, a JSON array, unless that is empty.
func (u *user) putDashboard(p *node.Process, name, variables string, charts ...savedChart) {
	u.t.Helper()
	fields := map[string]any{"charts": charts}
	if variables != "" {
		fields["variables"] = json.RawMessage(variables)
	}
	body, err := json.Marshal(fields)
	u.must(err)
	c := p.NewClient(1)
	defer c.Close()
	response, err := c.Do(u.t.Context(), http.MethodPut, "/dashboards/"+name, string(body))
	if err != nil || response.Status != http.StatusOK {
		u.t.Fatalf("PUT /dashboards/%s: %+v, %v", name, response, err)
	}
}

// awaitPanels waits until all panels have loaded and expression has this value.
func (u *user) awaitPanels(expression, want string) {
	u.t.Helper()
	u.await(fmt.Sprintf("%s && %s === %q", panelsLoaded, expression, want))
}

func releasedDashboard(u *user, _ *node.Process) {
	u.visit("#/dashboards")
	u.click("rooms")
	u.awaitPanels(panelTitles, "Räume|CPU")
	u.visit("#/dashboards?name=rooms&from=2025-11-27T09:50:00Z&to=2025-11-27T10:10:00Z")
	u.await(panelsLoaded + " && document.querySelectorAll('.panel:not(.empty) .chart:not([hidden])').length === 2")
}

func variablesAndRange(u *user, p *node.Process) {
	charts := []savedChart{
		statOf("Sum of $host", `sum(last_over_time(load{host=~"$host"}[$__range]))`),
		{"Form", "metric=load&by=host&filter=" + url.QueryEscape("host=${host}")},
		{"Wrong", "mode=promql&promql=sum("},
	}
	u.putDashboard(p, "v", `[{"name":"host","label":"host","match":"load"}]`, charts[0])
	u.putDashboard(p, "v", "", charts...) // as a program that knows no variables
	u.visit("#/dashboards?name=v")
	u.awaitPanels(panelStats, "3")
	u.see("Sum of All", "parse error")
	choose := func(field, value, want string) {
		u.write("[name="+field+"]", value)
		u.press(kb.Enter)
		u.awaitPanels(panelStats, want)
	}
	choose("var-host", "b", "0")
	choose("var-host", "retired", "No data")
	choose("var-host", "a.1", "1") // not ax1
	u.click("Add a value of host")
	choose("var-host-2", "ax", "3")
	u.awaitPanels("document.querySelectorAll('.names .mark').length + ' ' + "+panelTitles,
		"2 Sum of a.1, ax1|Form|Wrong")
	u.click("All values of host")
	u.click("7d")
	u.awaitPanels(panelStats, "10")
	u.see("4 values")

	box, err := browser.Evaluate[struct{ X, Y float64 }](u.page,
		"document.querySelector('.chart').getBoundingClientRect().toJSON()")
	u.must(err)
	u.must(u.page.Drag(box.X+100, box.Y+50, box.X+200, box.Y+50))
	u.awaitPanels(panelStats, "No data")
	u.await("[...document.querySelectorAll('.panel h2 a')].every((a) => a.hash.includes('from='))")
	u.await("history.back() === undefined")
	u.awaitPanels(panelStats, "10")
	u.click("Sum of All")
	u.click("Open in Explore")
	u.await(`new URLSearchParams(location.hash).get('promql')?.includes('host=~".+"') && ` +
		"location.hash.includes('span=7d')")
}

func editingPanels(u *user, p *node.Process) {
	const rich = "window=5m&axis=log&metric=load&by=host&filter=host%21%3Db&also=mode%3Dsql%26sql%3DSELECT%2B1"
	u.visit("#/dashboards")
	u.click("New dashboard")
	u.write("dialog [name=name]", "e")
	u.press(kb.Enter)
	u.click("Variables")
	u.click("Add a variable")
	u.write("dialog [name=name]", "h")
	u.write("dialog [name=label]", "host")
	u.press(kb.Escape)
	u.see("There are unsaved changes")
	u.putDashboard(p, "e", `[{"name":"theirs","label":"host"}]`, savedChart{"Rich", rich})
	u.press(kb.Enter)
	u.see("Somebody else changed the variables (now: $theirs)")
	u.click("Save")
	u.awaitPanels(panelTitles, "Rich")

	u.click("Edit the panel")
	u.write("dialog [name=title]", "Renamed $h")
	u.press(kb.Enter)
	u.awaitPanels(panelTitles, "Renamed All")
	var stored struct{ Charts []savedChart }
	c := p.NewClient(1)
	defer c.Close()
	u.must(c.Get(u.t.Context(), "/dashboards/e", &stored))
	if got := stored.Charts[0].Questions; got != rich {
		u.t.Errorf("after renaming the chart is %s, want %s", got, rich)
	}

	u.click("Edit the panel")
	u.write("dialog [name=title]", "Mine")
	u.putDashboard(p, "e", "", savedChart{"Theirs", rich})
	u.press(kb.Enter)
	u.see("Somebody else changed")
	u.click("Save")
	u.awaitPanels(panelTitles, "Mine|Theirs")
	u.click("Remove the panel")
	u.awaitPanels(panelTitles, "Theirs")
	u.click("Undo")
	u.awaitPanels(panelTitles, "Mine|Theirs")
	u.click("Add a panel")
	u.click("PromQL")
	u.write("dialog [name=promql]", `count(load{host="$h"})`)
	u.write("dialog [name=title]", "New")
	u.click("Stat")
	u.click("Save")
	u.awaitPanels(panelTitles+" + ' ' + "+panelStats, "Mine|Theirs|New 3")
	u.click("Delete the dashboard")
	u.click("Delete")
	u.await("document.querySelector('.boards')?.innerText.match(/^\\w+$/gm).includes('e') === false")
}

func builtInDashboards(u *user, p *node.Process) {
	u.visit("#/dashboards")
	u.see("They appear when their metrics exist")
	load(u.t, p, "probe_success,instance=a value=1", "probe_success,instance=b value=1")
	u.visit("#/dashboards?reload")
	u.click("Probes")
	u.await(panelsLoaded + " && " + panelStats + ".startsWith('2|0|No data') && !document.querySelector('.problem')")
	u.click("Save a copy")
	u.write("dialog [name=name]", "Probes")
	u.press(kb.Enter)
	u.see("Edit the dashboard")
	u.await("!location.hash.includes('builtin') && document.querySelector('[name=var-instance]') !== null")
	u.visit("#/dashboards")
	u.await("[...document.querySelectorAll('.boards a')].filter((a) => a.textContent === 'Probes').length === 2")
}

// hostsGoingDown has a host that is half busy until it goes down, in a job with a target that is no host.
func hostsGoingDown(u *user, p *node.Process) {
	const host = ",job=mixed,instance=h"
	start := time.Now().Add(-3 * time.Hour).Truncate(time.Hour)
	var lines strings.Builder
	for i := range 40 {
		at := start.Add(time.Duration(i) * 15 * time.Second).UnixNano()
		fmt.Fprintf(&lines, "node_uname_info%s value=1 %d\n", host, at)
		for _, mode := range []string{"idle", "user"} {
			fmt.Fprintf(&lines, "node_cpu_seconds_total%s,mode=%s value=%v %d\n", host, mode, 1e3+7.5*float64(i), at)
		}
	}
	loadLines(u.t, p, lines.String())
	load(u.t, p, "up"+host+" value=0", "up,job=mixed,instance=app value=1")
	u.visit("#/dashboards?name=Hosts")
	u.await(panelsLoaded + " && " + panelStats + ".startsWith('0|1|') && !document.querySelector('.problem')")

	u.visit(fmt.Sprintf("#/dashboards?name=Hosts&from=%d&to=%d", start.Unix(), start.Add(time.Hour).Unix()))
	u.await(panelsLoaded + " && document.querySelector('.name-list') !== null")
	u.click("CPU busy")
	u.await("document.querySelector('.legend tbody tr')?.innerText.match(/50 %/g)?.length === 4") // min to last
}

func viewingOnly(u *user, p *node.Process) {
	u.putDashboard(p, "r", "", statOf("Hosts", "count(load)"))
	u.visit("#/dashboards?name=r")
	u.useToken(viewerToken)
	defer u.await("sessionStorage.clear() === undefined")
	u.awaitPanels(panelStats, "3")
	u.await("!/Edit the dashboard|Add a panel/.test(document.body.innerText)")
}

func savingFromExplore(u *user, _ *node.Process) {
	for _, span := range []string{"6h", "7d"} {
		u.visit("#/explore?metric=load&by=host&span=" + span)
		u.click("Save this chart")
		u.write("[name=dashboard]", "team <i>/1")
		u.write("[name=title]", "Of <b>"+span)
		u.press(kb.Enter)
		u.see("It is on team <i>/1")
		u.click("Save") // adds no second panel
		u.see("It is on team <i>/1")
		u.click("Close")
	}
	u.visit("#/dashboards")
	u.click("team <i>/1")
	u.awaitPanels(panelTitles, "Of <b>6h|Of <b>7d")
	u.see("last 6h", "last 7d", "retired")
	u.click("1h")
	u.await(panelsLoaded + " && !/last 7d|retired/.test(document.body.innerText)")
}
