// Package rawdata defines queries for raw samples as they are stored, in contrast to the aggregating queries of package
// aggregate.
//
// A Query selects samples of several metrics in one round. The Result has a Series for each selected series, with its
// samples in columns.
package rawdata

import (
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

const (
	// SamplesMax bounds the samples of a result that defers no series.
	SamplesMax = 20_000_000
	// SelectorsMax bounds the selectors of a query. More metrics are read with several queries.
	SelectorsMax = 1000
)

// ErrTooMany and ErrTooManySelectors are returned for queries that exceed the limits.
var (
	ErrTooMany = fault.Newf(fault.Unprocessable, "too_many_samples",
		"the query reads more than %d samples; select fewer series or a shorter range", SamplesMax).
		WithDetail("limit", SamplesMax)
	ErrTooManySelectors = fault.Newf(fault.Unprocessable, "too_many_selectors",
		"the query selects series of more than %d metrics; name fewer", SelectorsMax).WithDetail("limit", SelectorsMax)
)

// Selector selects the samples in Range of the series of Metric that Matchers select.
type Selector struct {
	Metric   metric.Metric
	Matchers metric.Matchers
	Range    calendar.TimeRange
	// Newest is set when only the newest sample or payload in Range is needed for each series. The result may still
	// contain others.
	Newest bool
	// Windows are the parts of Range that are needed. The result may also have samples between them.
	Windows Windows
	// Keys, unless empty, are the keys of the only series that are needed.
	Keys []string
	// Slots has, for some of Keys, the only slots that are needed. Between them the result may have or lack any sample.
	Slots map[string]SlotTimes
}

// OfPart returns the selector restricted to the series in p.
func (s Selector) OfPart(p metric.Part) (_ Selector, err error) {
	s.Matchers, err = p.Select(s.Metric, s.Matchers)
	return s, err
}

// Query converts the selector to the query type by which storage selects series and times.
func (s Selector) Query() (aggregate.Query, error) {
	return aggregate.NewQuery(aggregate.QuerySpec{Metric: s.Metric, Matchers: s.Matchers, Range: s.Range})
}

// Series has the selected samples of one series.
type Series struct {
	Series  metric.Series
	Columns []Column // ascending: each begins after the end of the one before, or at the same time
	// Deferred replaces Columns if the series did not fit into the result; see Query.Deferring.
	Deferred Summary
	// Archived is set by the gateway if the samples begin in the archive, where reading them costs whole files.
	Archived bool
}

// IsDeferred reports whether the samples of the series still have to be read.
func (s *Series) IsDeferred() bool { return s.Deferred.Samples > 0 }

// Summary returns the summary of the series' samples, deferred or not.
func (s *Series) Summary() Summary {
	summary := s.Deferred
	for i := range s.Columns {
		if c := &s.Columns[i]; c.Len() > 0 {
			summary.Add(Summary{Samples: c.Len(), First: c.At(0), Last: c.At(c.Len() - 1)})
		}
	}
	return summary
}

// Summary describes samples of one series: there are about Samples, none before First or after Last (microseconds).
type Summary struct {
	Samples     int
	First, Last int64
}

// Add extends s by further samples, at least one.
func (s *Summary) Add(more Summary) {
	if s.Samples == 0 {
		*s = more
		return
	}
	*s = Summary{Samples: s.Samples + more.Samples, First: min(s.First, more.First), Last: max(s.Last, more.Last)}
}

// Len returns the number of samples.
func (s *Series) Len() int { return LenOf(s.Columns) }

// LenOf returns the number of samples in columns.
func LenOf(columns []Column) (n int) {
	for i := range columns {
		n += columns[i].Len()
	}
	return n
}

// Result has the selected series for each selector of a query, in no particular order. Series without samples in the
// range are omitted.
type Result [][]Series

// Len returns the number of samples in a.
func (a Result) Len() (n int) {
	for _, found := range a {
		for i := range found {
			n += found[i].Len()
		}
	}
	return n
}

// Merge adds the series of another result of the same query, which must not overlap with a.
func (a Result) Merge(other Result) {
	for i := range other {
		a[i] = append(a[i], other[i]...)
	}
}

// Query selects samples. Build it with NewQuery.
type Query struct {
	selectors []Selector
	memory    aggregate.MemoryBudget
	inlineMax int
}

// NewQuery returns a query for 1 to SelectorsMax selectors, which must not be changed afterwards.
func NewQuery(selectors ...Selector) (Query, error) {
	switch {
	case len(selectors) == 0:
		return Query{}, fault.Field("selectors", "are missing", "at least one")
	case len(selectors) > SelectorsMax:
		return Query{}, ErrTooManySelectors
	}
	for i := range selectors {
		if selectors[i].Metric.IsZero() {
			return Query{}, fault.Field("metric", "is missing", "a metric name")
		}
		if selectors[i].Range == (calendar.TimeRange{}) {
			selectors[i].Range = calendar.AllTime()
		}
	}
	return Query{selectors: selectors}, nil
}

// OfPart returns q restricted to the series in p.
func (q Query) OfPart(p metric.Part) (_ Query, err error) {
	q.selectors = slices.Clone(q.selectors)
	for i := range q.selectors {
		if q.selectors[i], err = q.selectors[i].OfPart(p); err != nil {
			return Query{}, err
		}
	}
	return q, nil
}

// OnlySelector returns q with only one of its selectors.
func (q Query) OnlySelector(i int) Query {
	q.selectors = q.selectors[i : i+1]
	return q
}

// Selectors returns the selectors; callers must not change them.
func (q Query) Selectors() []Selector { return q.selectors }

// WithMemoryBudget returns q with the memory of its result charged to a; nil means unlimited.
func (q Query) WithMemoryBudget(a aggregate.MemoryBudget) Query {
	q.memory = a
	return q
}

// MemoryBudget returns the budget that q's memory is charged to; nil means unlimited.
func (q Query) MemoryBudget() aggregate.MemoryBudget { return q.memory }

// Deferring returns q with its result limited to about this many inline samples. Further series are deferred: they have
// a Summary instead of columns, and the caller reads them later by their Keys, so a result of any size can be streamed.
// With 0 nothing is deferred.
func (q Query) Deferring(samples int) Query {
	q.inlineMax = samples
	return q
}

// InlineMax returns the number of samples that was given to Deferring, or 0.
func (q Query) InlineMax() int { return q.inlineMax }
