package promql

import (
	"context"
	"slices"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/value"
	"github.com/prometheus/prometheus/prompb"
	"github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/tsdb/chunkenc"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/consistency"
)

// selectedBytes is the memory of a selected series or of its newest sample, without labels.
const selectedBytes = 160

// Reader reads series as PromQL sees them, without evaluating an expression. It serves one request, and is not safe
// for concurrent use.
type Reader struct {
	// Memory is the budget of the request, to which the caller charges what it keeps.
	Memory      aggregate.MemoryBudget
	SamplesRead int64

	engine      *Engine
	requirement consistency.Requirement
	release     func()
}

// NewReader opens the memory budget of a request. The caller must call Close.
func (e *Engine) NewReader(ctx context.Context, requirement consistency.Requirement) (*Reader, error) {
	memory, release, err := e.queries.Reserve(ctx)
	if err != nil {
		return nil, err
	}
	return &Reader{Memory: memory, engine: e, requirement: requirement, release: release}, nil
}

// Close releases the memory of the request.
func (r *Reader) Close() { r.release() }

// Selection is the samples from From to To, inclusive, of the series that match. Times are Unix milliseconds.
type Selection struct {
	Matchers []*labels.Matcher
	From, To millis
}

// Scan calls visit with each selected series, sorted by labels. It holds the labels of all series, and one batch of
// samples. A series is valid until visit returns. After an error the caller has seen only a part of the result.
func (r *Reader) Scan(ctx context.Context, s Selection, visit func(storage.Series) error) error {
	return r.scan(ctx, s, 0, visit)
}

// scan is Scan. If the selection is shorter than lookback, series may have only their newest sample.
func (r *Reader) scan(
	ctx context.Context, s Selection, lookback time.Duration, visit func(storage.Series) error,
) error {
	from := r.engine.newQueryable(Query{Requirement: r.requirement, Lookback: lookback}, r.Memory)
	from.cost = cost{keys: 1, labelBytes: selectedBytes}
	defer func() {
		r.SamplesRead += from.samplesRead
		from.close()
	}()
	hints := &storage.SelectHints{
		Start: max(s.From, metric.TimestampMin.UnixMilli()), End: min(s.To, metric.TimestampMax.UnixMilli()),
	}
	if hints.Start > hints.End {
		return nil
	}
	querier, err := from.Querier(hints.Start, hints.End)
	if err != nil {
		return err
	}
	set := querier.Select(ctx, true, hints, s.Matchers...)
	for set.Next() {
		if ctx.Err() != nil {
			return classify(context.Cause(ctx))
		}
		err := visit(set.At())
		if from.failure != nil {
			return classify(from.failure)
		}
		if err != nil {
			return err
		}
	}
	if err := set.Err(); err != nil {
		return classify(err)
	}
	return nil
}

// Newest returns the newest sample within the lookback delta before at, with its own timestamp, of each series that
// one of the selectors matches and that is not stale. The samples are sorted by labels.
func (r *Reader) Newest(ctx context.Context, selectors [][]*labels.Matcher, at time.Time) (promql.Vector, error) {
	var samples promql.Vector
	var it chunkenc.Iterator
	keep := func(s storage.Series) error {
		it = s.Iterator(it)
		sample, found := lastOf(it)
		if !found {
			return it.Err()
		}
		sample.Metric = s.Labels()
		bytes := selectedBytes + int64(sample.Metric.ByteSize())
		if sample.H != nil {
			bytes += int64(sample.H.Size())
		}
		samples = append(samples, sample)
		return r.Memory.Take(bytes)
	}
	for _, matchers := range selectors {
		s := Selection{Matchers: matchers, From: at.Add(-r.engine.options.Lookback).UnixMilli() + 1, To: at.UnixMilli()}
		if err := r.scan(ctx, s, r.engine.options.Lookback, keep); err != nil {
			return nil, err
		}
	}
	slices.SortFunc(samples, func(a, b promql.Sample) int { return labels.Compare(a.Metric, b.Metric) })
	return slices.CompactFunc(samples, func(a, b promql.Sample) bool { return labels.Equal(a.Metric, b.Metric) }), nil
}

// lastOf returns the last sample, unless there is none or it is a stale marker.
func lastOf(it chunkenc.Iterator) (s promql.Sample, found bool) {
	for kind := it.Next(); kind != chunkenc.ValNone; kind = it.Next() {
		s = promql.Sample{}
		if kind == chunkenc.ValFloat {
			s.T, s.F = it.At()
			found = !value.IsStaleNaN(s.F)
		} else {
			s.T, s.H = it.AtFloatHistogram(nil)
			found = !value.IsStaleNaN(s.H.Sum)
		}
	}
	return s, found
}

var matchTypes = map[prompb.LabelMatcher_Type]labels.MatchType{
	prompb.LabelMatcher_EQ: labels.MatchEqual, prompb.LabelMatcher_NEQ: labels.MatchNotEqual,
	prompb.LabelMatcher_RE: labels.MatchRegexp, prompb.LabelMatcher_NRE: labels.MatchNotRegexp,
}

// SelectionsOf compiles the queries of a remote read request. Their patterns have the limit of one PromQL query. As in
// Prometheus, a matcher that equals an external label selects the series without that label.
func SelectionsOf(queries []*prompb.Query, external labels.Labels) ([]Selection, error) {
	selections, states := make([]Selection, len(queries)), 0
	patternBytes := 0
	var budget metric.PatternBudget
	for i, q := range queries {
		selections[i] = Selection{From: q.StartTimestampMs, To: q.EndTimestampMs}
		for _, m := range q.Matchers {
			kind, known := matchTypes[m.Type]
			text := m.Value
			switch {
			case !known:
				return nil, fault.Newf(fault.Invalid, "invalid_selector", "matcher type %d is unknown", m.Type)
			case kind == labels.MatchRegexp, kind == labels.MatchNotRegexp:
				if err := budget.Add("label "+m.Name, text); err != nil {
					return nil, err
				}
				states += metric.PatternStates(text)
				patternBytes += len(text)
			case kind == labels.MatchEqual && text == external.Get(m.Name):
				text = ""
			}
			if states > StatesMax+min(patternBytes, QueryBytesMax) {
				return nil, ErrTooManyStates
			}
			matcher, err := labels.NewMatcher(kind, m.Name, text)
			if err != nil {
				return nil, fault.Wrap(err, fault.Invalid, "invalid_selector", fault.Shorten(err.Error()))
			}
			selections[i].Matchers = append(selections[i].Matchers, matcher)
		}
	}
	return selections, nil
}
