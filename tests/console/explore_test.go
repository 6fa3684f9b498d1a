package console

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp/kb"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/raftmetrics/raftmetrics/tests/support/browser"
)

func exploreWithTheKeyboard(t *testing.T, u *user) {
	t.Helper()
	u.visit("#/explore")
	u.await("document.querySelector('.result h1')?.textContent === 'demo_cpu_utilization'")

	u.write("[name=metric]", "net")
	u.await("document.querySelector('#choices-metric li')?.textContent === 'demo_network_in'")
	u.press(kb.ArrowDown + kb.Enter)
	u.await("document.querySelector('.result h1')?.textContent === 'demo_network_in'")

	u.write("[name=metric]", "demo_cpu")
	u.await("document.querySelectorAll('#choices-metric li').length === 1")
	u.press(kb.ArrowDown + kb.Enter)
	u.await("document.querySelector('.result h1')?.textContent === 'demo_cpu_utilization'")
	u.write("[name=by]", "inst")
	u.await("document.querySelector('#choices-by li')?.textContent === 'instance'")
	u.press(kb.ArrowDown + kb.Enter)
	u.see("average across series of demo_cpu_utilization by instance", "4 lines", "5f5533", "24ae8d")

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

	u.click("The same from a shell")
	u.click("SQL")
	u.see("time_bucket(INTERVAL 300 SECOND, time) AS start, instance", "4 lines")
	u.write("[name=sql]", "SELECT instance, max(value) AS most FROM demo_cpu_utilization GROUP BY instance")
	u.click("Run")
	u.await("document.querySelectorAll('.values tbody tr').length === 4 && document.querySelector('.chart').hidden")

	u.click("PromQL")
	u.see("sum by (instance) (sum_over_time(demo_cpu_utilization[$__window])) /", "4 lines")
	u.write("[name=promql]", "max(demo_disk")
	u.await("document.querySelector('#choices-promql li')?.textContent === 'demo_disk_write_bytesmetric'")
	u.press(kb.ArrowDown + kb.Enter + ")" + kb.Enter)
	u.see("max(demo_disk_write_bytes)", "1 line")
	u.write("[name=promql]", "max(")
	u.press(kb.Enter)
	u.see("parse error")
	u.expected = []string{"status of 400"}
}

func helpForFunctions(t *testing.T, u *user) {
	t.Helper()
	u.module("promql/promql")
	list, err := browser.Evaluate[string](u.page, "JSON.stringify(Object.keys(promql.functions))")
	u.must(err)
	var got []string
	u.must(json.Unmarshal([]byte(list), &got))
	want := []string{"aggregate"}
	for name, f := range parser.Functions {
		if !f.Experimental {
			want = append(want, name)
		}
	}
	for item, name := range parser.ItemTypeStr {
		if item.IsAggregator() && !item.IsExperimentalAggregator() {
			want = append(want, name)
		}
	}
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		t.Errorf("help for %q, want %q", got, want)
	}
}
