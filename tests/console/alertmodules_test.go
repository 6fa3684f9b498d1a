package console

import (
	"fmt"
	"testing"

	"github.com/raftmetrics/raftmetrics/tests/support/browser"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

// seededRandom defines random(n), which returns a whole number below n.
func seededRandom(t *testing.T) string {
	t.Helper()
	seed := testseed.Get(t)
	return fmt.Sprintf("let seed = %d; const random = (n) => (seed = seed * 48271 %% 2147483647) %% n;", seed)
}

// wantNoFinding fails the test if the body of a function returns anything but "".
func (u *user) wantNoFinding(body string) {
	u.t.Helper()
	finding, err := browser.Evaluate[string](u.page, "(() => {"+body+"; return ''; })()")
	u.must(err)
	if finding != "" {
		u.t.Error(finding)
	}
}

func matchersRoundTrip(t *testing.T, u *user) {
	t.Helper()
	u.module("alerts/matchers")
	u.wantNoFinding(seededRandom(t) + `
		const text = () => Array.from({ length: random(6) }, () => 'ab ,{}"=!~\\\n.é'[random(14)]).join("");
		for (let i = 0; i < 2000; i++) {
			const list = Array.from({ length: random(4) },
				() => matchers.matcher("a" + text(), matchers.operators[random(4)], text()));
			const written = matchers.writeMatchers(list);
			const read = matchers.parseFilter(i % 2 === 0 ? written : "{" + written + "}");
			if (JSON.stringify(read) !== JSON.stringify({ matchers: list, words: [] })) return "misread: " + written;
		}
		const f = (filter) => {
			try {
				return matchers.compile(matchers.parseFilter(filter).matchers)({ a: "web-1" });
			} catch {
				return null;
			}
		};
		for (const [filter, want] of Object.entries({
			'a=~"web"': false, 'a=~"web|x"': false, 'a=~"(?i)WEB-\\d"': true, 'a!~web.*': false, 'constructor=""': true,
			'a=~"x)|(.*"': null, 'a=~"[[:alpha:]]+-1"': null,
		})) {
			if (f(filter) !== want) return filter + " gives " + f(filter);
		}`)
}

func patchKeepsTheFocus(t *testing.T, u *user) {
	t.Helper()
	u.module("widgets/inplace")
	u.module("widgets/dom")
	u.wantNoFinding(seededRandom(t) + `
		const root = document.body.appendChild(dom.el("div"));
		for (let i = 0; i < 500; i++) {
			const keys = [..."abcdefgh"].filter(() => random(4) > 0).sort(() => random(3) - 1);
			const rows = () => keys.map((k) => dom.el("button", { "data-key": k, title: i % 2 > 0 && "x" }, k + i));
			const focused = root.children[random(root.children.length + 1)];
			focused?.focus();
			inplace.patch(root, rows());
			if (!root.isEqualNode(dom.el("div", {}, rows()))) return "wrong content in round " + i;
			if (keys.includes(focused?.dataset.key) && document.activeElement !== focused) return "no focus in " + i;
		}
		root.remove()`)
}
