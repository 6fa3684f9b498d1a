package rangefunc

import (
	"encoding/binary"
	"math"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// Result has the table of each part of a query.
type Result []Table

// Rejected returns the result that leaves all parts of q to PromQL's engine.
func (q Query) Rejected() Result { return slices.Repeat(Result{{Rejected: true}}, len(q.parts)) }

// Table has the groups of a part, in no particular order.
type Table struct {
	Groups []*Group
	// Rejected is set if only PromQL's engine can compute the part, from the samples. There are no groups then.
	Rejected bool
	// Crowded is set if a Stream has rejected the part only because it had too many series at once.
	Crowded bool
	// Metadata is the type and unit that all series in the groups have in their tags, if the function drops these.
	Metadata string
	// SamplesRead is how many samples were read for the part, up to its rejection if there was one.
	SamplesRead int64
}

// Group has the partial results of series with equal tags, from the first step with a value to the last: a pod lives
// for a small part of a dashboard's range. Columns that the part's aggregation does not need are nil.
type Group struct {
	Tags     []metric.Tag            // ascending by key
	First    int                     // the step at which the columns begin
	Counts   []uint32                // of series with a value
	Sums     []aggregate.Compensated // for Sum and Avg
	Extremes []float64               // for Min and Max
	Middle   *Middle                 // for Middles, which has no columns but Counts; immutable
}

// cellBytes returns the memory that a step of a group takes.
func (a Aggregation) cellBytes() int {
	switch {
	case a.needsSums():
		return 4 + 16
	case a.needsExtremes():
		return 4 + 8
	}
	return 4
}

// Cover extends the columns to further steps.
func (g *Group) Cover(steps Steps, a Aggregation) {
	if len(g.Counts) == 0 {
		g.First = steps.First
	}
	before, after := max(g.First-steps.First, 0), max(steps.Next-g.First-len(g.Counts), 0)
	g.First -= before
	g.Counts = padded(g.Counts, before, after)
	if a.needsSums() {
		g.Sums = padded(g.Sums, before, after)
	}
	if a.needsExtremes() {
		g.Extremes = padded(g.Extremes, before, after)
	}
}

// padded adds zeros at both ends of a column.
func padded[T any](column []T, before, after int) []T {
	column = append(column, make([]T, before+after)...)
	if before > 0 {
		copy(column[before:], column)
		clear(column[:before])
	}
	return column
}

// Values returns the results from the step First on, and metric.StaleMarker where no series had a value. It returns
// false if a result is not finite. Nothing may be added to the group afterwards, since the values may be in its memory.
func (g *Group) Values(a Aggregation) (values []float64, ok bool) {
	values = g.Extremes
	if values == nil {
		values = make([]float64, len(g.Counts))
	}
	for i, n := range g.Counts {
		switch {
		case n == 0:
			values[i] = metric.StaleMarker
			continue
		case a == Count:
			values[i] = float64(n)
		case a == Sum:
			values[i] = g.Sums[i].High + g.Sums[i].Low
		case a == Avg:
			values[i] = g.Sums[i].High/float64(n) + g.Sums[i].Low/float64(n)
		}
		if !metric.IsFinite(values[i]) {
			return nil, false
		}
	}
	return values, true
}

// Add adds the values of a series from step first on; NaN means no value.
func (g *Group) Add(first int, row []float64, a Aggregation) {
	for len(row) > 0 && math.IsNaN(row[len(row)-1]) {
		row = row[:len(row)-1]
	}
	if len(row) == 0 {
		return
	}
	skipped := slices.IndexFunc(row, func(v float64) bool { return v == v })
	g.Cover(Steps{First: first + skipped, Next: first + len(row)}, a)
	first -= g.First
	for k, v := range row {
		if v != v {
			continue
		}
		i := first + k
		g.Counts[i]++
		if g.Counts[i] == 1 {
			g.set(i, v)
			continue
		}
		switch {
		case g.Sums != nil:
			g.Sums[i].Add(aggregate.Compensated{High: v})
		case a == Min && v < g.Extremes[i], a == Max && v > g.Extremes[i]:
			g.Extremes[i] = v
		}
	}
}

// set sets the first value of a step. It keeps the sign of a zero, as a sum from 0 on would not.
func (g *Group) set(i int, v float64) {
	if g.Sums != nil {
		g.Sums[i].High = v
	}
	if g.Extremes != nil {
		g.Extremes[i] = v
	}
}

// merge adds the group of another node, whose steps begin at offset.
func (g *Group) merge(offset int, o *Group, a Aggregation) {
	g.Middle = o.Middle // Only one table has the series.
	offset += o.First
	g.Cover(Steps{First: offset, Next: offset + len(o.Counts)}, a)
	offset -= g.First
	for k, n := range o.Counts {
		if n == 0 {
			continue
		}
		i := offset + k
		first := g.Counts[i] == 0
		g.Counts[i] += n
		switch {
		case g.Sums != nil && first:
			g.Sums[i] = o.Sums[k]
		case g.Sums != nil:
			g.Sums[i].Add(o.Sums[k])
		case g.Extremes == nil:
		case first, a == Min && o.Extremes[k] < g.Extremes[i], a == Max && o.Extremes[k] > g.Extremes[i]:
			g.Extremes[i] = o.Extremes[k]
		}
	}
}

// appendKey appends an encoding that is unique to the tags.
func appendKey(key []byte, tags []metric.Tag) []byte {
	for _, t := range tags {
		key = append(binary.AppendUvarint(key, uint64(len(t.Key))), t.Key...)
		key = append(binary.AppendUvarint(key, uint64(len(t.Value))), t.Value...)
	}
	return key
}
