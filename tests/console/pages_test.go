package console

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/chromedp/chromedp/kb"

	"github.com/raftmetrics/raftmetrics/tests/support/browser"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
)

// TestTheDemo looks around in the data of the demo.
func TestTheDemo(t *testing.T) {
	nodetest.Long(t)
	p := serve(t)
	if err := node.FillWithDemo(t.Context(), nodetest.Binary(), p.URL); err != nil {
		t.Fatal(err)
	}
	u := open(t, p.URL)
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

func TestAnEmptyStoreLeadsToTheFirstChart(t *testing.T) {
	p := serve(t)
	u := open(t, p.URL)
	u.visit("#/metrics")
	u.see("There is none yet")
	u.click("Explore")
	u.see("Write your first sample", "Waiting")
	command, err := browser.Evaluate[string](u.page, "document.querySelector('pre').textContent")
	u.must(err)
	shell(t, command)
	u.see("avg of cpu_usage", "1 line", "75.5")

	u.visit("#/explore?metric=cpu_usage&agg=max&refresh=5s")
	u.see("max of cpu_usage", "75.5")
	shell(t, strings.Replace(command, "75.5", "91.25", 1))
	u.see("91.25")
}

func exploreWithTheKeyboard(t *testing.T, u *user) {
	t.Helper()
	u.see("avg of demo_cpu_utilization")

	u.write("[name=metric]", "net")
	u.await("document.querySelector('#choices-metric li')?.textContent === 'demo_network_in'")
	u.press(kb.ArrowDown + kb.Enter)
	u.see("avg of demo_network_in")

	u.write("[name=metric]", "demo_cpu")
	u.await("document.querySelectorAll('#choices-metric li').length === 1")
	u.press(kb.ArrowDown + kb.Enter)
	u.see("avg of demo_cpu_utilization")
	u.write("[name=by]", "inst")
	u.await("document.querySelector('#choices-by li')?.textContent === 'instance'")
	u.press(kb.ArrowDown + kb.Enter)
	u.see("avg of demo_cpu_utilization by instance", "4 lines", "5f5533", "24ae8d")

	u.write("[name=filter]", "instance=")
	u.await("document.querySelector('#choices-filter li')?.textContent === '24ae8d'")
	u.press(kb.ArrowDown + kb.Enter)
	u.see("1 line ·", "instance=24ae8d ×")
	u.click("Remove instance=24ae8d")
	u.see("4 lines")

	// The arrows read the values of the chart.
	u.await("document.querySelector('.chart').focus() === undefined")
	u.press(kb.ArrowLeft + kb.ArrowLeft)
	u.await("!document.querySelector('.tip').hidden && document.querySelectorAll('.tip div').length === 4")
}

func exploreWithTheMouse(t *testing.T, u *user) {
	t.Helper()
	u.visit("#/explore?metric=demo_cpu_utilization&by=instance&span=7d")
	u.see("4 lines", "each 30m")
	u.must(u.page.Hover(700, 400))
	u.await("!document.querySelector('.tip').hidden && document.querySelectorAll('.tip div').length === 4")
	u.must(u.page.Drag(500, 400, 700, 400))
	u.await("location.hash.includes('from=')")
	u.see("each 5m")

	command, err := browser.Evaluate[string](u.page, "[...document.querySelectorAll('pre')].at(-1).textContent")
	u.must(err)
	if response := shell(t, command); !strings.Contains(response, `"tags":{"instance":"5f5533"}`) {
		t.Errorf("%s returns %.300s", command, response)
	}

	u.click("1d")
	// else its lines are replaced
	u.await("document.querySelector('[name=from]').value === '-1d' && !document.querySelector('.loading')")
	u.see("each 5m")
	u.click("5f5533")
	u.await("document.querySelectorAll('.legend [aria-pressed=false]').length === 1")
	u.click("All values")
	u.await("document.querySelectorAll('.values tbody tr').length > 200")

	u.visit("#/explore?metric=demo_cpu_utilization&span=30d&window=1mo")
	u.see("each 1mo")
	u.visit("#/explore?metric=demo_cpu_utilization&by=instance&span=1d")
	u.see("each 5m", "4 lines")

	u.click("SQL")
	u.see("time_bucket(INTERVAL 300 SECOND, time) AS start, instance", "4 lines")
	u.write("[name=sql]", "SELECT instance, max(value) AS most FROM demo_cpu_utilization GROUP BY instance")
	u.click("Run")
	u.await("document.querySelectorAll('.values tbody tr').length === 4 && document.querySelector('.chart').hidden")

	u.click("PromQL")
	u.see("avg by (instance) (avg_over_time(demo_cpu_utilization[5m]))", "4 lines")
	u.write("[name=promql]", "max(demo_disk")
	u.await("document.querySelector('#choices-promql li')?.textContent === 'demo_disk_write_bytesmetric'")
	u.press(kb.ArrowDown + kb.Enter + ")" + kb.Enter)
	u.see("max(demo_disk_write_bytes)", "1 line")
	u.write("[name=promql]", "max(")
	u.press(kb.Enter)
	u.see("parse error")
	u.expected = []string{"status of 400"}
}

func metricsAndQueries(t *testing.T, u *user) {
	t.Helper()
	u.click("Metrics")
	u.see("4 of 4 metrics · 7 series", "242.1k", "Most series", "instance=8c0756")
	u.write("[type=search]", "NETWORK")
	u.see("1 of 4 metrics")
	u.click("demo_network_in")
	u.see("avg of demo_network_in")
	u.click("Queries")
	u.see("0 running on all nodes", "/aggregate metric=demo_network_in", "Most total time")
}

func TestTokenPrompt(t *testing.T) {
	p := serve(t, "AUTH_TOKEN=another-token-4711")
	u := open(t, p.URL)
	u.see("Which token?")
	u.write("dialog input", "another-token-4711")
	u.press(kb.Enter)
	u.see("Write your first sample", "is healthy")
	u.expected = []string{"status of 401"}
}
