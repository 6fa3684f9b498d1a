package console

import (
	"testing"

	"github.com/raftmetrics/raftmetrics/tests/support/browser"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

// watchButtons notes in window.moved the visible tabs and buttons that a change of the page has moved.
const watchButtons = `(() => {
	const places = new WeakMap();
	window.moved = new Set();
	const look = () => {
		const root = document.querySelector("dialog[open]") ?? document;
		for (const control of root.querySelectorAll("button, summary, #pages a, .tabs a, .result-actions a")) {
			if (!control.checkVisibility({ visibilityProperty: true })) continue;
			const { x, y } = control.getBoundingClientRect();
			const place = root === document ? [x + scrollX, y + scrollY] : [x, y + root.scrollTop];
			if (places.get(control)?.some((was, i) => Math.abs(was - place[i]) > 2)) moved.add(control.textContent);
			places.set(control, place);
		}
	};
	new MutationObserver(look).observe(document, { subtree: true, childList: true, attributes: true });
	look();
	return true;
})()`

func TestResponsesMoveNoButtons(t *testing.T) {
	tier.Long(t)
	p := serve(t)
	load(t, p, "load,host=a value=1", "load,host=b value=2", "load,host=c value=3")
	u := open(t, p.URL)
	// f opens a page, and then clicks a button before it waits for each further text.
	f := func(width int64, page string, textsAndButtons ...string) {
		t.Helper()
		u.visit("#/queries")
		u.await("document.title.startsWith('Queries')")
		u.visit(page)
		for i, text := range textsAndButtons {
			if i%2 == 0 {
				u.see(text)
			} else {
				u.click(text)
			}
		}
		moved, err := browser.Evaluate[[]string](u.page,
			"(document.querySelector('dialog')?.close(), [...moved].filter((label) => moved.delete(label)))")
		if err != nil || len(moved) > 0 {
			t.Errorf("%s at %d px moves %q (%v)", page, width, moved, err)
		}
	}
	for _, width := range []int64{1440, 390} {
		u.must(u.page.Look(width, 900, false))
		u.visit("") // a new document, whose overview may still be loading
		u.visit("#/queries")
		u.await("document.title.startsWith('Queries') && " + watchButtons)
		f(width, "#/explore?metric=load&by=host", "3 lines")
		f(width, "#/explore?metric=load&by=host&view=table", "3 values")
		f(width, "#/explore?metric=load&from=-3h&to=-2h", "show the whole range")
		f(width, "#/metrics?metric=load", "host has 3 values", "Delete the metric…", "3 series with 3 samples")
		f(width, "#/cluster", "Reachable nodes", "How long samples are kept", "/cluster/retention",
			"Change it", "All shards keep samples that long now.")
	}
}

// The editor follows a threshold after a pause, in which the pointer may already be on Save.
func TestThresholdMovesNoButtons(t *testing.T) {
	tier.Long(t)
	u := open(t, serve(t).URL)
	u.visit("#/alerts?view=rules")
	u.click("New rule")
	u.write("[name=expr]", "load")
	u.see("Without a threshold")
	const top = "String(Math.round(document.querySelector('.rule-form [type=submit]').offsetTop))"
	before, err := browser.Evaluate[string](u.page, top)
	u.must(err)
	u.write("[name=threshold]", "5")
	u.see("The rule compares with 5.")
	u.wantText(top, before)
}
