package read

import (
	"context"
	"slices"
	"sort"
	"sync"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/adapters/storage/chunk"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/cache"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/workload"
)

// summarizedSelection is the part of a selection for which the cache has summaries.
type summarizedSelection struct {
	selection
	segments []cache.Summarized
}

// addSummaries adds the recent chunks of selections that have summaries, and returns the selections of the other
// chunks. All must be in memory. The returned selections lack recent chunks, so nothing may be cached from them.
func (r *collector) addSummaries(ctx context.Context, selections []selection) (rest []selection, _ error) {
	var summarized []summarizedSelection
	for _, p := range selections {
		spans := p.recentSpans()
		if len(spans) == 0 {
			rest = append(rest, p)
			continue
		}
		segments, others, err := r.reader.cache.Summarize(ctx, p.recent, r.scanOf(&p, spans))
		if err != nil {
			return nil, retryIfLost(err)
		}
		if len(segments) > 0 {
			summarized = append(summarized, summarizedSelection{selection: p, segments: segments})
			summarized[len(summarized)-1].spans = spans
		}
		p.recent = others
		if len(p.cached) > 0 || slices.ContainsFunc(spans, others.Reaches) {
			rest = append(rest, p)
		}
	}
	if len(summarized) == 0 {
		return rest, nil
	}
	r.reader.summaryReads.Add(uint64(len(summarized)))
	workers := r.workers(r.workOf(selections, summarized), len(summarized), selections)
	return rest, r.inBranches(ctx, workers, func(ctx context.Context, w int, b *aggregate.Builder) error {
		return scanSummaries(ctx, b, partition(summarized, w, workers))
	})
}

// recentSpans returns the times of the selection that the recent chunks serve.
func (p *selection) recentSpans() (spans metric.Intervals) {
	for _, span := range p.spans {
		if _, recent := p.splitAtRecent(span); !recent.IsEmpty() {
			spans = append(spans, recent)
		}
	}
	return metric.Coalesce(spans, 1) // The search for rollups may have cut them.
}

func (r *collector) scanOf(p *selection, spans metric.Intervals) cache.Scan {
	scan := cache.Scan{
		Owner: p.shard.Owner(), Metric: p.metric, Series: p.ids, Spans: spans, Generation: p.durable,
		WindowMicros: r.query.Window().Width(),
	}
	if isLaterRound := r.query.Detail()&aggregate.DetailNarrow != 0; !isLaterRound { // That is no repeated query.
		scan.BytesMax = r.reader.selectorBytesMax() / int64(r.shards)
	}
	return scan
}

// workOf estimates the work of reading summaries, in samples.
func (r *collector) workOf(selections []selection, summarized []summarizedSelection) (work int64) {
	if needsValues := r.query.Detail() != 0 || !r.query.Where().IsZero(); needsValues {
		return estimateSamples(selections)
	}
	const rowsPerSample = 8 // Adding a row is quick, and merging the groups of branches is not.
	for i := range summarized {
		for _, s := range summarized[i].segments {
			work += int64(len(s.Series) + len(s.Chunks))
		}
	}
	return work / rowsPerSample
}

// idsPerStep is the range of series whose groups are looked up in a table at a time. It fits into the L2 cache.
const idsPerStep = 1 << 14

// summaryScanner adds summaries row by row. It is for one goroutine.
type summaryScanner struct {
	scatter *aggregate.Scatter
	grouper catalog.Grouper
	targets []aggregate.Target // by the grouper's numbers
	first   catalog.SeriesID   // of the current step
	numbers [idsPerStep]int32  // by ID from first on: 1 + the grouper's number, or 0 if the series is not selected
	samples chunk.Samples
}

var summaryScanners = sync.Pool{New: func() any { return new(summaryScanner) }}

func scanSummaries(ctx context.Context, b *aggregate.Builder, selections []summarizedSelection) (err error) {
	s, _ := summaryScanners.Get().(*summaryScanner)
	defer s.close()
	if s.scatter, err = b.Scatter(); err != nil {
		return err
	}
	for i := range selections {
		p := &selections[i]
		s.reset(p.view.Series(), p.query.GroupBy(), len(p.ids))
		for ids := p.ids; len(ids) > 0; {
			n := sort.Search(len(ids), func(i int) bool { return ids[i]-ids[0] >= idsPerStep })
			if err := s.addSeries(ctx, p, ids[:n]); err != nil {
				return err
			}
			ids = ids[n:]
		}
	}
	return nil
}

func (s *summaryScanner) reset(series catalog.List, groupBy []string, selected int) {
	s.grouper.Reset(series, groupBy, selected)
	clear(s.targets)
	s.targets = s.targets[:0]
}

func (s *summaryScanner) close() {
	s.scatter = nil
	s.reset(catalog.List{}, nil, 0) // They would keep the result and the series alive.
	summaryScanners.Put(s)
}

// addSeries adds the series of one step.
func (s *summaryScanner) addSeries(ctx context.Context, p *summarizedSelection, ids []catalog.SeriesID) error {
	s.first = ids[0]
	last := ids[len(ids)-1]
	clear(s.numbers[:last-s.first+1])
	for _, id := range ids {
		s.numbers[id-s.first] = 1 + s.grouper.Number(id)
	}
	s.targets = append(s.targets, make([]aggregate.Target, s.grouper.Len()-len(s.targets))...)
	for _, segment := range p.segments {
		part := segment.Between(s.first, last)
		for _, span := range p.spans {
			if !span.Overlaps(segment.Span) {
				continue
			}
			if err := workload.YieldUntil(ctx, len(part.Series)+len(part.Chunks)); err != nil {
				return err
			}
			if err := s.addPoints(&part, span); err != nil {
				return err
			}
			if err := s.addChunks(ctx, segment, part.Chunks, span); err != nil {
				return err
			}
		}
	}
	return nil
}

// open opens the target of an entry of numbers. That waits for its first sample, since empty groups count for limits.
func (s *summaryScanner) open(number int32) error {
	return s.scatter.Open(&s.targets[number-1], s.grouper.Tags(number-1))
}

func (s *summaryScanner) addPoints(points *cache.Summaries, span metric.Interval) error {
	for i, id := range points.Series {
		number, at := s.numbers[id-s.first], points.Times[i]
		if number == 0 || !span.Contains(at) {
			continue
		}
		target := &s.targets[number-1]
		if !target.IsOpen() {
			if err := s.open(number); err != nil {
				return err
			}
		}
		if s.scatter.Omits(target) {
			continue
		}
		if err := s.scatter.Add(target, at, points.Values[i]); err != nil {
			return err
		}
	}
	return nil
}

func (s *summaryScanner) addChunks(
	ctx context.Context, segment cache.Summarized, chunks []cache.Summary, span metric.Interval,
) error {
	for i := range chunks {
		c := &chunks[i]
		number := s.numbers[c.Series-s.first]
		if number == 0 || !span.Overlaps(c.Times) {
			continue
		}
		target := &s.targets[number-1]
		if !target.IsOpen() {
			if err := s.open(number); err != nil {
				return err
			}
		}
		if s.scatter.Omits(target) {
			continue
		}
		if err := s.addChunk(ctx, target, segment, c, span); err != nil {
			return err
		}
	}
	return nil
}

// addChunk adds a chunk by the first of these that suffices: its summary, its values, its samples.
func (s *summaryScanner) addChunk(
	ctx context.Context, target *aggregate.Target, segment cache.Summarized, c *cache.Summary, span metric.Interval,
) error {
	isWhole := span.Covers(c.Times) && s.scatter.IsWithinWindow(target, c.Times)
	if isWhole {
		if isEnough, err := s.scatter.AddBucket(target, c.Times.From, &c.Parts); isEnough || err != nil {
			return err
		}
	}
	if err := workload.YieldUntil(ctx, int(c.Parts.Count)); err != nil {
		return err
	}
	if isWhole {
		values, err := s.samples.DecodeValues(segment.Data(c))
		if err != nil {
			return err
		}
		return s.scatter.AddWithin(target, c.Times.From, values)
	}
	if err := s.samples.Decode(segment.Data(c)); err != nil {
		return err
	}
	inside := s.samples.Between(span.From, span.To)
	return s.scatter.AddAll(target, inside.Times, inside.Values)
}
