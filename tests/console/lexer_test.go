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

// fragments are what random expressions are made of: the tokens of PromQL, and what breaks them.
var fragments = strings.Split(`sum|by|without|rate|up|a:b|offset|or|on|(|)|{|}|[|]|,|:|=|=~|!=|>=|+|/|@|5m|1h30m|1.5|`+
	`1e-3|0x1f|Inf|"|'|"a#b"|\|#|$|$__range|é|😀|`+"`| |\t|\n|\u202e", "|")

// randomExpression returns valid PromQL that is spread over lines with comments, and the metrics that it selects.
func randomExpression(r *rand.Rand, depth int) (text string, metrics []string) {
	pick := func(choices ...string) string { return choices[r.IntN(len(choices))] }
	gap := func() string { return pick(" ", "\n\t", " # it's \"not(code {\n") }
	if depth == 0 {
		name := pick("up", "job:load:avg5m", "e1", "rate", "summary")
		selector := name + pick("", `{by="#}"}`, "{"+gap()+`on=~'\'',or!=`+"`\\`}")
		return fmt.Sprintf(pick("%s", "%s offset 1h30m", "rate(%s[5m])", "max_over_time(%s[1h:1m])"), selector),
			[]string{name}
	}
	text, metrics = randomExpression(r, depth-1)
	if r.IntN(2) == 0 {
		return pick("sum", "max by (le, sum)", "avg"+gap()+"without(a)") + gap() + "(" + text + gap() + ")", metrics
	}
	right, more := randomExpression(r, r.IntN(depth))
	operator := pick("+", "or", "> bool", "* 1e-3 *", "/ on (job) group_left (zone)")
	return "(" + text + gap() + operator + gap() + right + ")", append(metrics, more...)
}

// lexed is what the console's lexer makes of a text.
type lexed struct {
	Tokens  []string
	Metrics []string
	OneLine string
}

func lex(u *user, texts []string) (results []lexed) {
	u.t.Helper()
	list, err := json.Marshal(texts)
	u.must(err)
	response, err := browser.Evaluate[string](u.page, "JSON.stringify("+string(list)+`.map((text) => ({
		tokens: lexer.tokenize(text).map((token) => token.text.toWellFormed()),
		metrics: lexer.metricNames(text), oneLine: lexer.oneLine(text) })))`)
	u.must(err)
	u.must(json.Unmarshal([]byte(response), &results))
	return results
}

// lexerProperties checks that tokens add up to any text, and that valid PromQL is read as Prometheus reads it.
func lexerProperties(t *testing.T, u *user) {
	t.Helper()
	seed := testseed.Get(t)
	r := rand.New(rand.NewPCG(seed, 0))
	u.module("promql/lexer")
	const count = 300
	noise, valid, metrics := make([]string, count), make([]string, count), make([][]string, count)
	for i := range count {
		for range r.IntN(30) {
			noise[i] += fragments[r.IntN(len(fragments))]
		}
		valid[i], metrics[i] = randomExpression(r, r.IntN(4))
	}
	for i, got := range lex(u, noise) {
		if strings.Join(got.Tokens, "") != noise[i] || slices.Contains(got.Tokens, "") {
			t.Errorf("%q has the tokens %q", noise[i], got.Tokens)
		}
	}
	canonical := func(text string) string {
		expr, err := parser.NewParser(parser.Options{}).ParseExpr(text)
		if err != nil {
			t.Fatalf("%q: %v", text, err)
		}
		return expr.String()
	}
	for i, got := range lex(u, valid) {
		slices.Sort(got.Metrics)
		slices.Sort(metrics[i])
		if want := slices.Compact(metrics[i]); !slices.Equal(got.Metrics, want) {
			t.Errorf("%q has the metrics %q, want %q", valid[i], got.Metrics, want)
		}
		if strings.Contains(got.OneLine, "\n") || canonical(got.OneLine) != canonical(valid[i]) {
			t.Errorf("%q on one line is %q", valid[i], got.OneLine)
		}
	}
}
