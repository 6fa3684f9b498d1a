package promql

import (
	"context"
	"math"
	"slices"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/util/annotations"

	"github.com/raftmetrics/raftmetrics/adapters/format/payload"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/consistency"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/sender"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// queryable lets Prometheus' engine read samples for one evaluation, at the required consistency. It is not safe for
// concurrent use.
type queryable struct {
	queries      inbound.Queries
	requirement  consistency.Requirement
	lookback     millis
	batchSamples int // see stream.go
	steps        int64
	starts       startUse
	cost         cost
	memory       *outbound.MemoryScope
	closers      []func()
	// endsIfSeparated makes a series with sender.StartLabel end the evaluation, see separated.go.
	endsIfSeparated bool
	// sliceStepsMin is 0 unless the evaluation may ask for slices of days, see days.go.
	sliceStepsMin int64
	// onGrid is true for the first matcher of each selector that reads nothing between the windows of its steps.
	onGrid map[*labels.Matcher]bool
	// pushed holds the results of the expressions that Pushdown replaced, keyed by the only matcher of the replacing
	// selector.
	pushed map[*labels.Matcher]*seriesSet

	warnings    annotations.Annotations // of subqueries and iterators
	failure     error                   // of the first iterator that could not read its samples
	samplesRead int64                   // locally and by Pushdown
}

func (e *Engine) newQueryable(q Query, memory aggregate.MemoryBudget) *queryable {
	// A batch takes a sixteenth of the memory for queries, so that several can stream at once. Larger ones gain
	// nothing.
	const batchDivisor, batchSamplesMax = 16, 1 << 21
	return &queryable{
		queries: e.queries, requirement: q.Requirement, lookback: q.Lookback.Milliseconds(),
		memory:       outbound.NewMemoryScope(memory),
		batchSamples: int(max(1, min(e.options.MemoryBytesMax/batchDivisor/rawdata.SampleBytes, batchSamplesMax))),
	}
}

// Queryable returns a storage.Queryable for another instance of Prometheus' engine, such as the one in its test suite.
// It has the default lookback and no memory limit.
func (e *Engine) Queryable() storage.Queryable {
	return e.newQueryable(Query{Lookback: e.options.Lookback}, nil)
}

// take reserves memory until the evaluation is closed.
func (q *queryable) take(bytes float64) error {
	return q.memory.Take(int64(min(bytes, math.MaxInt64/4)))
}

// close releases the memory of the evaluation.
func (q *queryable) close() {
	for _, closer := range q.closers {
		closer()
	}
	q.closers = nil
	q.memory.Release()
}

// Querier implements storage.Queryable.
func (q *queryable) Querier(from, to millis) (storage.Querier, error) {
	return &querier{queryable: q, from: from, to: to, batchMemory: outbound.NewMemoryScope(q.memory)}, nil
}

// querier reads for one evaluation. The engine calls Select for every selector before it reads the first series, so
// Select only records the request, and the first read fetches all of them together.
type querier struct {
	*queryable
	// listBytesMax is the memory for a listing of more than metric.ListingMax items.
	listBytesMax int64
	from, to     millis
	since        metric.Timestamp // listings omit series without newer samples
	before       metric.Timestamp // listings omit series without older samples
	needed       *metric.Interval // listings may omit series without samples in it
	pending      []*seriesSet

	batch        []*series // the deferred series whose samples are in memory
	batchMemory  *outbound.MemoryScope
	deltaSamples int // that rereadDeltas holds
}

// Select implements storage.Querier.
func (q *querier) Select(
	ctx context.Context, sorted bool, hints *storage.SelectHints, matchers ...*labels.Matcher,
) storage.SeriesSet {
	if len(matchers) == 0 { // the result of a subquery, which has its series already
		return storage.EmptySeriesSet()
	}
	if len(matchers) == 1 && q.pushed[matchers[0]] != nil {
		return q.pushed[matchers[0]]
	}
	s := &seriesSet{
		querier: q, ctx: ctx, matchers: matchers, sorted: sorted, from: q.from, to: q.to, next: -1,
		reads: readPattern{steps: 1}, readsAtOnce: true,
	}
	if hints != nil && (hints.Start != 0 || hints.End != 0) {
		s.from, s.to = max(q.from, hints.Start), min(q.to, hints.End)
		s.reads, s.view = readPatternOf(hints, q.lookback), q.deltaViewOf(hints)
		s.function = hints.Func
		s.ties = tiePolicyOf(hints)
		s.reads.steps = max(s.reads.steps, q.steps) // with @ the engine reads one window, and copies its point
		s.newest = hints.Range == 0 && hints.End-hints.Start < q.lookback
		s.readsAtOnce = hints.Func == "timestamp" || hints.Func == "start_timestamp"
		if start := micros(hints.Start, 0); q.onGrid[matchers[0]] && start.UnixMilli() == hints.Start {
			s.windows = rawdata.Windows{
				Start: int64(start), Step: hints.Step * microsPerMilli, Width: s.reads.width * microsPerMilli,
			}
		}
	}
	q.pending = append(q.pending, s)
	return s
}

// Close implements storage.Querier.
func (q *querier) Close() error {
	q.batchMemory.Release()
	return nil
}

// fetch reads the series of all sets that were selected but not fetched yet.
func (q *querier) fetch(ctx context.Context) {
	sets := q.pending
	q.pending = nil
	err := q.fill(ctx, sets)
	for _, s := range sets {
		s.fetched, s.err = true, err
		s.pairTwins()
		if s.sorted {
			slices.SortFunc(s.series, func(a, b *series) int { return labels.Compare(a.labels, b.labels) })
		}
		for i, one := range s.series {
			if one.deferred != nil {
				one.deferred.index = i
			}
		}
	}
}

// fill reads the series of sets, and reserves the memory that the engine needs for them.
func (q *querier) fill(ctx context.Context, sets []*seriesSet) error {
	var requests []request
	for _, s := range sets {
		for _, b := range branchesOf(s.matchers) {
			sources, err := q.sourcesOf(ctx, s, b)
			if err != nil {
				return err
			}
			for i := range sources {
				requests = append(requests, request{source: &sources[i], span: metric.AllTime})
			}
		}
	}
	result, err := q.read(ctx, requests, q.batchSamples, q.memory)
	if err == nil {
		err = q.checkDays(requests, result)
	}
	if err != nil {
		return err
	}
	b := labels.NewScratchBuilder(8)
	window := 0.0 // the engine holds one at a time
	for i, all := range result {
		of := requests[i].source
		var deltaSeries []metric.Series
		deltas := map[string]*series{}
		for _, found := range all {
			summary := found.Summary()
			s := &series{labels: labelsOf(&b, found.Series), isDelta: found.Series.Tags().IsDelta()}
			if q.endsIfSeparated && s.labels.Has(sender.StartLabel) {
				q.failure = errSeparated
				return errSeparated
			}
			s.setSamples(of, found)
			if s.isDelta {
				deltaSeries = append(deltaSeries, found.Series)
				deltas[found.Series.Key()] = s
			}
			s.points, window = of.set.reads.points(summary), max(window, of.set.reads.window(summary))
			if err := q.take(q.cost.ofSeries(s.labels, s.points, s.columns)); err != nil {
				return err
			}
			if err := q.takeHistograms(s, found); err != nil {
				return err
			}
			of.set.series = append(of.set.series, s)
		}
		if err := q.rereadDeltas(ctx, of, deltaSeries, deltas); err != nil {
			return err
		}
	}
	return q.take(window * pointBytes)
}

// takeHistograms reserves additional memory for the points of a series once it turns out to have histograms.
func (q *querier) takeHistograms(s *series, found rawdata.Series) error {
	if s.hasHistograms || !payload.EndsInHistogram(found) || s.source.set.reads.raw {
		return nil
	}
	s.hasHistograms = true
	return q.take(float64(min(s.points, int64(max(found.Len(), s.samples())))) * histogramBytes)
}

// sourcesOf returns a source for each metric that a branch of a set selects.
func (q *querier) sourcesOf(ctx context.Context, s *seriesSet, b branch) ([]source, error) {
	from, to := micros(s.from, 0), micros(s.to, microsPerMilli-1)
	selected, err := q.selectAll(ctx, b.matchers, metric.Between(from, to))
	if err != nil || from > to {
		return nil, err
	}
	span, err := calendar.NewTimeRange(&from, &to)
	if err != nil {
		return nil, err
	}
	sources := make([]source, len(selected.metrics))
	for i, name := range selected.metrics {
		selector := rawdata.Selector{
			Metric: name, Matchers: selected.tags, Range: span, Newest: s.newest, Windows: s.windows,
		}
		sources[i] = source{set: s, selector: selector}
	}
	return sources, nil
}

// micros returns the timestamp offset microseconds into a millisecond, clamped to the storable range.
func micros(ms millis, offset int64) metric.Timestamp {
	switch {
	case ms <= int64(metric.TimestampMin)/microsPerMilli:
		return metric.TimestampMin
	case ms >= int64(metric.TimestampMax)/microsPerMilli:
		return metric.TimestampMax
	}
	return metric.Timestamp(ms*microsPerMilli + offset)
}

func labelsOf(b *labels.ScratchBuilder, s metric.Series) labels.Labels {
	b.Reset()
	b.Add(model.MetricNameLabel, s.Name().String())
	for _, t := range asLabels(s.Tags().All()) {
		if !isDeltaTag(t) {
			b.Add(t.Key, t.Value)
		}
	}
	b.Sort()
	return b.Labels()
}

// seriesSet implements storage.SeriesSet.
type seriesSet struct {
	querier  *querier
	ctx      context.Context //nolint:containedctx // lives for one evaluation, as the interface wants it
	matchers []*labels.Matcher
	sorted   bool
	from, to millis
	reads    readPattern
	windows  rawdata.Windows
	view     deltaView
	function string // around the selector
	ties     tiePolicy
	newest   bool // only the newest sample of each series is needed: a plain selector at one step
	// readsAtOnce is set if the reader keeps the iterators of all series, so that no batch can be dropped.
	readsAtOnce bool

	fetched  bool
	series   []*series
	next     int
	err      error
	warnings annotations.Annotations
}

// Next implements storage.SeriesSet.
func (s *seriesSet) Next() bool {
	if !s.fetched {
		s.querier.fetch(s.ctx)
	}
	s.next++
	for s.next < len(s.series) && s.series[s.next].isTwin {
		s.next++
	}
	return s.err == nil && s.next < len(s.series)
}

// At implements storage.SeriesSet.
func (s *seriesSet) At() storage.Series {
	one := s.series[s.next]
	if one.twin != nil {
		return storage.ChainedSeriesMerge(one, one.twin)
	}
	return one
}

// Err implements storage.SeriesSet.
func (s *seriesSet) Err() error { return s.err }

// Warnings implements storage.SeriesSet.
func (s *seriesSet) Warnings() annotations.Annotations { return s.warnings }
