package duck

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/raftmetrics/raftmetrics/adapters/sql/wire"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

// whitespace matches white space or a comment.
const whitespace = `(?:\s|--[^\n]*\n|/\*(?:[^*]|\*+[^*/])*\*+/)`

// explainPrefix matches the beginning of EXPLAIN, which DuckDB cannot return as a syntax tree.
var explainPrefix = regexp.MustCompile(`(?i)^` + whitespace + `*EXPLAIN\b(` + whitespace + `+ANALY[SZ]E\b)?`)

// cutExplain replaces the EXPLAIN prefix of a statement by spaces, which preserves positions, and returns the removed
// keywords.
func cutExplain(text string) (rest, keywords string) {
	found := explainPrefix.FindStringSubmatch(text)
	if found == nil {
		return text, ""
	}
	rest = strings.Repeat(" ", utf8.RuneCountInString(found[0])) + text[len(found[0]):]
	if found[1] != "" {
		return rest, explainAnalyze
	}
	return rest, "EXPLAIN "
}

const explainAnalyze = "EXPLAIN ANALYZE "

// step is a row of the result of EXPLAIN.
type step struct{ key, value string }

// explain replaces the statement by one that returns its plan.
func (ts *tableSet) explain() error {
	if ts.start.Format == statement.Schema {
		return ts.returnSteps(nil)
	}
	keywords := ts.explainKeywords
	plan, _, err := ts.db.query(keywords + ts.stmt.SQL())
	if err != nil {
		return ts.stmt.ClientError(err, keywords)
	}
	steps := ts.steps
	for _, name := range slices.Sorted(maps.Keys(ts.views)) {
		t := ts.views[name]
		if !t.scanned {
			continue
		}
		samples := "the samples"
		if keywords == explainAnalyze {
			samples = fmt.Sprint(t.read.Load(), " samples")
		}
		obstacle := cmp.Or(t.obstacle, "no SELECT aggregates only this metric")
		text := fmt.Sprintf(
			"The nodes stream %s of %s, because %s",
			samples,
			t.samples.Selected.Describe(t.samples.Metric),
			obstacle,
		)
		steps = append(steps, step{"scan", text})
	}
	key := "physical_plan"
	if keywords == explainAnalyze {
		key = "analyzed_plan"
	}
	return ts.returnSteps(append(steps, step{key, plan}))
}

// returnSteps replaces the statement by one that returns steps.
func (ts *tableSet) returnSteps(steps []step) error {
	var rows [][]string
	for _, s := range steps {
		rows = append(rows, []string{s.key, s.value})
	}
	function, err := ts.register("steps", stringTable([]string{"explain_key", "explain_value"}, rows))
	ts.stmt.Supersede("FROM " + function + "()")
	return err
}

func partialsStep(a *wire.Aggregate, samples string, rows int64) step {
	measures := []string{"min"}
	for _, m := range a.Measures {
		if m != wire.SumError {
			measures = append(measures, string(m))
		}
	}
	text := "The nodes computed " + strings.Join(measures, ", ") + " of " + samples
	if a.Comparison != 0 {
		text += fmt.Sprintf(" where value %v %v", a.Comparison, a.Constant)
	}
	if len(a.GroupBy) > 0 {
		text += " by (" + strings.Join(a.GroupBy, ", ") + ")"
	}
	if a.DaysIn != "" {
		text += " in the days of " + a.DaysIn
	} else if a.Window > 0 {
		text += fmt.Sprint(" in windows of ", time.Duration(a.Window)*time.Microsecond)
	}
	return step{"pushdown", fmt.Sprintf("%s: %d rows", text, rows)}
}

func promQLStep(q statement.PromQL, rows int64) step {
	when := fmt.Sprint("at ", q.From)
	if q.Step > 0 {
		when = fmt.Sprintf("from %v to %v every %v", q.From, q.To, q.Step)
	}
	return step{"promql", fmt.Sprintf("PromQL evaluated %s %s: %d rows", q.Text, when, rows)}
}

func aggregateStep(query string, rows int64) step {
	return step{aggregateFunction, fmt.Sprintf("The nodes computed /aggregate?%s: %d rows", query, rows)}
}
