package aggregate

import (
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// Fill selects the values of windows without samples.
type Fill uint8

// The fill modes. The count of a filled window is always 0.
const (
	FillNone     Fill = iota // omit the window
	FillNull                 // null
	FillZero                 // 0
	FillPrevious             // the last non-empty window's values, even from before the range; amounts are 0
)

// ParseFill parses null, 0 or previous.
func ParseFill(text string) (Fill, error) {
	switch text {
	case "null":
		return FillNull, nil
	case "0":
		return FillZero, nil
	case "previous":
		return FillPrevious, nil
	}
	return FillNone, fault.Field("fill", "is "+fault.Quote(text), "null, 0 or previous")
}

// Value is the result of one aggregation. It is Null if there were no samples.
type Value struct {
	Aggregation Aggregation
	Null        bool    // placed before Number, which makes the struct a third smaller
	Number      float64 // unless Null; for Count a whole number below 2^53
}

// Result is the finished result of a Query. Read iterates over it and may be called repeatedly.
type Result struct {
	Query       Query
	GroupCount  int   // 1 for a query without grouping
	CellCount   int   // groups × windows
	WindowsMost int   // the largest number of windows in a group
	SamplesRead int64 // raw samples read, excluding those in rollups
	Truncated   bool  // the request's Limit has omitted groups
	IsEmpty     bool  // no group has a sample or a value in the range
	HasPassed   bool  // one of those passes the conditions; only with Share can that differ from !IsEmpty
	// Warnings say what may make the result differ from what was meant.
	Warnings []string
	// OmittedDays says why archived days are missing, which only a request that allows it can cause.
	OmittedDays error
	// HeldShare is the share of the Duration of all groups that lies after series' last samples. It is nil unless an
	// aggregation is time-weighted.
	HeldShare *float64

	finisher *finisher
	release  func()
}

// countWindows accounts for the windows of a group.
func (a *Result) countWindows(n int) {
	a.CellCount += n
	a.WindowsMost = max(a.WindowsMost, n)
}

// OnRelease sets the function that Release calls.
func (a *Result) OnRelease(f func()) { a.release = f }

// Release returns the result's memory to the query budget once it has been read. It does nothing for the zero Result.
func (a *Result) Release() {
	if a.release != nil {
		a.release()
	}
}

// Read returns a reader positioned before the first group.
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

// evaluateDetail computes the aggregations that need details.
func evaluateDetail(q *Query, fn Aggregation, c *Cell) (float64, error) {
	if int(fn) >= len(aggregations) {
		return 0, ErrNoDetail
	}
	a, x := &aggregations[fn], c.Partial.more
	if a.detail&DetailEnds != 0 && (x == nil || x.Ends == nil) ||
		a.detail&DetailSteps != 0 && (x == nil || x.Steps == nil) {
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

// fillsWithZero reports whether fill=0 yields 0 for an empty window. Aggregations that return a recorded value, such as
// quantiles, and the standard deviation stay null.
func fillsWithZero(fn Aggregation) bool {
	return int(fn) < len(aggregations) && !aggregations[fn].recorded
}
