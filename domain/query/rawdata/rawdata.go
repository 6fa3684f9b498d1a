// Package rawdata has the values of questions for samples as they are stored, in contrast to package aggregate, whose
// questions are about many samples together.
//
// A Query selects samples of several metrics in one round. The answer has a Series for each selected series, with
// its samples in columns.
package rawdata

import (
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

const (
	// SamplesMax bounds the samples of an answer that defers no series.
	SamplesMax = 20_000_000
	// SelectorsMax bounds the selectors of a query. More metrics are read with several queries.
	SelectorsMax = 1000
)

// ErrTooMany and ErrTooManySelectors are the errors of queries beyond the limits.
var (
	ErrTooMany = fault.Newf(fault.Unprocessable, "too_many_samples",
		"the question reads more than %d samples; ask for fewer series or a shorter range", SamplesMax).WithDetail("limit", SamplesMax)
	ErrTooManySelectors = fault.Newf(fault.Unprocessable, "too_many_selectors",
		"the question selects series of more than %d metrics; name fewer", SelectorsMax).WithDetail("limit", SelectorsMax)
)

// Selector selects the samples in Range of the series of Metric that Matchers select.
type Selector struct {
	Metric   metric.Metric
	Matchers metric.Matchers
	Range    aggregate.TimeRange
	// Newest says that of each series only the newest sample in Range is needed, or the newest payload. Others may be
	// answered, too: an older node does so.
	Newest bool
	// Windows are the parts of Range that are needed. The answer may have samples between them, too.
	Windows Windows
	// Keys, unless empty, are the keys of the only series that are needed. Nodes of release 078e8c6 return all.
	Keys []string
}

// OfPart returns the selector of those series that are in p.
func (s Selector) OfPart(p metric.Part) (_ Selector, err error) {
	s.Matchers, err = p.Select(s.Metric, s.Matchers)
	return s, err
}

// Query returns the selector as storages select series and times.
func (s Selector) Query() (aggregate.Query, error) {
	return aggregate.NewQuery(aggregate.QuerySpec{Metric: s.Metric, Matchers: s.Matchers, Range: s.Range})
}

// Series has the selected samples of one series.
type Series struct {
	Series  metric.Series
	Columns []Column // ascending: each begins after the end of the one before, or at the same time
	// Deferred stands in for Columns if the series did not fit into the answer, see Query.Deferring.
	Deferred Summary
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

// Result has the selected series of each selector of a query, in no particular order. A series without samples in the
// range is left out.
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

// Merge adds the series of another answer to the same query, which has none of those in a.
func (a Result) Merge(other Result) {
	for i := range other {
		a[i] = append(a[i], other[i]...)
	}
}

// Query selects samples. Build it with NewQuery.
type Query struct {
	selectors []Selector
	allowance aggregate.Allowance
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
		if selectors[i].Range == (aggregate.TimeRange{}) {
			selectors[i].Range = aggregate.Everything()
		}
	}
	return Query{selectors: selectors}, nil
}

// OfPart returns q about only those series that are in p.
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

// Within returns q taking the memory of its answer from a; nil is without bound.
func (q Query) Within(a aggregate.Allowance) Query {
	q.allowance = a
	return q
}

// Allowance returns where q takes memory from; nil is without bound.
func (q Query) Allowance() aggregate.Allowance { return q.allowance }

// Deferring returns q with an answer that has the columns of only about so many samples. Further series are deferred:
// they have a Summary instead, and the caller reads them later by their Keys. So an answer of any size can be streamed.
// With 0 nothing is deferred. Nodes of release 078e8c6 defer nothing.
func (q Query) Deferring(samples int) Query {
	q.inlineMax = samples
	return q
}

// InlineMax returns the number of samples that was given to Deferring, or 0.
func (q Query) InlineMax() int { return q.inlineMax }
