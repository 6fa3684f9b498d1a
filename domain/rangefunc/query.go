// Package rangefunc computes functions over sliding ranges of samples at regular steps, such as the five-minute rate at
// each minute, and aggregates them over series. It implements PromQL pushdown, and its results match PromQL's.
//
// A Query has several Parts, which are read together. A Builder takes the samples of series (Add), or the results of
// other nodes (Merge), and returns a Result with a Table for each part. Every node thus computes its own series, and
// only groups are sent over the network. A table is rejected if its samples have values that only the PromQL engine can
// handle, such as histograms and infinities; the caller must then read the raw samples.
package rangefunc

import (
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

// Function computes a value from the samples of a series in a range. The numbers are part of the wire format: only
// append to them.
type Function uint8

// The functions, named as in PromQL.
const (
	Newest Function = iota + 1 // the newest value, unless the series has ended since: a plain selector
	Rate
	Increase
	Delta
	SumOverTime
	AvgOverTime
	MinOverTime
	MaxOverTime
	CountOverTime
	LastOverTime
	IRate
	IDelta
	Changes
	Resets
	PresentOverTime
	QuantileOverTime // Part.Parameter is the quantile
	StddevOverTime
	StdvarOverTime
	Deriv
	PredictLinear // Part.Parameter is the number of seconds after the end of the range
	functionsEnd
)

// KeepsName reports whether PromQL keeps the metric name, type and unit in the function's result.
func (f Function) KeepsName() bool { return f == Newest || f == LastOverTime }

// needsDistinctTimes reports whether the function takes only one sample of each millisecond.
func (f Function) needsDistinctTimes() bool {
	switch f {
	case Rate, Increase, Delta, IRate, IDelta, Changes, Resets, Deriv, PredictLinear:
		return true
	default:
		return false
	}
}

// Aggregation combines the values of several series. The numbers are part of the wire format: only append to them.
type Aggregation uint8

// The aggregations, named as in PromQL.
const (
	Sum Aggregation = iota + 1
	Avg
	Min
	Max
	Count
	Middles // no aggregation: each group is a series, with the Middle of its single range
	aggregationsEnd
)

// needsSums reports whether groups need the sum of their values, and needsExtremes whether they need the minimum or
// maximum.
func (a Aggregation) needsSums() bool     { return a == Sum || a == Avg }
func (a Aggregation) needsExtremes() bool { return a == Min || a == Max }

const (
	// StepsMax bounds the steps of a query. More are evaluated in several queries.
	StepsMax = 11_000
	// PartsMax bounds the parts of a query.
	PartsMax = 100
)

// Part is one aggregation of a Query.
type Part struct {
	Metric   metric.Metric
	Matchers metric.Matchers

	Function  Function
	Parameter float64 // of the functions that have one
	// Range is the length of the ranges. Each excludes its beginning and includes its end, which is the step.
	Range time.Duration
	// First is the end of the first range in milliseconds since 1970: the first step, or earlier for an offset.
	First int64

	Aggregation Aggregation
	// Tags are the sorted keys to group by or, if Without is set, to exclude from grouping.
	Tags    []string
	Without bool
}

// IsSeparable reports whether the result stays the same if pieces of a series are added as series of their own. Max
// with Without also stands for no aggregation, whose caller counts the series of each group.
func (p *Part) IsSeparable() bool {
	return (p.Aggregation == Sum && (p.Function == SumOverTime || p.Function == CountOverTime)) ||
		(p.Aggregation == Min && p.Function == MinOverTime) ||
		(p.Aggregation == Max && p.Function == MaxOverTime && !p.Without)
}

// Query requests aggregations at Steps times, Step apart. Build it with NewQuery.
type Query struct {
	parts   []Part
	step    int64
	steps   int
	samples rawdata.Query
}

const microsPerMilli = 1000

// errUnknown is returned for a query from a newer version, which then falls back to computing it from raw samples.
var errUnknown = fault.New(fault.Unsupported, "unknown_function", "this version does not know a function of the query")

// NewQuery returns a query for steps times, step milliseconds apart. It keeps parts, and sorts their Tags.
func NewQuery(step int64, steps int, parts ...Part) (Query, error) {
	if steps < 1 || steps > StepsMax || step < 0 || step == 0 && steps > 1 {
		return Query{}, fault.Field("steps", "are too many or have no interval", "1 to 11000 steps")
	}
	if len(parts) > PartsMax {
		return Query{}, fault.Field("parts", "are too many", "at most 100 aggregations")
	}
	q := Query{parts: parts, step: step, steps: steps}
	selectors := make([]rawdata.Selector, len(parts))
	for i := range parts {
		span, err := parts[i].check(step, steps)
		if err != nil {
			return Query{}, err
		}
		selectors[i] = rawdata.Selector{
			Metric: parts[i].Metric, Matchers: parts[i].Matchers, Range: span,
			Newest: parts[i].Function == Newest && steps == 1, Windows: parts[i].windows(step),
		}
	}
	var err error
	q.samples, err = rawdata.NewQuery(selectors...)
	return q, err
}

// check returns the times of the samples that p needs, and sorts its tags.
func (p *Part) check(step int64, steps int) (span calendar.TimeRange, err error) {
	switch {
	case p.Function < Newest || p.Function >= functionsEnd:
		return span, errUnknown
	case p.Aggregation < Sum || p.Aggregation >= aggregationsEnd:
		return span, errUnknown
	case p.Aggregation == Middles && (steps > 1 || !p.Function.HasMiddle() || !p.Without || len(p.Tags) > 0):
		return span, errUnknown
	case p.Function == QuantileOverTime && !(p.Parameter >= 0 && p.Parameter <= 1):
		return span, fault.Field("quantile", "is out of range", "a number from 0 to 1")
	case p.Range < time.Millisecond:
		return span, fault.Field("range", "is too short", "at least a millisecond")
	}
	slices.Sort(p.Tags)
	const least, most = int64(metric.TimestampMin) / microsPerMilli, int64(metric.TimestampMax) / microsPerMilli
	if p.First < least || p.First > most || step > (most-p.First)/int64(steps) {
		return span, fault.Field("steps", "are outside the years 1 to 9999", "times in them")
	}
	from := metric.Timestamp(max(least, p.First-p.Range.Milliseconds()+1) * microsPerMilli)
	to := metric.Timestamp((p.First+int64(steps-1)*step)*microsPerMilli + microsPerMilli - 1)
	return calendar.NewTimeRange(&from, &to)
}

// windows returns the ranges of p for a step in milliseconds.
func (p *Part) windows(step int64) rawdata.Windows {
	width := p.Range.Milliseconds()
	return rawdata.Windows{
		Start: (p.First - width + 1) * microsPerMilli, Step: step * microsPerMilli, Width: width * microsPerMilli,
	}
}

// OfPart returns q restricted to the series in p.
func (q Query) OfPart(p metric.Part) (_ Query, err error) {
	if q.samples, err = q.samples.OfPart(p); err != nil {
		return Query{}, err
	}
	q.parts = slices.Clone(q.parts)
	for i, s := range q.samples.Selectors() {
		q.parts[i].Matchers = s.Matchers
	}
	return q, nil
}

// OnlyPart returns q with only one of its parts.
func (q Query) OnlyPart(i int) Query {
	q.parts, q.samples = q.parts[i:i+1], q.samples.OnlySelector(i)
	return q
}

// Parts returns the parts; callers must not change them.
func (q Query) Parts() []Part { return q.parts }

// Step returns the milliseconds between two steps.
func (q Query) Step() int64 { return q.step }

// Steps returns how many steps there are.
func (q Query) Steps() int { return q.steps }

// Samples returns the query for the samples that q needs: a selector for each part.
func (q Query) Samples() rawdata.Query { return q.samples }

// WithMemoryBudget returns q with the memory of its samples and results charged to a; nil means unlimited.
func (q Query) WithMemoryBudget(a aggregate.MemoryBudget) Query {
	q.samples = q.samples.WithMemoryBudget(a)
	return q
}

// MemoryBudget returns the budget that q's memory is charged to; nil means unlimited.
func (q Query) MemoryBudget() aggregate.MemoryBudget { return q.samples.MemoryBudget() }
