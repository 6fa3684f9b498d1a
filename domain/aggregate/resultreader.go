package aggregate

import (
	"math"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// ResultReader iterates over a result, group by group and window by window. It evaluates each window into the same
// memory, so a result needs no more memory than its table, however many aggregations and empty windows it has. It is
// not safe for concurrent use.
//
//	for r := result.Read(); r.NextGroup(); {
//		for r.NextWindow() {
//			…r.Tags, r.Start, r.Values
//		}
//	}
type ResultReader struct {
	// Tags are the keys of Query.GroupBy, in that order, and the group's values; "" where not set.
	Tags []metric.Tag
	// Start and End delimit the window, [Start, End). They are meaningless for a query without windows.
	Start, End metric.Timestamp
	// Values has the window's value for each aggregation. Values and Tags are valid until the reader advances.
	Values []Value

	*finisher
	groups  []Group // remaining groups
	group   Group
	key     string           // of the group, for exact
	cell    int              // index of the group's next cell
	next    metric.Timestamp // start of the next window, when filling
	cells   []Value          // values of the last window with samples
	filler  []Value          // values of empty windows
	filling bool             // filler is valid for the next empty window
}

func newResultReader(f *finisher) *ResultReader {
	n := len(f.aggregations)
	values := make([]Value, 2*n)
	r := &ResultReader{finisher: f, groups: f.resultGroups, cells: values[:n:n], filler: values[n:]}
	if len(f.query.groupBy) > 0 {
		r.Tags = make([]metric.Tag, len(f.query.groupBy))
	}
	return r
}

// NextGroup advances to the next group, before its first window. It returns false if there is none.
func (r *ResultReader) NextGroup() bool {
	if len(r.groups) == 0 {
		return false
	}
	r.group, r.groups = r.groups[0], r.groups[1:]
	r.cell, r.next, r.filling = 0, r.first, false
	if r.exact != nil {
		r.key = groupKey(r.group.Tags)
	}
	for i, key := range r.query.groupBy {
		r.Tags[i] = metric.Tag{Key: key, Value: r.group.Tags[i]}
	}
	return true
}

// NextWindow advances to the group's next window. It returns false if there is none. A query without windows has
// exactly one.
func (r *ResultReader) NextWindow() bool {
	w, more := r.query.window, r.cell < len(r.group.Cells)
	switch {
	case w.IsZero() && !more && r.cell == 0:
		r.evaluate(&Cell{})
	case more && (!r.fills() || r.next >= r.group.Cells[r.cell].Start):
		c := &r.group.Cells[r.cell]
		r.evaluate(c)
		r.Start, r.End = c.Start, w.End(c.Start)
	case r.fills() && (more || r.next <= r.last):
		r.fillWindow()
		r.Start, r.End = r.next, w.End(r.next)
	default:
		return false
	}
	r.next = r.End
	return true
}

// Ends returns the first and the last sample of the window. It must have samples, and First or Last must be among the
// aggregations.
func (r *ResultReader) Ends() Ends { return *r.group.Cells[r.cell-1].Partial.more.Ends }

// SumError returns what rounding took from the window's Sum, for callers that add up windows or groups. The window must
// have samples, and Sum must be among the aggregations.
func (r *ResultReader) SumError() float64 {
	_, lost := r.group.Cells[r.cell-1].Partial.scaledSum(1)
	return lost
}

// evaluate computes the values of the next cell. finish has already checked that this succeeds.
func (r *ResultReader) evaluate(c *Cell) {
	r.cell++
	r.Values, r.filling = r.cells, false
	var found []target
	if r.exact != nil {
		found = r.exact.values(r.key, c.Start)
	}
	for i, fn := range r.aggregations {
		if _, is := fn.Quantile(); is && found != nil {
			t := &found[r.exactIndexes[i]]
			r.cells[i] = Value{Aggregation: fn, Number: t.value, Null: t.null}
			continue
		}
		v, err := evaluate(&r.query, fn, c)
		if err != nil { // a bug; NaN cannot be mistaken for a valid number
			v = Value{Aggregation: fn, Number: math.NaN()}
		}
		r.cells[i] = v
	}
}

// fillWindow sets the values of a window without samples.
func (r *ResultReader) fillWindow() {
	r.Values = r.filler
	if r.filling {
		return
	}
	r.filling = true
	var before []Value
	if r.before != nil {
		before = r.before[groupKey(r.group.Tags)]
	}
	for i, fn := range r.aggregations {
		v := Value{Aggregation: fn, Null: true}
		switch {
		case fn == Count, r.fill == FillZero && fillsWithZero(fn):
			v.Null = false
		case r.fill == FillPrevious && r.cell > 0:
			v = r.cells[i]
		case r.fill == FillPrevious && before != nil:
			v = before[i]
		}
		r.filler[i] = v
	}
}
