package console

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/tests/support/browser"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

// TestTheDemo looks around in the data of the demo.
func TestTheDemo(t *testing.T) {
	p := serve(t)
	if err := node.FillWithDemo(t.Context(), nodetest.Binary(), p.URL); err != nil {
		t.Fatal(err)
	}
	u := open(t, p.URL)
	u.run("the first page leads to a chart", func(_ *testing.T, u *user) {
		u.click("demo_cpu_utilization")
		u.await("document.title.startsWith('Explore') && document.querySelector('.legend tbody tr') !== null")
	})
	u.run("its dashboard has values, and equal totals", func(_ *testing.T, u *user) {
		u.click("Demo")
		u.await(panelsLoaded + " && document.querySelectorAll('.panel:not(.empty)').length === 11")
		u.wantText("document.querySelectorAll('.panel .problem').length", "0")
		u.wantText("document.querySelector('.as-stat dd').textContent === "+
			"document.querySelector('.figure-list td:last-child').textContent", "true")
	})
	u.run("metrics and queries", metricsAndQueries)
	u.run("explore with the keyboard", exploreWithTheKeyboard)
	u.run("explore with the mouse", exploreWithTheMouse)
	u.run("all can be read and named", checkAccessibility)
}

// shell runs a command that the console shows, as somebody who pastes it.
func shell(t *testing.T, command string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "sh", "-c", command)
	cmd.Env = []string{"TOKEN=" + node.Token, "PATH=/usr/local/bin:/usr/bin:/bin"}
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v", command, err)
	}
	return string(out)
}

// TestPagesDoNotOverflow looks for content that overflows the page at phone, tablet and desktop widths.
func TestPagesDoNotOverflow(t *testing.T) {
	tier.Long(t)
	p := serve(t)
	long := strings.Repeat("x", 200)
	load(
		t,
		p,
		"long_"+long+",pod="+long+" value=1",
		"tiny value=2e-5",
		"nano value=3e-9",
		"huge value=8.4e18",
		"single value=42",
		"started_seconds value=1700000000",
		"kube,namespace=monitoring-production,pod=prometheus-kube-prometheus-stack-prometheus-0,node=ip-10-120-33-201.eu-central-1.compute.internal value=1",
	)
	shell(t,
		`curl -sS -H "Authorization: Bearer $TOKEN" -X PUT `+p.URL+
			`/rules/first --data-binary '{groups: [{name: first, interval: 1s, rules: [{alert: High`+long+
			`, expr: "single > 1"}, {record: "`+long+
			`", expr: "label_replace({__name__=~\"tiny|nano\"}, \"__name__\", \"x\", \"\", \"\")"}]}]}'`)
	u := open(t, p.URL)
	for _, width := range []int64{390, 1024, 1440} {
		u.must(u.page.Look(width, 900, false))
		for page, text := range map[string]string{
			"#/metrics": "42", "#/explore?by=pod&metric=long_" + long: "1 line",
			"#/explore?by=node,pod&metric=kube": "1 line",
			"#/alerts":                          "1 alert firing", "#/cluster": "Rules fail",
			"#/explore?mode=promql&promql=single/0": "not finite",
			"#/explore?metric=tiny":                 "20µ", "#/explore?metric=nano": "3n",
			"#/explore?metric=huge":            "8.4e18",
			"#/explore?metric=a" + long:        "There is no metric",
			"#/explore?metric=started_seconds": "Nov 14, 2023",
		} {
			u.visit(page)
			u.see(text)
			wide, err := browser.Evaluate[int64](u.page, "document.documentElement.scrollWidth")
			u.must(err)
			if wide > width {
				t.Errorf("%.40s is %d wide on a screen of %d", page, wide, width)
			}
		}
		u.visit("#/explore?metric=single&also=metric%3Dhuge%26unit%3Dbytes")
		u.see("avg of single", "avg of huge")
		// else it has a letter a line
		u.await("[...document.querySelectorAll('.legend tbody th')].every((name) => name.clientHeight < 60)")
	}
	u.visit("#/explore?mode=promql&promql=sum(huuge)")
	u.see("There is no metric huuge. The nearest is huge.")
	u.visit("#/explore?metric=nosuch")
	u.see("There is no metric nosuch")
	u.await("document.querySelectorAll('.legend tbody tr').length === 0")
	u.expected = []string{"status of 404"}
}
