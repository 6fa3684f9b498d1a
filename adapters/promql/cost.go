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
	// StatesMax bounds the total states of all regular expressions in a query, which the parser compiles. A query
	// may have one more for each of its bytes, so that only counted repeats can exceed it.
	StatesMax = 100_000
	// stepBytes is the memory of a step without samples, including the engine's statistics for it.
	stepBytes = 64
	// pointBytes is the memory of a point of a computed series, and histogramBytes approximately that of its histogram.
	pointBytes, histogramBytes = 16, 1024
	// pointsPreallocMax is the most points that the engine preallocates for a new series.
	pointsPreallocMax = 5000
)

// ErrTooManyStates is returned for a query that exceeds StatesMax.
var ErrTooManyStates = fault.Newf(fault.Invalid, "query_patterns",
	"the patterns of the query have more than %d states; repeat less in them, or split the query", StatesMax).
	WithDetail("limit", StatesMax)

// cost is the memory that an evaluation needs in addition to the samples that it reads. Prometheus' engine has no hook
// for memory accounting, so the cost is estimated from the expression. The numbers are floats so that they cannot
// overflow.
type cost struct {
	fixed float64 // bytes, independent of the selected series
	// perPoint is the bytes per point of a selected series. An operator holds both its input and its output, so both
	// are counted for a range query, which can be split if that is too much.
	perPoint float64
	// For each selected series, functions create labels of keys times the length of its key, plus labelBytes.
	keys, labelBytes float64
	// valueSeries is set if count_values creates a series per value, and storedValues if those are the stored values.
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

// seriesPerStepBytes returns the memory needed if every step creates a new series.
func (g grid) seriesPerStepBytes() float64 {
	return g.steps() * min(g.steps(), pointsPreallocMax) * pointBytes
}

// size is the maximum label size of an expression's series: keys times the key of a selected series, plus bytes.
type size struct{ keys, bytes float64 }

// costOf returns the cost of a parsed query, or an error if one of its patterns is too expensive to run for each
// series.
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
			c.fixed += constant * g.seriesPerStepBytes()
		}
	case *parser.Call:
		constant++
		if created, ok := createdLabel(n, longest); ok {
			longest.keys, longest.bytes = longest.keys+created.keys, longest.bytes+created.bytes
			c.keys, c.labelBytes, c.fixed = c.keys+longest.keys, c.labelBytes+longest.bytes, c.fixed+
				longest.bytes*constant
		}
		if n.Func.Name == "label_replace" {
			err = checkLabelReplace(n)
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

// createdLabel returns the size of the label that a call creates, if any, for series whose labels have the size from.
func createdLabel(call *parser.Call, from size) (created size, ok bool) {
	var parts float64 // each may be as long as the longest label
	switch call.Func.Name {
	case "label_join": // (series, name, separator, label…)
		parts = float64(len(call.Args) - 3)
		created.bytes = parts * float64(len(stringLiteralOf(call.Args[2])))
	case "label_replace": // (series, name, replacement, label, pattern)
		replacement := stringLiteralOf(call.Args[2])
		parts, created.bytes = float64(strings.Count(replacement, "$")), float64(len(replacement))
	default:
		return created, false
	}
	return size{keys: from.keys * parts, bytes: created.bytes + from.bytes*parts}, true
}

func stringLiteralOf(e parser.Expr) string {
	if text, ok := unwrap(e).(*parser.StringLiteral); ok {
		return text.Val
	}
	return ""
}

// checkLabelReplace rejects a label_replace whose pattern is expensive per series, because the function ignores
// deadlines.
func checkLabelReplace(call *parser.Call) error {
	return metric.CheckPattern("the pattern of label_replace", stringLiteralOf(call.Args[4]))
}

// ofSeries returns the engine's memory for a selected series that yields the given number of points. columns may be nil
// if the samples are not known yet.
func (c *cost) ofSeries(ls labels.Labels, points int64, columns []rawdata.Column) float64 {
	bytes := float64(points)*c.perPoint + c.keys*float64(ls.ByteSize()) + c.labelBytes
	if !c.valueSeries {
		return bytes
	}
	values := points
	if c.storedValues && columns != nil {
		values = min(points, int64(distinctValues(columns)))
	}
	return bytes + float64(values)*float64(min(points, pointsPreallocMax))*pointBytes
}

// readPattern describes how the engine reads the series of a selector.
type readPattern struct {
	steps       int64
	step, width millis // of the windows
	holdsWindow bool   // a function gets all samples of a window
	raw         bool   // the samples are the result
}

func readPatternOf(hints *storage.SelectHints, lookback millis) readPattern {
	r := readPattern{steps: 1, step: hints.Step, width: cmp.Or(hints.Range, lookback), holdsWindow: hints.Range > 0}
	r.raw = r.holdsWindow && hints.Func == ""
	if r.step > 0 {
		r.steps = max(0, hints.End-hints.Start-r.width+1)/r.step + 1 // a range does not include its start
	}
	return r
}

// points returns how many points the engine allocates: one for each step in which the series exists, but no fewer than
// it preallocates for a new series.
func (r readPattern) points(s rawdata.Summary) int64 {
	switch {
	case r.raw:
		return int64(s.Samples)
	case r.steps <= pointsPreallocMax:
		return r.steps
	}
	lives := ((s.Last-s.First)/microsPerMilli+r.width)/r.step + 1
	return min(r.steps, max(lives, pointsPreallocMax))
}

// window returns approximately how many samples of a series the engine buffers for a function.
func (r readPattern) window(s rawdata.Summary) float64 {
	if !r.holdsWindow || r.raw {
		return 0
	}
	return float64(s.Samples) * min(1, float64(r.width)*microsPerMilli/float64(s.Last-s.First+1))
}

// distinctValues returns the number of distinct values in a series.
func distinctValues(columns []rawdata.Column) int {
	seen := map[uint64]struct{}{}
	for _, column := range columns {
		for _, v := range column.Values() {
			seen[math.Float64bits(v)] = struct{}{}
		}
	}
	return len(seen)
}

// checkPatternLimits returns the limit that the patterns in text exceed, if any. It only tokenizes the query, and
// precedes all parsing, so it also checks the length.
func checkPatternLimits(text string) error {
	if len(text) > QueryBytesMax {
		return ErrQueryTooLong
	}
	states := 0
	lexer := parser.Lex(text)
	var budget metric.PatternBudget
	var previous parser.ItemType
	var item parser.Item // it escapes, and as a loop variable would be allocated for each token
	for {
		lexer.NextItem(&item)
		if states > StatesMax+len(text) {
			return ErrTooManyStates
		}
		if item.Typ == parser.EOF || item.Typ == parser.ERROR {
			return nil
		}
		if item.Typ == parser.STRING && previous != parser.EQL && previous != parser.NEQ {
			pattern, _ := strutil.Unquote(item.Val) // also an argument, which may be the pattern of label_replace
			if err := budget.Add("query", pattern); err != nil {
				return err
			}
			if previous == parser.EQL_REGEX || previous == parser.NEQ_REGEX {
				states += metric.PatternStates(pattern)
			}
		}
		if item.Typ != parser.COMMENT {
			previous = item.Typ
		}
	}
}
