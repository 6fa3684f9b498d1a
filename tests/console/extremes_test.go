package console

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/browser"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

// load writes samples of now as line protocol, each line without its time.
func load(t *testing.T, p *node.Process, lines ...string) {
	t.Helper()
	loadAt(t, p, time.Now(), lines...)
}

func loadAt(t *testing.T, p *node.Process, at time.Time, lines ...string) {
	t.Helper()
	var body strings.Builder
	for _, line := range lines {
		fmt.Fprintln(&body, line, at.UnixNano())
	}
	loadLines(t, p, body.String())
}

// loadLines writes line protocol with times in nanoseconds.
func loadLines(t *testing.T, p *node.Process, body string) {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, p.URL+"/write", strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Authorization", "Bearer "+node.Token)
	response, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	_ = response.Body.Close()
	if response.StatusCode != http.StatusNoContent {
		t.Fatalf("POST /write: %s", response.Status)
	}
}

// marks are the lines of the legend, each with the looks of its line.
const marks = `[...document.querySelectorAll('.legend tbody tr')].map((r) => r.querySelector('th').innerText + ' ' + ` +
	`r.querySelector('.mark').style.background).sort().join('; ')`

// TestALineKeepsItsColour queries the same series over other time ranges, where their order differs, and in other
// languages.
func TestALineKeepsItsColour(t *testing.T) {
	tier.Long(t)
	p := serve(t)
	for minutes, order := range [][]int{{3, 2, 1}, {1, 2, 9}} {
		for host, value := range order {
			loadAt(t, p, time.Now().Add(-time.Duration(minutes)*2*time.Hour),
				fmt.Sprintf("load,host=web-%d value=%d", host, value))
		}
	}
	u := open(t, p.URL)
	u.visit("#/explore?metric=load&by=host&span=1h")
	u.see("3 lines")
	before, err := browser.Evaluate[string](u.page, marks)
	u.must(err)
	if strings.Count(before, "web-") != 3 || strings.Count(before, "var(--line-") != 3 {
		t.Fatalf("the legend has %s", before)
	}
	for _, link := range []string{"6h", "PromQL", "SQL", "Form", "1h"} {
		u.click(link)
		u.await(
			fmt.Sprintf(
				"document.querySelector('.tabs [aria-current=true]') && !document.querySelector('.loading') "+
					"&& %s === %q", marks, before,
			),
		)
	}
	u.visit("#/explore?metric=load&by=host&span=1h&filter=host%21%3Dweb-0")
	u.see("2 lines")
	after, err := browser.Evaluate[string](u.page, marks)
	u.must(err)
	if !strings.HasSuffix(before, after) {
		t.Errorf("without web-0 the legend has %s, before it had %s", after, before)
	}
}

// axes compares the labels of axes, linear and logarithmic.
func axes(t *testing.T, u *user) {
	t.Helper()
	u.module("chart/scale")
	u.module("base/unit")
	f := func(call, ticks string) {
		t.Helper()
		got, err := browser.Evaluate[string](u.page, "scale."+call+".ticks.join(' ')")
		u.must(err)
		if got != ticks {
			t.Errorf("%s has %s, want %s", call, got, ticks)
		}
	}
	f("valueAxis(3, 60, 5)", "0 20 40 60")
	f("valueAxis(7, 7, 5)", "0 2 4 6 8")
	f("valueAxis(-7, -7, 5)", "-8 -6 -4 -2 0")
	f("valueAxis(-3, 7, 5)", "-4 -2 0 2 4 6 8")
	for _, up := range []string{"0, 0", "0, 1", "1, 1", "Infinity, -Infinity"} {
		f("valueAxis("+up+", 2)", "0 0.5 1")
	}
	f("valueAxis(99.97, 100, 5)", "95 96 97 98 99 100")
	f("valueAxis(100, 100, 4, {whole: 100})", "0 50 100")
	f("valueAxis(99.97, 100, 5, {whole: 100})", "0 20 40 60 80 100")
	f("valueAxis(0.55, 0.6, 2, {whole: 1})", "0 0.5 1")
	f("valueAxis(2, 2.5, 3, {whole: 100})", "0 1 2 3")
	f("valueAxis(150, 250, 3, {whole: 100})", "0 100 200 300")
	f("valueAxis(99.97, 100, 2, {whole: 100, min: 99.9})", "99.9 99.95 100")
	f("valueAxis(3, 60, 5, {min: 5, max: 45})", "10 20 30 40")
	f("valueAxis(3, 60, 2, {min: 100})", "100 150 200")
	f("valueAxis(3, 60, 2, {max: -10})", "-20 -15 -10")
	f("valueAxis(1.8e9, 1.8e9, 2, {dates: true, steps: unit.stepsOf('timestamp')})",
		"1799996400 1800000000 1800003600")
	f("logAxis(3, 60, 9, {min: 1, max: 20})", "1 2 5 10 20")
	f("logAxis(100, 100, 5)", "95 96 97 98 99 100")
	f("logAxis(1e-9, 2e15, 9, {others: true})",
		"0 1e-9 0.000001 0.001 1 1000 1000000 1000000000 1000000000000 1000000000000000")
	f("logAxis(3, 60, 9)", "2 5 10 20 50 100")
	f("logAxis(3, 60, 3)", "10 100")
	f("logAxis(40, 43, 5)", "40 41 42 43")
	f("logAxis(0.001, 4000, 9, {steps: unit.stepsOf('seconds')})", "0.001 0.01 0.1 1 10 60 600 3600")
	f("logAxis(1000, 3000, 9, {steps: unit.stepsOf('bytes')})", "512 1024 2048 4096")
	at, err := browser.Evaluate[string](u.page,
		"[-5, 0, 1, 10, 100].map(scale.logAxis(1, 100, 5, {others: true}).place).map((at) => at.toFixed(2)).join(' ')")
	u.must(err)
	if at != "0.00 0.00 0.10 0.55 1.00" {
		t.Errorf("-5, 0, 1, 10 and 100 are at %s", at)
	}
}
