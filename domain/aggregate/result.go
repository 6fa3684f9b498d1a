package aggregate

import (
	"strconv"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// Fill says what stands in windows without samples.
type Fill uint8

// The ways to fill. In a filled window count is always 0, for it is a fact.
const (
	FillNone     Fill = iota // leave the window out
	FillNull                 // null
	FillZero                 // 0
	FillPrevious             // what the last window with samples had, which may lie before the range
)

// ParseFill reads null, 0 or previous.
func ParseFill(text string) (Fill, error) {
	switch text {
	case "null":
		return FillNull, nil
	case "0":
		return FillZero, nil
	case "previous":
		return FillPrevious, nil
	}
	return FillNone, fault.Field("fill", "is "+strconv.Quote(text), "null, 0 or previous")
}

// Value is the result of one aggregation. Null stands where there were no samples.
type Value struct {
	Aggregation Aggregation
	Null        bool    // before Number, which makes a value a third smaller
	Number      float64 // unless Null; for Count a whole number below 2^53
}

// Result is the finished result of a Query: what Read goes through, as often as it is called.
type Result struct {
	Query       Query
	GroupCount  int   // 1 for a query without grouping, unless a ranking or limit says otherwise
	CellCount   int   // groups × windows
	WindowsMost int   // the most that a group has
	SamplesRead int64 // read one by one for the answer, without those in rollups

	finisher *finisher
	release  func()
}

// OnRelease has Release call f.
func (a *Result) OnRelease(f func()) { a.release = f }

// Release frees the answer's memory for other questions, once it is read. The zero Answer has none.
func (a *Result) Release() {
	if a.release != nil {
		a.release()
	}
}

// Read begins to go through the answer.
func (a *Result) Read() *ResultReader { return newResultReader(a.finisher) }

// evaluate computes fn of a cell of q.
func evaluate(q *Query, fn Aggregation, c *Cell) (Value, error) {
	p := &c.Partial
	v := Value{Aggregation: fn, Null: p.count == 0}
	if fn == Count {
		return Value{Aggregation: fn, Number: float64(p.Count())}, nil
	}
	if v.Null {
		return v, nil
	}
	var err error
	switch fn {
	case Min:
		v.Number = p.min
	case Max:
		v.Number = p.max
	case Sum, Avg:
		if v.Number, err = p.Sum(); fn == Avg {
			v.Number /= float64(p.Count())
		}
	default:
		v.Number, err = evaluateDetail(q, fn, c)
		if v.Number != v.Number { //nolint:gocritic // NaN: not defined for these samples
			v = Value{Aggregation: fn, Null: true}
		}
	}
	return v, err
}

// evaluateDetail is for the aggregations that need more than plain numbers.
func evaluateDetail(q *Query, fn Aggregation, c *Cell) (float64, error) {
	if int(fn) >= len(aggregations) {
		return 0, ErrNoDetail
	}
	a, x := &aggregations[fn], c.Partial.more
	if a.detail&DetailEnds != 0 && (x == nil || x.Ends == nil) || a.detail&DetailSteps != 0 && (x == nil || x.Steps == nil) {
		return 0, ErrNoDetail
	}
	if a.measure == nil {
		return a.evaluate(q, c, nil)
	}
	sums := x.sumsOf(a.measure)
	if sums == nil {
		return 0, ErrNoDetail
	}
	return a.evaluate(q, c, sums)
}

func first(_ *Query, c *Cell, _ []Compensated) (float64, error) {
	return c.Partial.more.Ends.First.Value, nil
}

func last(_ *Query, c *Cell, _ []Compensated) (float64, error) {
	return c.Partial.more.Ends.Last.Value, nil
}

// hasZero reports whether fill=0 answers 0 for a window without samples. Values that must have been recorded, such as
// quantiles, and the deviation stay null there.
func hasZero(fn Aggregation) bool { return int(fn) < len(aggregations) && !aggregations[fn].recorded }
