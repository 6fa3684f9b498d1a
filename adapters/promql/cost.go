package promql

import (
	"cmp"
	"math"
	"strings"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/util/strutil"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

const (
	// StatesMax bounds the states of all patterns in a query together. The parser compiles them.
	StatesMax = 100_000
	// stateBytes is the memory of a compiled state.
	stateBytes = 200
	// stepBytes is the memory of a step that needs no samples, with what the engine notes about it.
	stepBytes = 64
	// pointBytes is the memory of a point of a computed series, and histogramBytes about that of its histogram.
	pointBytes, histogramBytes = 16, 1024
	// pointsMade is how many points the engine makes room for in a series that begins, at most.
	pointsMade = 5000
)

// ErrTooManyStates is the error of a query beyond StatesMax.
var ErrTooManyStates = fault.Newf(fault.Invalid, "query_patterns",
	"the patterns of the query have more than %d states; repeat less in them, or split the query", StatesMax).WithDetail("limit", StatesMax)

// cost is the memory that an evaluation takes beyond the samples that it reads.
// Prometheus' engine asks nobody for it, so it is estimated from the query's text. Numbers are floats, which do not overflow.
type cost struct {
	fixed float64 // bytes, whatever the selectors select
	// perPoint is the bytes of each point of a selected series. An operator holds its input and its output, so a range
	// query, which can be split if that is too much, counts both.
	perPoint float64
	// For each selected series functions make labels as long as its key, keys times, and labelBytes more.
	keys, labelBytes float64
	// valueSeries is set if count_values makes a series of each value, storedValues if these are the stored ones.
	valueSeries, storedValues bool
}

// grid is the steps of an expression.
type grid struct{ seconds, step float64 }

func (g grid) steps() float64 {
	if g.step == 0 {
		return 1
	}
	return math.Floor(g.seconds/g.step) + 1
}

// made returns the bytes of a series for each step.
func (g grid) made() float64 { return g.steps() * min(g.steps(), pointsMade) * pointBytes }

// size is the longest labels of an expression's series: keys times the key of a selected one, and bytes more.
type size struct{ keys, bytes float64 }

// costOf returns the cost of a parsed query, or an error if a pattern in it costs too much for each series.
func costOf(s *parser.EvalStmt) (c cost, err error) {
	c.perPoint = pointBytes
	if s.End.After(s.Start) {
		c.perPoint *= 2
	}
	_, _, err = c.add(s.Expr, grid{seconds: s.End.Sub(s.Start).Seconds(), step: s.Interval.Seconds()})
	return c, err
}

// add adds the cost of n. It returns the size of its series, and how many do not come from selectors.
func (c *cost) add(n parser.Node, g grid) (longest size, constant float64, err error) {
	if _, text := n.(*parser.StringLiteral); text {
		return longest, 0, nil
	}
	c.fixed += g.steps() * stepBytes
	if sub, ok := n.(*parser.SubqueryExpr); ok {
		g = grid{seconds: g.seconds + sub.Range.Seconds(), step: sub.Step.Seconds()}
		if sub.Step == 0 {
			g.step = subqueryStep.Seconds()
		}
		c.fixed += g.steps() * stepBytes
	}
	for child := range parser.ChildrenIter(n) {
		size, more, err := c.add(child, g)
		if err != nil {
			return longest, 0, err
		}
		longest.keys, longest.bytes, constant = longest.keys+size.keys, longest.bytes+size.bytes, constant+more
	}
	switch n := n.(type) {
	case *parser.VectorSelector:
		return size{keys: 1}, 0, nil
	case *parser.NumberLiteral:
		return longest, 1, nil
	case *parser.AggregateExpr:
		if n.Op == parser.COUNT_VALUES {
			_, stored := unwrap(n.Expr).(*parser.VectorSelector)
			c.storedValues, c.valueSeries = stored && (c.storedValues || !c.valueSeries), true
			c.fixed += constant * g.made()
		}
	case *parser.Call:
		constant++
		if made, ok := madeLabel(n, longest); ok {
			longest.keys, longest.bytes = longest.keys+made.keys, longest.bytes+made.bytes
			c.keys, c.labelBytes, c.fixed = c.keys+longest.keys, c.labelBytes+longest.bytes, c.fixed+longest.bytes*constant
		}
		if n.Func.Name == "label_replace" {
			err = checkReplacing(n)
		}
	}
	return longest, constant, err
}

func unwrap(e parser.Expr) parser.Expr {
	for {
		switch inner := e.(type) {
		case *parser.ParenExpr:
			e = inner.Expr
		case *parser.StepInvariantExpr:
			e = inner.Expr
		default:
			return e
		}
	}
}

// madeLabel returns the size of the label that a call makes, if it makes one, for series with labels as long as from.
func madeLabel(call *parser.Call, from size) (made size, ok bool) {
	var parts float64 // of which each may be the longest label
	switch call.Func.Name {
	case "label_join": // (series, name, separator, label…)
		parts = float64(len(call.Args) - 3)
		made.bytes = parts * float64(len(textOf(call.Args[2])))
	case "label_replace": // (series, name, replacement, label, pattern)
		replacement := textOf(call.Args[2])
		parts, made.bytes = float64(strings.Count(replacement, "$")), float64(len(replacement))
	default:
		return made, false
	}
	return size{keys: from.keys * parts, bytes: made.bytes + from.bytes*parts}, true
}

func textOf(e parser.Expr) string {
	if text, ok := unwrap(e).(*parser.StringLiteral); ok {
		return text.Val
	}
	return ""
}

// checkReplacing refuses a label_replace whose pattern takes long for each series, for it ends at no deadline.
func checkReplacing(call *parser.Call) error {
	return metric.CheckPattern("the pattern of label_replace", textOf(call.Args[4]))
}

// ofSeries returns the bytes that the engine takes for a selected series of which it makes so many points. columns may
// be nil if the samples are not known yet.
func (c *cost) ofSeries(ls labels.Labels, points int64, columns []rawdata.Column) float64 {
	bytes := float64(points)*c.perPoint + c.keys*float64(ls.ByteSize()) + c.labelBytes
	if !c.valueSeries {
		return bytes
	}
	values := points
	if c.storedValues && columns != nil {
		values = min(points, int64(distinctValues(columns)))
	}
	return bytes + float64(values)*float64(min(points, pointsMade))*pointBytes
}

// reads says how the engine reads the series of a selector.
type reads struct {
	steps       int64
	step, width millis // of the windows
	holdsWindow bool   // a function gets all samples of a window
	raw         bool   // the samples are the result
}

func readsOf(hints *storage.SelectHints, lookback millis) reads {
	r := reads{steps: 1, step: hints.Step, width: cmp.Or(hints.Range, lookback), holdsWindow: hints.Range > 0}
	r.raw = r.holdsWindow && hints.Func == ""
	if r.step > 0 {
		r.steps = max(0, hints.End-hints.Start-r.width+1)/r.step + 1 // a range does not include its start
	}
	return r
}

// points returns how many points the engine makes room for: one for each step in which the series lives, but no
// fewer than it allocates for a new series.
func (r reads) points(s rawdata.Summary) int64 {
	switch {
	case r.raw:
		return int64(s.Samples)
	case r.steps <= pointsMade:
		return r.steps
	}
	lives := ((s.Last-s.First)/microsPerMilli+r.width)/r.step + 1
	return min(r.steps, max(lives, pointsMade))
}

// window returns about how many samples of a series the engine holds for a function.
func (r reads) window(s rawdata.Summary) float64 {
	if !r.holdsWindow || r.raw {
		return 0
	}
	return float64(s.Samples) * min(1, float64(r.width)*microsPerMilli/float64(s.Last-s.First+1))
}

// distinctValues returns how many values a series has.
func distinctValues(columns []rawdata.Column) int {
	seen := map[uint64]struct{}{}
	for _, column := range columns {
		for _, v := range column.Values() {
			seen[math.Float64bits(v)] = struct{}{}
		}
	}
	return len(seen)
}

// patternStates returns the states of all patterns that text compares labels with, or ErrTooManyStates. It reads only words.
func patternStates(text string) (states int, err error) {
	lexer := parser.Lex(text)
	pattern := false // the next text is one
	for item := (parser.Item{}); ; {
		lexer.NextItem(&item)
		if states > StatesMax {
			return states, ErrTooManyStates
		}
		if item.Typ == parser.EOF || item.Typ == parser.ERROR {
			return states, nil
		}
		if pattern && item.Typ == parser.STRING {
			if unquoted, err := strutil.Unquote(item.Val); err == nil {
				states += metric.PatternStates(unquoted)
			}
		}
		pattern = item.Typ == parser.EQL_REGEX || item.Typ == parser.NEQ_REGEX
	}
}
