package read

import (
	"context"
	"runtime"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/cache"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/adapters/storage/memtable"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

// stepMax is the number of samples added at once, between two checks of the context. They fit into the L1 cache.
const stepMax = 2048

// decoded is decoded data of selections, by selection and window.
type decoded struct {
	selections []selection
	samples    [][]*cache.Block[rawdata.Column]
	hours      [][]*cache.Block[cache.Hours] // of the same windows, or nil
}

// scan adds decoded samples. With overlay it merges them in order with those in the memtable.
func (r *collector) scan(ctx context.Context, in decoded, overlay bool) error {
	workers := r.workers(samplesIn(in), runtime.GOMAXPROCS(0), in.selections)
	return r.inBranches(ctx, workers, func(ctx context.Context, w int, b *aggregate.Builder) error {
		return newScanner(r.query, b, overlay).addPartition(ctx, in, w, workers)
	})
}

// samplesIn estimates the samples of the selected series, assuming that all series in a block have equally many.
func samplesIn(in decoded) (n int64) {
	for i, of := range in.samples {
		for _, b := range of {
			n += b.Samples() * int64(min(len(in.selections[i].ids), b.Len())) / int64(max(1, b.Len()))
		}
	}
	return n
}

// scanner adds columns to a builder, on one goroutine.
type scanner struct {
	query   aggregate.Query
	builder *aggregate.Builder
	overlay bool

	recent  []memtable.Point // the series' samples in the memtable that are not added yet
	effects []memtable.Effect

	times  []int64
	values []float64
	points memtable.Points
	parts  catalog.Parts
	stored []memtable.Point
	both   []memtable.Point
}

func newScanner(q aggregate.Query, b *aggregate.Builder, overlay bool) *scanner {
	return &scanner{query: q, builder: b, overlay: overlay}
}

// addPartition adds the n-th of several equal partitions of the series.
func (s *scanner) addPartition(ctx context.Context, in decoded, n, of int) error {
	for i := range in.selections {
		p := &in.selections[i]
		columns := cursors(in.samples[i])
		var hours []cache.Cursor[cache.Hours]
		if in.hours != nil {
			hours = cursors(in.hours[i])
		}
		for _, id := range partition(p.ids, n, of) {
			err := s.seriesOf(ctx, p, id, len(columns), func(w int) (c *rawdata.Column, h *cache.Hours, err error) {
				c, _ = columns[w].Find(id)
				if c != nil && hours != nil {
					h, _ = hours[w].Find(id)
				}
				return c, h, nil
			})
			if err != nil {
				return err
			}
		}
	}
	return nil
}

func cursors[T cache.Content](blocks []*cache.Block[T]) []cache.Cursor[T] {
	all := make([]cache.Cursor[T], len(blocks))
	for i, b := range blocks {
		all[i] = b.Cursor()
	}
	return all
}

// seriesOf adds a series' samples. column returns them for each of the selection's windows, nil for none, and the hours
// there if they are known.
func (s *scanner) seriesOf(
	ctx context.Context, p *selection, id catalog.SeriesID, windows int,
	column func(w int) (*rawdata.Column, *cache.Hours, error),
) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	s.recent, s.effects = nil, nil
	if s.overlay {
		s.recent, s.effects = p.view.Points(id, &s.points)
	}
	var fold *aggregate.Fold
	for w := range windows {
		c, hours, err := column(w)
		if err != nil {
			return err
		}
		if c == nil || c.Len() == 0 {
			continue
		}
		if fold == nil {
			if fold, err = s.fold(p, id); err != nil {
				return err
			}
		}
		if err := s.window(ctx, fold, p.spans, c, hours); err != nil {
			return err
		}
	}
	if len(s.recent) == 0 {
		return nil
	}
	if fold == nil {
		var err error
		if fold, err = s.fold(p, id); err != nil {
			return err
		}
	}
	return s.addPoints(fold, s.recent)
}

func (s *scanner) fold(p *selection, id catalog.SeriesID) (*aggregate.Fold, error) {
	return p.view.Fold(s.builder, id, &s.parts)
}

// window adds the samples of a column that lie in spans.
func (s *scanner) window(
	ctx context.Context, fold *aggregate.Fold, spans metric.Intervals, c *rawdata.Column, hours *cache.Hours,
) error {
	for _, piece := range spans {
		lo := c.From(0, piece.From)
		hi := c.From(lo, piece.To+1)
		if lo == hi {
			continue
		}
		var err error
		if hours != nil {
			err = s.addHours(ctx, fold, piece, c, lo, hi, *hours)
		} else {
			err = s.addPiece(ctx, fold, c, lo, hi)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// addHours adds samples lo to hi, exclusive, of a column, hour by hour. Where the hour's partial is enough the samples
// are not read.
func (s *scanner) addHours(
	ctx context.Context, fold *aggregate.Fold, piece metric.Interval, c *rawdata.Column, lo, hi int, hours cache.Hours,
) error {
	for i := range hours {
		h := &hours[i]
		if h.Start+shardfile.HourMicros <= piece.From {
			continue
		}
		if h.Start > piece.To {
			break
		}
		end := h.Start + shardfile.HourMicros
		next := min(hi, c.From(lo, end))
		// Partials do not count what is not finite, so equal numbers alone do not mean that these are the hour's
		// samples.
		all := piece.From <= h.Start && end-1 <= piece.To
		var err error
		if all && uint64(next-lo) == h.Partial.Count() {
			err = addHour(fold, metric.Timestamp(h.Start), h.Partial, c.Values()[lo:next])
		} else {
			err = s.addColumn(ctx, fold, c, lo, next)
		}
		if err != nil {
			return err
		}
		lo = next
	}
	return nil
}

// addHour adds the values of an hour, unless their partial is enough.
func addHour(fold *aggregate.Fold, start metric.Timestamp, p aggregate.Partial, values []float64) error {
	if enough, err := fold.AddBucket(start, p); enough || err != nil {
		return err
	}
	return fold.AddOpened(start, p, values)
}

// addPiece adds samples lo to hi, exclusive, of a column, and the recent samples before and between them.
func (s *scanner) addPiece(ctx context.Context, fold *aggregate.Fold, c *rawdata.Column, lo, hi int) error {
	before := upTo(s.recent, c.At(lo)-1)
	during := before + upTo(s.recent[before:], c.At(hi-1))
	if err := s.addPoints(fold, s.recent[:before]); err != nil {
		return err
	}
	recent, effects := s.recent[before:during], s.effects
	s.recent = s.recent[during:]
	if effects != nil {
		effects, s.effects = effects[before:during], effects[during:]
	}
	if len(recent) == 0 {
		return s.addColumn(ctx, fold, c, lo, hi)
	}
	return s.addBoth(fold, c, lo, hi, recent, effects)
}

// upTo returns the number of points, ascending, that are not after at.
func upTo(points []memtable.Point, at int64) int {
	n := 0
	for n < len(points) && points[n].At <= at {
		n++
	}
	return n
}

// addColumn adds samples lo to hi, exclusive, of a column.
func (s *scanner) addColumn(ctx context.Context, fold *aggregate.Fold, c *rawdata.Column, lo, hi int) error {
	window, ordered := s.query.Window(), s.query.Ordered()
	for lo < hi {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		next := min(lo+stepMax, hi)
		var err error
		if ordered {
			s.times = slices.Grow(s.times[:0], next-lo)
			err = fold.AddAll(c.Times(lo, next, s.times), c.Values()[lo:next])
		} else {
			at := metric.Timestamp(c.At(lo))
			if !window.IsZero() {
				next = min(next, c.From(lo, int64(window.End(window.Start(at)))))
			}
			err = fold.AddWithin(at, c.Values()[lo:next])
		}
		if err != nil {
			return err
		}
		lo = next
	}
	return nil
}

// addPoints adds samples of the memtable.
func (s *scanner) addPoints(fold *aggregate.Fold, points []memtable.Point) error {
	for len(points) > 0 {
		n := min(len(points), stepMax)
		s.times, s.values = s.times[:0], s.values[:0]
		for _, p := range points[:n] {
			s.times, s.values = append(s.times, p.At), append(s.values, p.Value)
		}
		if err := fold.AddAll(s.times, s.values); err != nil {
			return err
		}
		points = points[n:]
	}
	return nil
}

// addBoth adds samples of a column and of the memtable whose times overlap.
func (s *scanner) addBoth(
	fold *aggregate.Fold, c *rawdata.Column, lo, hi int, recent []memtable.Point, effects []memtable.Effect,
) error {
	s.stored = appendPoints(s.stored[:0], c, lo, hi)
	s.both = memtable.Overlay(s.both, s.stored, recent, effects)
	return s.addPoints(fold, s.both)
}

// appendPoints appends samples lo to hi, exclusive, of a column.
func appendPoints(points []memtable.Point, c *rawdata.Column, lo, hi int) []memtable.Point {
	for i := lo; i < hi; i++ {
		points = append(points, memtable.Point{At: c.At(i), Value: c.Values()[i]})
	}
	return points
}
