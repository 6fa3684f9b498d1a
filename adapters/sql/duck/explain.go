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
	"github.com/raftmetrics/raftmetrics/domain/metric"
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
func (r *run) explain(keywords string) error {
	plan, _, err := r.db.query(keywords + r.sql)
	if err != nil {
		return r.withClientPosition(err, keywords)
	}
	steps := r.steps
	for _, name := range slices.Sorted(maps.Keys(r.tables)) {
		t := r.tables[name]
		if !t.scanned {
			continue
		}
		samples := "the samples"
		if keywords == explainAnalyze {
			samples = fmt.Sprint(t.read.Load(), " samples")
		}
		obstacle := cmp.Or(t.obstacle, "no SELECT aggregates only this metric")
		text := fmt.Sprintf("The nodes stream %s of %s, because %s", samples, t.selected.describe(t.metric), obstacle)
		steps = append(steps, step{"scan", text})
	}
	key := "physical_plan"
	if keywords == explainAnalyze {
		key = "analyzed_plan"
	}
	return r.returnSteps(append(steps, step{key, plan}))
}

// returnSteps replaces the statement by one that returns steps.
func (r *run) returnSteps(steps []step) error {
	var rows [][]string
	for _, s := range steps {
		rows = append(rows, []string{s.key, s.value})
	}
	function, err := r.register("steps", stringTable([]string{"explain_key", "explain_value"}, rows))
	r.sql, r.positions = "FROM "+function+"()", map[string]string{}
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

func (s selection) describe(name string) string {
	if len(s.periods) == 0 {
		return name + " in an empty range"
	}
	parts := []string{name}
	for _, tag := range s.tags {
		if tag.Pattern != "" {
			parts = append(parts, fmt.Sprintf("with %s matching %q", tag.Key, tag.Pattern))
		} else {
			parts = append(parts, fmt.Sprintf("with %s in %q", tag.Key, tag.Values))
		}
	}
	for i, p := range s.periods {
		if i > 0 {
			parts = append(parts, "and")
		}
		if p.From > metric.AllTime.From {
			parts = append(parts, "from "+p.First().String())
		}
		if p.To < metric.AllTime.To {
			parts = append(parts, "to "+p.Last().String())
		}
	}
	return strings.Join(parts, " ")
}
