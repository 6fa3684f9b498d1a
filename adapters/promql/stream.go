package promql

import (
	"context"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// The engine needs the labels of all series first, and then reads one series after the other. The first read therefore
// returns all series, but the samples of only one batch; the others are deferred. Their samples are read when the
// engine reaches them, a batch at a time, and a series that is longer than a batch is read with a cursor.
// A cursor cannot replace the batches, because the engine decides on the order of the series.

// source is the series of one metric that a set selects.
type source struct {
	set      *seriesSet
	selector rawdata.Selector
}

// histogramLead is how many microseconds before the range histograms are read from: a counter reset can only be
// detected by comparison with the previous histogram.
const histogramLead = 5 * 60 * 1000 * microsPerMilli

// widen extends the source by histogramLead. It returns false if the source was already widened, or need not be.
func (s *source) widen() bool {
	if s.set.view == viewIntervals { // These functions ignore a reset before their first sample.
		return false
	}
	from, to := max(metric.TimestampMin, micros(s.set.from, 0)-histogramLead), s.selector.Range.To()
	span, err := calendar.NewTimeRange(&from, &to)
	if err != nil || span == s.selector.Range && !s.selector.Newest {
		return false
	}
	s.selector.Range, s.selector.Newest = span, false
	if w := &s.selector.Windows; w.HaveGaps() {
		w.Start, w.Width = w.Start-histogramLead, w.Width+histogramLead
	}
	return true
}

// request is a read of a source's samples in a span, for the series with the given keys or, without keys, for all.
type request struct {
	source *source
	keys   []string
	span   metric.Interval
}

func (r request) selector() (s rawdata.Selector, err error) {
	s = r.source.selector
	s.Keys = r.keys
	s.Range, err = calendar.TimeRangeOf(r.span.Intersect(s.Range.Interval()))
	return s, err
}

// read returns the series of each request, deferring those beyond inlineMax samples. It reads histograms a second time
// if their source has to be widened.
func (q *querier) read(
	ctx context.Context, requests []request, inlineMax int, memory aggregate.MemoryBudget,
) (rawdata.Result, error) {
	result, err := q.readOnce(ctx, requests, inlineMax, memory)
	if err != nil {
		return nil, err
	}
	var again []request
	var of []int
	for i, r := range requests {
		if slices.ContainsFunc(result[i], needsLead) && r.source.widen() {
			again, of = append(again, r), append(of, i)
		}
	}
	widened, err := q.readOnce(ctx, again, inlineMax, memory)
	for k, found := range widened {
		result[of[k]] = found
	}
	return result, err
}

// readOnce executes requests, in groups of at most rawdata.SelectorsMax.
func (q *querier) readOnce(
	ctx context.Context, requests []request, inlineMax int, memory aggregate.MemoryBudget,
) (result rawdata.Result, err error) {
	for some := range slices.Chunk(requests, rawdata.SelectorsMax) {
		selectors := make([]rawdata.Selector, len(some))
		for i, r := range some {
			if selectors[i], err = r.selector(); err != nil {
				return nil, err
			}
		}
		query, err := rawdata.NewQuery(selectors...)
		if err != nil {
			return nil, err
		}
		query = query.Deferring(inlineMax).WithMemoryBudget(memory)
		found, release, err := q.queries.Samples(ctx, inbound.SamplesRequest{Query: query, Requirement: q.requirement})
		if err != nil {
			return nil, err
		}
		release() // memory accounts for the result
		q.samplesRead += int64(found.Len())
		result = append(result, found...)
		if inlineMax > 0 {
			inlineMax = max(1, inlineMax-found.Len())
		}
	}
	return result, nil
}

// needsLead reports whether the last sample of a cumulative series is part of a payload, in which case usually all are.
func needsLead(s rawdata.Series) bool {
	if len(s.Columns) == 0 || s.Series.Tags().IsDelta() {
		return false
	}
	c := &s.Columns[len(s.Columns)-1]
	last := c.Len() - 1
	return rawdata.RecordTime(c.At(last), c.Values()[last]) < c.At(last)
}

// deferral locates the samples of a deferred series.
type deferral struct {
	rawdata.Summary
	source *source
	key    string
	index  int  // in the set
	loaded bool // the series has its columns
}

// setSamples gives a series the samples that were found for it in a source, or their deferral.
func (s *series) setSamples(of *source, found rawdata.Series) {
	s.source, s.columns, s.deferred = of, found.Columns, nil
	if found.IsDeferred() {
		s.deferred = &deferral{Summary: found.Summary(), source: of, key: found.Series.Key()}
	}
}

// open returns the samples of a deferred series: all of them, or else its pages.
func (s *series) open() (columns []rawdata.Column, rest *pages, err error) {
	d := s.deferred
	q := d.source.set.querier
	if !d.loaded && d.Samples <= q.batchSamples {
		err = q.loadBatch(d.source.set, d.index)
	}
	if d.loaded || err != nil {
		return s.columns, nil, err
	}
	return nil, &pages{span: metric.AllTime}, nil
}

// nextBatch drops the previous batch and returns the memory for the next batch or page of a set.
func (q *querier) nextBatch(of *seriesSet) aggregate.MemoryBudget {
	if of.readsAtOnce {
		return q.memory
	}
	for _, s := range q.batch {
		s.columns, s.deferred.loaded = nil, false
	}
	q.batch = q.batch[:0]
	q.batchMemory.Release()
	return q.batchMemory
}

// loadBatch reads the samples of as many deferred series of a set as fit into a batch, starting at index first.
func (q *querier) loadBatch(set *seriesSet, first int) error {
	memory := q.nextBatch(set)
	var requests []request
	wanted, remaining := map[string]*series{}, q.batchSamples
	for _, s := range set.series[first:] {
		d := s.deferred
		if d == nil || d.loaded || d.Samples > q.batchSamples {
			continue
		}
		remaining -= d.Samples
		if remaining < 0 || len(wanted) == batchSeriesMax {
			break
		}
		i := slices.IndexFunc(requests, func(r request) bool { return r.source == d.source })
		if i < 0 {
			i, requests = len(requests), append(requests, request{source: d.source, span: metric.AllTime})
		}
		requests[i].keys, wanted[d.key] = append(requests[i].keys, d.key), s
		d.loaded = true // stays without samples if they were deleted meanwhile
		if !set.readsAtOnce {
			q.batch = append(q.batch, s)
		}
	}
	// Nodes divide the inline limit of a read among their shards, but a batch is usually in one shard. This read
	// therefore defers nothing; the summaries have already bounded it.
	result, err := q.read(set.ctx, requests, 0, memory)
	for _, found := range slices.Concat(result...) {
		if s := wanted[found.Series.Key()]; s != nil && err == nil {
			s.columns, err = found.Columns, q.takeHistograms(s, found)
		}
	}
	return err
}

// batchSeriesMax bounds the series of a batch, and so the keys in its request.
const batchSeriesMax = 1000

// pages are the samples of a deferred series that are not read yet.
type pages struct {
	span   metric.Interval
	cursor inbound.Cursor // nil before the first page
}

// readPage returns the next page of a deferred series, and the pages that follow, if any.
func (s *series) readPage(p *pages) (columns []rawdata.Column, rest *pages, err error) {
	of := s.deferred.source
	q := of.set.querier
	memory := q.nextBatch(of.set)
	if p.cursor == nil {
		selector, err := request{source: of, keys: []string{s.deferred.key}, span: p.span}.selector()
		if err != nil {
			return nil, nil, err
		}
		p.cursor = q.queries.Scan(inbound.ScanRequest{
			Selector: selector, Requirement: q.requirement, Memory: memory, PageSamples: q.batchSamples,
		})
	}
	more, err := p.cursor.Next(of.set.ctx, func(found *rawdata.Series) error {
		q.samplesRead += int64(found.Len())
		if needsLead(*found) && of.widen() {
			p.cursor = nil
			return nil
		}
		columns = found.Columns
		p.span.From = found.Summary().Last + 1
		return q.takeHistograms(s, *found)
	})
	if more || p.cursor == nil {
		rest = p
	}
	return columns, rest, err
}
