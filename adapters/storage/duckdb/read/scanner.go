package read

import (
	"context"
	"math"
	"slices"
	"sync"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/adapters/storage/chunk"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/cache"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/adapters/storage/memtable"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/workload"
)

// stepMax is the number of the memtable's samples that are added at once. They fit into the L1 cache.
const stepMax = 2048

// scanner adds the samples of one series after another to a builder, in order. It is for one goroutine.
type scanner struct {
	query   aggregate.Query
	builder *aggregate.Builder
	overlay bool                        // merge the stored samples with those of the memtable
	hours   []cache.Cursor[cache.Hours] // by window; if set, they replace samples where that is enough

	// Of the current series:
	view    *memtable.View
	id      catalog.SeriesID
	fold    *aggregate.Fold  // nil before its first sample
	recent  []memtable.Point // its samples in the memtable that are not added yet
	effects []memtable.Effect

	*scanBuffers
}

type scanBuffers struct {
	decoder
	chunks       []shardfile.Chunk
	covered      metric.Intervals // the hours of the current series that were added as partials
	points       memtable.Points
	parts        catalog.Parts
	stored, both []memtable.Point
}

var scanBufferPool = sync.Pool{New: func() any { return new(scanBuffers) }}

// newScanner returns a scanner, which the caller must close.
func newScanner(q aggregate.Query, b *aggregate.Builder, overlay bool) *scanner {
	buffers, _ := scanBufferPool.Get().(*scanBuffers)
	return &scanner{query: q, builder: b, overlay: overlay, scanBuffers: buffers}
}

func (s *scanner) close() {
	clear(s.chunks[:cap(s.chunks)]) // They would keep evicted blocks alive.
	scanBufferPool.Put(s.scanBuffers)
}

// addInMemory adds some series of a selection whose chunks are in memory.
func (s *scanner) addInMemory(ctx context.Context, p *selection, ids []catalog.SeriesID) error {
	var f foundChunk
	keep := func(f *foundChunk) error {
		s.chunks = append(s.chunks, f.Chunk)
		return nil
	}
	for _, id := range ids {
		s.chunks = s.chunks[:0]
		if err := p.eachInMemory(id, &f, keep); err != nil {
			return err
		}
		if err := s.addSeries(ctx, p, id); err != nil {
			return err
		}
	}
	return nil
}

// addSeries adds a series whose stored samples are in s.chunks.
func (s *scanner) addSeries(ctx context.Context, p *selection, id catalog.SeriesID) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	workload.Yield(workload.PerSeries)
	s.begin(p, id)
	if err := s.addHours(p.spans); err != nil {
		return err
	}
	if err := s.addChunks(ctx); err != nil {
		return err
	}
	return s.end()
}

// end completes the current series after its stored samples.
func (s *scanner) end() error {
	if s.view.CountsWithoutSamples(s.id) {
		if err := s.openFold(); err != nil {
			return err
		}
	}
	return s.addPoints(s.recent)
}

// begin makes a series the current one.
func (s *scanner) begin(p *selection, id catalog.SeriesID) {
	s.view, s.id = p.view, id
	s.fold = nil
	s.covered = s.covered[:0]
	s.recent, s.effects = nil, nil
	if s.overlay {
		s.recent, s.effects = p.view.Points(id, &s.points)
	}
}

func (s *scanner) openFold() (err error) {
	if s.fold == nil {
		s.fold, err = s.view.Fold(s.builder, s.id, &s.parts)
	}
	return err
}

// addHours adds the whole hours in spans whose partials are enough, and removes the chunks that they cover.
func (s *scanner) addHours(spans metric.Intervals) error {
	for w := range s.hours {
		hours, _ := s.hours[w].Find(s.id)
		if hours == nil {
			continue
		}
		workload.Yield(len(*hours))
		for i := range *hours {
			if err := s.addHour(&(*hours)[i], spans); err != nil {
				return err
			}
		}
	}
	if len(s.covered) > 0 {
		s.chunks = slices.DeleteFunc(s.chunks, func(c shardfile.Chunk) bool { return s.covered.Covers(c.Interval) })
	}
	return nil
}

func (s *scanner) addHour(h *cache.Hour, spans metric.Intervals) error {
	hour := metric.Interval{From: h.Start, To: h.Start + shardfile.HourMicros - 1}
	if !spans.Covers(hour) {
		return nil
	}
	if err := s.openFold(); err != nil {
		return err
	}
	if isEnough, err := s.fold.AddBucket(hour.First(), h.Partial); !isEnough || err != nil {
		return err
	}
	if n := len(s.covered); n > 0 && s.covered[n-1].To+1 == hour.From {
		s.covered[n-1].To = hour.To
	} else {
		s.covered = append(s.covered, hour)
	}
	return nil
}

// addChunks adds the samples of s.chunks, except those in covered hours.
func (s *scanner) addChunks(ctx context.Context) error {
	covered := s.covered
	return s.sorter.Each(s.chunks, func(piece chunk.Samples) error {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		last := piece.Times[piece.Len()-1]
		for ; len(covered) > 0 && covered[0].From <= last; covered = covered[1:] {
			if err := s.addPiece(piece.Between(math.MinInt64, covered[0].From-1)); err != nil {
				return err
			}
			if covered[0].To >= last {
				return nil
			}
			piece = piece.Between(covered[0].To+1, last)
		}
		return s.addPiece(piece)
	})
}

// addPiece adds stored samples, and those of the memtable before and between them.
func (s *scanner) addPiece(piece chunk.Samples) error {
	if piece.Len() == 0 {
		return nil
	}
	n := upTo(s.recent, piece.Times[piece.Len()-1])
	if n == 0 {
		return s.addSamples(piece)
	}
	s.stored = appendPoints(s.stored[:0], piece)
	s.both = memtable.Overlay(s.both, s.stored, s.recent[:n], s.effects)
	s.recent = s.recent[n:]
	if s.effects != nil {
		s.effects = s.effects[n:]
	}
	return s.addPoints(s.both)
}

// upTo returns the number of points, ascending, that are not after at.
func upTo(points []memtable.Point, at int64) int {
	n := 0
	for n < len(points) && points[n].At <= at {
		n++
	}
	return n
}

func (s *scanner) addPoints(points []memtable.Point) error {
	for some := range slices.Chunk(points, stepMax) {
		memtable.SetSamples(&s.samples, some)
		if err := s.addSamples(s.samples); err != nil {
			return err
		}
	}
	return nil
}

// addSamples adds at least one sample.
func (s *scanner) addSamples(samples chunk.Samples) error {
	if err := s.openFold(); err != nil {
		return err
	}
	if s.query.Window().IsZero() && !s.query.Ordered() {
		return s.fold.AddWithin(metric.Timestamp(samples.Times[0]), samples.Values)
	}
	return s.fold.AddAll(samples.Times, samples.Values)
}

func appendPoints(points []memtable.Point, samples chunk.Samples) []memtable.Point {
	for i, at := range samples.Times {
		points = append(points, memtable.Point{At: at, Value: samples.Values[i]})
	}
	return points
}
