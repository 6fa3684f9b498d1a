package console

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/prometheus/promql/parser"

	"github.com/raftmetrics/raftmetrics/tests/support/browser"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

// fillPromQL returns what the console makes of each template with these values of $x, or the message of its error.
func (u *user) fillPromQL(templates []string, values [][]string) [][]string {
	u.t.Helper()
	input, err := json.Marshal([]any{templates, values})
	u.must(err)
	filled, err := browser.Evaluate[[][]string](u.page, fmt.Sprintf(`(([templates, all]) => all.map((values) =>
		templates.map((template) => {
			try { return variables.fillPromQL(template, new Map([["x", values]])); } catch (e) { return e.message; }
		})))(%s)`, input))
	u.must(err)
	return filled
}

func substitution(t *testing.T, u *user) {
	t.Helper()
	u.module("query/variables")
	f := func(template, want string, values ...string) {
		u.t.Helper()
		if got := u.fillPromQL([]string{template}, [][]string{append([]string{}, values...)})[0][0]; got != want {
			u.t.Errorf("%s with %q = %s, want %s", template, values, got, want)
		}
	}
	f(`up{a="$x",b!="$x"}`, `up{a=~".+",b!~".+"}`)
	f(`label_replace(up, "a", "$1-${x}$xy", "b", "(.*)") # $x`,
		`label_replace(up, "a", "$1-v$xy", "b", "(.*)") # $x`, "v")
	f(`sum by ($x) (rate(up[$__rate_interval]))`, `sum by (job) (rate(up[$__rate_interval]))`, "job")
	f(`sum by ($x) (up)`, "$x is outside quotes, so it needs a single value that is a name or a number.", "a) (b")
	f(`up{a="$x"}`, `up{a="\x24__range"}`, "$__range")
	filter := func(template, values, want string) {
		u.t.Helper()
		u.await(fmt.Sprintf(`variables.fillFilter(%q, new Map([["x", %s]])) === %q`, template, values, want))
	}
	filter("host=$x", `["a.1"]`, "host=a.1")
	filter("host=$x.b", `[]`, `host=~.+\.b`)
	filter("host=~$x.*", `["a.1", "b"]`, `host=~(?:a\.1|b).*`)
	filter("host=$x", `["~a "]`, `host=~~a\x{20}`)

	// Whatever the values are, Prometheus' parser finds a matcher that selects them and not their neighbours.
	seed := testseed.Get(u.t)
	random := rand.New(rand.NewPCG(seed, 0))
	pieces := strings.Split("a b \\ \" ' ` . * | ( ) [ { } $ $x $& # \n ü 😀 ~ ^ +", " ")
	values := make([][]string, 200)
	for i := range values {
		for range 1 + i%3 {
			var value strings.Builder
			for range 1 + random.IntN(5) {
				value.WriteString(pieces[random.IntN(len(pieces))])
			}
			values[i] = append(values[i], value.String())
		}
	}
	templates := []string{`m{l="$x.\\"}`, `m{l = '${x}.\\'}`, "m{l=`$x.\\`}", `m{l=~"$x\\.\\\\"}`, "m{l=~`$x\\.\\\\`}"}
	for i, filled := range u.fillPromQL(templates, values) {
		for _, selector := range filled {
			matchers, err := parser.NewParser(parser.Options{}).ParseMetricSelector(selector)
			if err != nil || len(matchers) != 2 {
				u.t.Fatalf("%q gives %s: %v, %v", values[i], selector, matchers, err)
			}
			for _, value := range slices.Concat(values[i], values[(i+1)%len(values)]) {
				want := slices.Contains(values[i], value)
				if matchers[0].Matches(value+`.\`) != want || matchers[0].Matches(value+`x\`) {
					u.t.Fatalf("%q gives %s, which is wrong about %q", values[i], selector, value)
				}
			}
		}
	}
}
