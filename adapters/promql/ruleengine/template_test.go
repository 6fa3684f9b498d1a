package ruleengine_test

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/template"
	"pgregory.net/rapid"

	"github.com/raftmetrics/raftmetrics/adapters/promql/ruleengine"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/tests/support/property"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

func twoSeries(context.Context, string, time.Time) (promql.Vector, error) {
	return promql.Vector{{Metric: labels.FromStrings("job", "b"), F: 1234.5}, {Metric: labels.FromStrings("job", "a")}},
		nil
}

func newEngine(query template.QueryFunc) *ruleengine.Engine {
	return ruleengine.New(ruleengine.Config{Querier: instantQuerier{query: query}})
}

// instantQuerier supports only instant queries.
type instantQuerier struct {
	ruleengine.Querier
	query template.QueryFunc
}

func (q instantQuerier) Vector(ctx context.Context, expression string, at time.Time) (promql.Vector, error) {
	return q.query(ctx, expression, at)
}

// expand returns the annotation of the alert of job b.
func expand(t rapid.TB, text string) string {
	t.Helper()
	r := &rule.Rule{Alert: "A", Annotations: map[string]string{"a": text}}
	found, err := newEngine(twoSeries).Alert(context.Background(), &rule.Group{}, r, time.Unix(0, 0))
	if err != nil {
		t.Fatal(err)
	}
	return found[rule.LabelsKey(map[string]string{"alertname": "A", "job": "b"})].Annotations["a"]
}

func TestTemplatesExpandAsInPrometheus(t *testing.T) {
	leaves := []string{
		"text", `"\`, "{ {{- $value}}", "{{/* c */}}", "{{$labels}}", "{{$labels.none}}", "{{$value | humanize}}",
		`{{printf "%5.2f %q %*d" $value $labels.job 3 7}}`,
		`{{print 1 "a" nil | js | html | urlquery}}`, `{{toTime 1}}`,
		`{{(query "q" | sortByLabel "job" | first).Labels.job}}`, `{{query "q" | first | value}}`, `{{(args 1).arg5}}`,
		`{{reReplaceAll "(.)" "$1$1" "ab"}}`, `{{match "a+" "caat"}}`, `{{match "(" ""}}`,
		`{{$x := 1.5}}{{$x = 'a'}}{{$x}}`,
		`{{and 0 (humanize "x")}}`, `{{(toTime 1).Format "2006"}}`, `{{toDuration 90}}`, `{{template "t" (args 2)}}`,
		`{{template "u"}}`, `{{range 5}}{{if eq . 1}}{{continue}}{{else if gt . 2}}{{break}}{{end}}{{.}}{{end}}`,
	}
	blocks := []string{
		"%s%s", "{{if $value}}%s{{else}}%s{{end}}", `{{with ""}}%s{{else with $y := 2}}%s{{end}}`,
		"{{range $k, $v := $labels -}} {{$k}}={{$v}}%s{{else}}%s{{end}}", "{{range 2}}%s{{end}}%s",
	}
	var draw func(r *rapid.T, depth int) string
	draw = func(r *rapid.T, depth int) string {
		if depth == 0 {
			return rapid.SampledFrom(leaves).Draw(r, "leaf")
		}
		return fmt.Sprintf(rapid.SampledFrom(blocks).Draw(r, "block"), draw(r, depth-1), draw(r, depth-1))
	}
	property.Check(t, func(r *rapid.T) {
		text := `{{define "t"}}<{{.arg0}}>{{end}}{{define "u"}}{{.}}{{end}}` + draw(r,
			rapid.IntRange(0, 3).Draw(r, "depth"))
		const variables = "{{$labels := .Labels}}{{$externalLabels := .ExternalLabels}}" +
			"{{$externalURL := .ExternalURL}}{{$value := .Value}}"
		data := template.AlertTemplateData(map[string]string{"job": "b"}, nil, "", promql.Sample{F: 1234.5})
		want, err := template.NewTemplateExpander(t.Context(), variables+text, "__alert_A", data, 0, twoSeries, nil,
			nil).Expand()
		if err != nil {
			want = "<error expanding template: " + err.Error() + ">"
		}
		got := expand(r, text)
		if err != nil && strings.Contains(text, "query") && strings.HasPrefix(got, "<error") {
			return // The position in the error may differ.
		}
		if got != want {
			r.Fatalf("%s:\ngot  %q\nwant %q", text, got, want)
		}
	})
}

func TestTemplatesAreBounded(t *testing.T) {
	tier.Slow(t)
	const large = `{{$x := printf "%999999s" "x"}}`
	for name, text := range map[string]string{
		"output":      `{{range 100000}}{{printf "%999999s" "x"}}{{end}}`,
		"plain text":  `{{range 1000000}}` + strings.Repeat("x", 1000) + `{{end}}`,
		"no loop":     large + strings.Repeat("{{$x}}", 5000),
		"silent loop": `{{range 1000000000000}}{{end}}`,
		"recursion":   `{{define "t"}}{{template "t"}}{{end}}{{template "t"}}`,
		"tree of calls": `{{define "t"}}{{if .}}{{template "t" slice . 1}}{{template "t" slice . 1}}{{end}}{{end}}` +
			`{{template "t" printf "%60s" ""}}`,
		"doubling":         `{{$x := "x"}}{{range 60}}{{$x = print $x $x}}{{end}}`,
		"escapes":          `{{"\\"` + strings.Repeat("|js", 60) + `}}`,
		"nested arguments": `{{$x := args}}{{range 60}}{{$x = args $x $x}}{{end}}`,
		"many arguments":   large + "{{print" + strings.Repeat(" $x", 10000) + "}}",
		"widths":           `{{printf "` + strings.Repeat("%999999[1]s", 10000) + `" "x"}}`,
		"replacement":      large + `{{reReplaceAll "" $x $x}}`,
		"slow pattern":     large + `{{match "( ?){1000}y" $x}}`,
		"queries":          `{{range 1000000}}{{$x := query "q"}}{{end}}`,
	} {
		if got := expand(t, text); !strings.Contains(got, "exceeds its limits") {
			t.Errorf("%s: %.200q, want an error about the limits", name, got)
		}
	}
}

func TestTemplateOutputOfAllRulesIsBounded(t *testing.T) {
	e := newEngine(func(context.Context, string, time.Time) (found promql.Vector, _ error) {
		for i := range 40 {
			found = append(found, promql.Sample{Metric: labels.FromStrings("i", strconv.Itoa(i))})
		}
		return found, nil
	})
	f := func(r *rule.Rule, want int) {
		t.Helper()
		found, err := e.Alert(t.Context(), &rule.Group{}, r, time.Now())
		failed := 0
		for _, a := range found {
			if strings.HasPrefix(a.Annotations["a"], "<error") {
				failed++
			}
		}
		if err != nil || len(found) != 40 || failed != want {
			t.Errorf("%s: %d of %d alerts lack their text, %v, want %d of 40", r.Alert, failed, len(found), err, want)
		}
	}
	long := map[string]string{"a": `{{printf "%999999s" "x"}}`}
	first := &rule.Rule{Alert: "First", Annotations: long}
	f(first, 0)
	f(first, 0)
	f(&rule.Rule{Alert: "Second", Annotations: long}, 13)
	f(&rule.Rule{Alert: "Short", Annotations: map[string]string{"a": `{{printf "%1000s" "x"}}`}}, 0)
}

func TestInputs(t *testing.T) {
	f := func(expression string, want ...string) {
		t.Helper()
		var got []string
		for _, in := range newEngine(nil).Inputs(&rule.Rule{Expression: expression}) {
			selected := in.Tags.MatchFunc(func(key string) (string, bool) {
				return map[string]string{"job": "a.b"}[key],
					key == "job"
			})
			got = append(got, fmt.Sprintf("%s %v %v spans=%v selects=%v", in.Metric, in.Range, in.Offset, in.SpansGaps,
				selected))
		}
		if fmt.Sprint(got) != fmt.Sprint(want) {
			t.Errorf("%s: %q, want %q", expression, got, want)
		}
	}
	f(`vector(1) or m @ 5 or max_over_time(m[5m:] @ 5)`)
	f(`absent(up{job="a.b",zone=""} == 1)`, "up 0s 0s spans=false selects=true")
	f(`rate(a{job="..b"}[5m]) / count_over_time(b{job!~"a.*"}[1m] offset 1h)`,
		"a 5m0s 0s spans=true selects=false", "b 1m0s 1h0m0s spans=false selects=false")
	f(`max_over_time(rate({__name__=~"a.*"}[1m])[10m:] offset 2m)`, " 11m0s 2m0s spans=false selects=true")
}

func TestTotalsAndFallbacks(t *testing.T) {
	f := func(expression string, isTotal, hasFallback bool) {
		t.Helper()
		if in := newEngine(nil).Inputs(&rule.Rule{Expression: expression})[0]; in.IsTotal != isTotal ||
			in.HasFallback != hasFallback {
			t.Errorf("%s: IsTotal=%v, HasFallback=%v, want %v and %v",
				expression, in.IsTotal, in.HasFallback, isTotal, hasFallback)
		}
	}
	f(`sum(rate(a[5m]))`, false, false)
	f(`sum(sum_over_time(a[5m])) or vector(0)`, true, true)
	f(`count_over_time((a > 1)[5m:])`, true, false)
	f(`aggregate(a[5m], "count")`, true, false)
	f(`absent(a)`, false, true)
	f(`a or b @ 5 or vector(0)`, false, false)
}

func TestInputsThatDetectAbsence(t *testing.T) {
	for expression, want := range map[string]bool{
		`absent(a)`: true, `absent_over_time(a[1m])`: true, `time() - max(a) > 60`: true, `rate(a[1m]) > 1`: false,
	} {
		if got := newEngine(nil).Inputs(&rule.Rule{Expression: expression})[0].DetectsAbsence; got != want {
			t.Errorf("%s: %v, want %v", expression, got, want)
		}
	}
}

func TestMonotonicInputs(t *testing.T) {
	for expression, want := range map[string]bool{
		`a > 1`: true, `a == 0`: true, `sum(rate(a[1m])) * 8 > 1`: true, `count(a == 0) > 2`: true,
		`min without () (min_over_time(a[2m]) or a) < 1`: true, `max_over_time(sum(a)[2m:10s]) >= 1`: true,
		`sum(a) < 1`: false, `avg(a) > 1`: false, `count(a) != 3`: false, `a / b > 1`: false, `absent(a)`: false,
		`a unless b`: false, `(a or vector(0)) < 1`: false, `-sum(a) > 1`: false, `sum(a) * -1 > 1`: false,
		`count(sum(a) < 1) > 0`: false, `time() - a > 60`: false,
		`sum(a) > 5 * 1024`: true, `sum(a) > (5120)`: true, `8 * sum(a) > 2 ^ 10`: true, `5120 < sum(a)`: true,
		`sum(a) / (4 * 256) > 5`: true, `sum(a) - 10 > -5`: true, `-sum(a) < -(2 + 3)`: true, `9 - sum(a) < 4`: true,
		`max(a) > -18`: true, `changes(a[1m]) > 1`: true, `a > 1 and on () hour() > 8`: true,
		`5120 > sum(a)`: false, `sum(a) > -5`: false, `sum(a) + 10 > 5`: false, `1 / sum(a) > 5`: false,
		`9 - sum(a) > 4`: false, `sum(a) / (1 - 2) > 1`: false, `sum(a) > scalar(b)`: false, `sum(a) > bool 1`: false,
	} {
		if got := newEngine(nil).Inputs(&rule.Rule{Expression: expression})[0].Monotonic; got != want {
			t.Errorf("%s: %v, want %v", expression, got, want)
		}
	}
}
