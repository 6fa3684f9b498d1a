package promql

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/util/annotations"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/consistency"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/rawdata"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// queryable lets Prometheus' engine read samples, as up to date as needed.
type queryable struct {
	questions inbound.Questions
	sweeps    bool // nodes compute aggregations of their own samples
	need      consistency.Requirement
	lookback  millis
	cost      cost
	held      *held // nil: a querier's memory is released when it is closed
	// swept has the results of what Sweep replaced in the statement, by the only matcher of the selector that is there now.
	swept map[*labels.Matcher]*seriesSet
	// samplesRead counts the samples that were read, here and for Sweep. Evaluations may run concurrently.
	samplesRead atomic.Int64
}

// held is the memory that a question uses, from when its samples are read until its result is sent.
type held struct{ releases []func() }

func (h *held) release() {
	for _, release := range h.releases {
		release()
	}
	h.releases = nil
}

// NewQueryable returns what an engine other than an Engine's reads samples through, such as that of Prometheus' tests. Its
// lookback is the usual one.
func NewQueryable(questions inbound.Questions, sweeps bool) storage.Queryable {
	return &queryable{questions: questions, sweeps: sweeps, lookback: lookbackDefault.Milliseconds()}
}

// Querier implements storage.Queryable.
func (q *queryable) Querier(from, to millis) (storage.Querier, error) {
	querier := &querier{queryable: q, from: from, to: to, held: q.held}
	if querier.held == nil {
		querier.held = &held{}
	}
	return querier, nil
}

// querier reads for one evaluation. The engine calls Select for every selector before it reads the first series. So
// Select only notes what is wanted, and the first read fetches all of it together.
type querier struct {
	*queryable
	from, to millis
	since    metric.Timestamp // of listings: series without newer samples are left out
	before   metric.Timestamp // of listings: series without older samples are left out
	mu       sync.Mutex       // the engine may read sets concurrently
	wanted   []*seriesSet
	held     *held
}

// Select implements storage.Querier.
func (q *querier) Select(ctx context.Context, sorted bool, hints *storage.SelectHints, matchers ...*labels.Matcher) storage.SeriesSet {
	if len(matchers) == 1 && q.swept[matchers[0]] != nil {
		return q.swept[matchers[0]]
	}
	s := &seriesSet{querier: q, ctx: ctx, matchers: matchers, sorted: sorted, from: q.from, to: q.to, next: -1}
	if hints != nil && (hints.Start != 0 || hints.End != 0) {
		s.from, s.to = max(q.from, hints.Start), min(q.to, hints.End)
		s.points = q.pointsOf(hints)
		s.newest = hints.Range == 0 && hints.End-hints.Start < q.lookback
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	q.wanted = append(q.wanted, s)
	return s
}

// pointBytes is what a point of a computed series takes.
const pointBytes = 16

// pointsOf returns how many points the engine computes at most from each series that it selects with hints.
func (q *querier) pointsOf(hints *storage.SelectHints) int64 {
	if hints.Step <= 0 {
		return 1
	}
	before := hints.Range // what is read before the first point
	if before == 0 {
		before = q.lookback
	}
	return max(0, hints.End-hints.Start-before+1)/hints.Step + 1 // a range does not include its start
}

// Close implements storage.Querier.
func (q *querier) Close() error {
	if q.queryable.held == nil {
		q.held.release()
	}
	return nil
}

// fetch reads the series of all sets that are wanted and not fetched yet.
func (q *querier) fetch(ctx context.Context) {
	q.mu.Lock()
	defer q.mu.Unlock()
	sets := q.wanted
	q.wanted = nil
	err := q.fill(ctx, sets)
	for _, s := range sets {
		s.fetched, s.err = true, err
		if s.sorted {
			slices.SortFunc(s.series, func(a, b *series) int { return labels.Compare(a.labels, b.labels) })
		}
	}
}

// histogramLead is how many microseconds earlier the samples of histograms are read: whether a histogram's counters were reset can
// only be seen by the one before it.
const histogramLead = 5 * 60 * 1000 * microsPerMilli

// fill reads the series of sets.
func (q *querier) fill(ctx context.Context, sets []*seriesSet) error {
	var selectors []rawdata.Selector
	var of []*seriesSet
	points := int64(0)
	for _, s := range sets {
		points = max(points, s.points)
		selected, err := q.selectSeries(ctx, s.matchers)
		if err == nil && selected.truncated {
			err = rawdata.ErrTooManySelectors // there may be metrics that were not compared with the matchers
		}
		if err != nil {
			return err
		}
		from, to := micros(s.from, 0), micros(s.to, microsPerMilli-1)
		if from > to {
			continue
		}
		span, err := aggregate.NewTimeRange(&from, &to)
		if err != nil {
			return err
		}
		for _, name := range selected.metrics {
			selectors, of = append(selectors, rawdata.Selector{Metric: name, Matchers: selected.tags, Range: span, Newest: s.newest}), append(of, s)
		}
	}
	answer, release, err := q.read(ctx, selectors, points)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(answer, hasPayloads) {
		if slices.ContainsFunc(answer, func(found []rawdata.Series) bool { return len(found) > 0 && !hasPayloads(found) }) {
			q.held.releases = append(q.held.releases, release)
		} else {
			release()
		}
		if release, err = q.readPayloads(ctx, selectors, answer, points); err != nil {
			return err
		}
	}
	q.held.releases = append(q.held.releases, release)
	if err := q.held.take(ctx, q.questions, q.cost.ofAnswer(answer, points)); err != nil {
		return err
	}
	b := labels.NewScratchBuilder(8)
	for i, found := range answer {
		for k := range found {
			of[i].series = append(of[i].series, &series{labels: labelsOf(&b, found[k].Series), columns: found[k].Columns, from: of[i].from})
		}
	}
	return nil
}

// read returns what selectors select. Those of newest samples may be many, since no file is read for them: they are asked in
// several rounds.
func (q *querier) read(ctx context.Context, selectors []rawdata.Selector, points int64) (answer rawdata.Answer, release func(), err error) {
	rounds := held{}
	for len(selectors) > 0 {
		n := len(selectors)
		if n > rawdata.SelectorsMax && !slices.ContainsFunc(selectors, func(s rawdata.Selector) bool { return !s.Newest }) {
			n = rawdata.SelectorsMax
		}
		query, err := rawdata.NewQuery(selectors[:n:n]...)
		if err != nil {
			rounds.release()
			return nil, nil, err
		}
		found, release, err := q.questions.Samples(ctx, inbound.SamplesRequest{Query: query, Requirement: q.need, SeriesBytes: points * pointBytes})
		if err != nil {
			rounds.release()
			return nil, nil, err
		}
		rounds.releases = append(rounds.releases, release)
		q.samplesRead.Add(int64(found.Len()))
		answer, selectors = append(answer, found...), selectors[n:]
	}
	return answer, rounds.release, nil
}

// readPayloads replaces the answer to selectors of histograms by one that begins earlier.
func (q *querier) readPayloads(ctx context.Context, selectors []rawdata.Selector, answer rawdata.Answer, points int64) (release func(), err error) {
	var again []rawdata.Selector
	var of []int
	for i, s := range selectors {
		if !hasPayloads(answer[i]) {
			continue
		}
		from, to := max(metric.TimestampMin, s.Range.From()-histogramLead), s.Range.To()
		if s.Range, err = aggregate.NewTimeRange(&from, &to); err != nil {
			return nil, err
		}
		s.Newest = false
		again, of = append(again, s), append(of, i)
	}
	found, release, err := q.read(ctx, again, points)
	for k, i := range of[:len(found)] {
		answer[i] = found[k]
	}
	return release, err
}

// hasPayloads reports whether a series ends with a histogram.
func hasPayloads(found []rawdata.Series) bool { return slices.ContainsFunc(found, endsInPayload) }

// endsInPayload reports whether the last sample of a series is part of a histogram, as it then mostly is for all.
func endsInPayload(s rawdata.Series) bool {
	values := s.Columns[len(s.Columns)-1].Values()
	part, _ := metric.IsPayload(values[len(values)-1])
	return part
}

// micros returns the timestamp at, and beyond into, a millisecond, within what can be stored.
func micros(ms millis, beyond int64) metric.Timestamp {
	switch {
	case ms <= int64(metric.TimestampMin)/microsPerMilli:
		return metric.TimestampMin
	case ms >= int64(metric.TimestampMax)/microsPerMilli:
		return metric.TimestampMax
	}
	return metric.Timestamp(ms*microsPerMilli + beyond)
}

func labelsOf(b *labels.ScratchBuilder, s metric.Series) labels.Labels {
	b.Reset()
	b.Add(model.MetricNameLabel, s.Name().String())
	for _, t := range s.Tags().All() {
		b.Add(t.Key, t.Value)
	}
	b.Sort()
	return b.Labels()
}

// SeriesOf returns the series with these labels. Labels without value do not count.
func SeriesOf(ls labels.Labels) (metric.Series, error) {
	var tags []metric.Tag
	ls.Range(func(l labels.Label) {
		if l.Name != model.MetricNameLabel && l.Value != "" {
			tags = append(tags, metric.Tag{Key: l.Name, Value: l.Value})
		}
	})
	name, err := metric.New(ls.Get(model.MetricNameLabel))
	if err != nil {
		return metric.Series{}, err
	}
	set, err := metric.NewTags(tags)
	if err != nil {
		return metric.Series{}, err
	}
	return metric.NewSeries(name, set)
}

// seriesSet implements storage.SeriesSet.
type seriesSet struct {
	querier  *querier
	ctx      context.Context //nolint:containedctx // lives for one evaluation, as the interface wants it
	matchers []*labels.Matcher
	sorted   bool
	from, to millis
	points   int64 // computed of each series, at most
	newest   bool  // only the newest sample of each series is needed: a plain selector at one step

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
	return s.err == nil && s.next < len(s.series)
}

// At implements storage.SeriesSet.
func (s *seriesSet) At() storage.Series { return s.series[s.next] }

// Err implements storage.SeriesSet.
func (s *seriesSet) Err() error { return s.err }

// Warnings implements storage.SeriesSet.
func (s *seriesSet) Warnings() annotations.Annotations { return s.warnings }
