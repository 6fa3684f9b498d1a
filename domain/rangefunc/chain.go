package rangefunc

import (
	"maps"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// MiddlesIn returns a query with a part for each of some spans, whose table has the Middles of the only part of q. The
// spans must be whole milliseconds. The query depends on nothing else of the range of q, so its result can be reused
// while that moves.
func (q Query) MiddlesIn(spans ...metric.Interval) (Query, error) {
	parts := make([]Part, len(spans))
	for i, span := range spans {
		p := q.parts[0]
		parts[i] = Part{
			Metric: p.Metric, Matchers: p.Matchers, Function: p.Function, Aggregation: Middles, Without: true,
			First: millis(span.To), Range: time.Duration(span.To-span.From+1) * time.Microsecond,
		}
	}
	middles, err := NewQuery(0, 1, parts...)
	return middles.WithMemoryBudget(q.MemoryBudget()), err
}

// addMiddle makes a group of a series whose points are in w.
func (b *Builder) addMiddle(part int, s Series, w *window) error {
	p := &b.query.parts[part]
	m := &Middle{Span: b.query.samples.Selectors()[part].Range.Interval()}
	m.fill(&w.points, p.Function, s.hasCounts(p.Function))
	if m.IsEmpty() {
		return nil
	}
	m.samples += w.omitted
	b.tags = p.appendTags(b.tags[:0], s.Tags)
	g, err := b.group(part, b.tags)
	if err != nil {
		return err
	}
	g.Counts, g.Middle = []uint32{1}, m
	return b.query.reserve(m.Bytes())
}

// Chain computes a query of one part that HasMiddles, from the tables of MiddlesIn for consecutive spans of its range.
// It is not safe for concurrent use.
type Chain struct {
	series *Builder // has a group for each series, with its middle so far
}

// NewChain returns an empty chain. The middles, and later the result, are charged to the memory budget of q.
func NewChain(q Query) Chain { return Chain{series: NewBuilder(q)} }

// IsRejected reports whether a table was rejected, so that the remaining ones need not be read.
func (c Chain) IsRejected() bool { return c.series.IsRejected(0) }

// Append adds the table of the next span. It retains only the strings of the tags.
func (c Chain) Append(t Table) error {
	q := &c.series.query
	for _, next := range c.series.tables[0].admit(t) {
		g, err := c.series.group(0, next.Tags)
		if err != nil {
			return err
		}
		var charged int64
		if g.Middle == nil {
			g.Middle = &Middle{Span: q.samples.Selectors()[0].Range.Interval()}
		} else {
			charged = g.Middle.Bytes()
		}
		g.Middle.join(next.Middle, q.parts[0].Function)
		if err := q.reserve(g.Middle.Bytes() - charged); err != nil {
			return err
		}
	}
	return nil
}

// Table returns the result. See Builder.Add for ended.
func (c Chain) Table(ended func() error) (Table, error) {
	series, b := &c.series.tables[0], NewBuilder(c.series.query)
	b.tables[0].SamplesRead, b.tables[0].Rejected = series.SamplesRead, series.Rejected
	var scratch Scratch
	for _, key := range slices.Sorted(maps.Keys(series.index)) { // in a fixed order, so that sums always round alike
		g := series.index[key]
		tags, err := metric.NewTags(g.Tags)
		if err != nil {
			return Table{}, err
		}
		if err := b.Add(0, Series{Tags: tags, Middle: g.Middle}, &scratch, ended); err != nil {
			return Table{}, err
		}
	}
	return b.Result()[0], nil
}
