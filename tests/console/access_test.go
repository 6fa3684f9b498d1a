package console

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chromedp/chromedp/kb"

	"github.com/raftmetrics/raftmetrics/tests/support/browser"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

// pale finds text with a contrast ratio below 4.5.
const pale = `(() => {
  const pen = new OffscreenCanvas(1, 1).getContext("2d", { willReadFrequently: true });
  const over = (colours) => { // of the last on the first
    pen.clearRect(0, 0, 1, 1);
    for (const colour of colours) { pen.fillStyle = colour; pen.fillRect(0, 0, 1, 1); }
    return [...pen.getImageData(0, 0, 1, 1).data].slice(0, 3);
  };
  const light = (rgb) => rgb.map((c) => c / 255).map((c) => (c <= 0.04045 ? c / 12.92 : ((c + 0.055) / 1.055) ** 2.4)).reduce((sum, c, i) => sum + c * [0.2126, 0.7152, 0.0722][i], 0);
  const behind = (e) => (e === null ? [] : [...behind(e.parentElement), getComputedStyle(e).backgroundColor]);
  const contrast = (e, pseudo) => {
    const ground = behind(e);
    const [a, b] = [light(over(ground)), light(over([...ground, getComputedStyle(e, pseudo).color]))].sort((x, y) => y - x);
    return (a + 0.05) / (b + 0.05);
  };
  const found = [];
  for (const e of document.querySelectorAll("body *")) {
    if (!e.checkVisibility()) continue;
    const text = [...e.childNodes].filter((n) => n.nodeType === 3).map((n) => n.data.trim()).join(" ");
    const checked = e.placeholder && e.value === "" ? [[e.placeholder, "::placeholder"]] : text === "" ? [] : [[text, null]];
    for (const [shown, pseudo] of checked) {
      const ratio = contrast(e, pseudo);
      if (ratio < 4.5) found.push(shown.slice(0, 40) + " " + ratio.toFixed(2));
    }
  }
  return [...new Set(found)].join("; ");
})()`

// checkAccessibility checks each page for controls without an accessible name and for text with low contrast.
func checkAccessibility(t *testing.T, u *user) {
	t.Helper()
	shell(t,
		`curl -sS -H "Authorization: Bearer $TOKEN" -X PUT `+u.node+
			`/dashboards/team -d '{"revision": 0, "charts": [{"title": `+
			`"Load", "questions": "metric=demo_cpu_utilization&by=instance&span=7d"}]}'`)
	shell(t,
		`curl -sS -H "Authorization: Bearer $TOKEN" -X PUT `+u.node+
			`/rules/first --data-binary '{groups: [{name: first, interval: 1s, rules: `+
			`[{alert: High, expr: "vector(95) > 90"}]}]}'`)
	for page, text := range map[string]string{
		"#/explore?metric=demo_cpu_utilization&by=instance&span=7d&filter=service%3Dec2": "lines",
		"#/explore?mode=promql&promql=up":                                                "0 lines",
		"#/dashboards?name=team":                                                         "53ea38",
		"#/dashboards":                                                                   "team",
		"#/metrics":                                                                      "Most series",
		"#/alerts":                                                                       "1 alert firing",
		"#/targets":                                                                      "Nothing is scraped",
		"#/cluster":                                                                      "8 of 8",
		"#/queries":                                                                      "Most total time",
	} {
		u.visit(page)
		u.see(text)
		unnamed, err := u.page.Unnamed()
		u.must(err)
		if len(unnamed) > 0 {
			t.Errorf("%s has controls without a name: %s", page, strings.Join(unnamed, ", "))
		}
		for _, dark := range []bool{false, true} {
			u.must(u.page.Look(1440, 900, dark))
			u.await("document.getAnimations().length === 0") // colours change slowly
			found, err := browser.Evaluate[string](u.page, pale)
			u.must(err)
			if found != "" {
				t.Errorf("%s, dark %t, has text with low contrast: %s", page, dark, found)
			}
		}
	}
}

// focused is the name of the control with the focus.
const focused = "(document.activeElement.ariaLabel ?? document.activeElement.textContent)"

// TestTheFocusStays hides a line, sorts, and changes a dashboard with the keyboard.
func TestTheFocusStays(t *testing.T) {
	tier.Long(t)
	p := serve(t)
	load(t, p, "load,host=a value=1", "load,host=b value=0", "load,host=c value=-5")
	u := open(t, p.URL)
	u.visit("#/explore?metric=load&by=host")
	u.see("3 lines")
	u.await("document.querySelectorAll('.legend tbody button')[1].focus() === undefined")
	u.press(kb.Enter)
	u.await("document.querySelectorAll('.legend [aria-pressed=false]').length === 1 && " + focused + " === 'b'")
	u.click("Options")
	u.await("document.querySelector('[name=axis]').focus() === undefined")
	u.press("log")
	u.await(
		"location.hash.includes('axis=log') && document.activeElement.name === 'axis' && " +
			"document.querySelector('.chart').ariaLabel.includes('logarithmic')",
	)

	shell(t,
		fmt.Sprintf(
			`curl -sS -H "Authorization: Bearer $TOKEN" -X PUT %s/dashboards/team -d '{"revision": 0, "charts": `+
				`[{"title": "One", "questions": "metric=load"}, {"title": "Two", "questions": `+
				`"metric=load"}, {"title": "Three", "questions": "metric=load"}]}'`, p.URL,
		))
	u.visit("#/dashboards?name=team")
	u.see("Three")
	u.click("Edit the dashboard")
	u.await("document.querySelector('[aria-label=\"Move later\"]').focus() === undefined")
	for _, order := range []string{"Two One Three", "Two Three One"} {
		u.press(kb.Enter)
		u.await("[...document.querySelectorAll('.panel h2')].map((h) => h.textContent).join(' ') === '" + order +
			"' && document.activeElement.closest('.panel')?.querySelector('h2').textContent === 'One'")
	}
}
