package read

import (
	"context"
	"math"
	"runtime"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/cache"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
)

// scanInMemory adds selections whose chunks are in memory. hours is nil, or has those of each selection's windows.
func (r *collector) scanInMemory(
	ctx context.Context, selections []selection, hours [][]*cache.Block[cache.Hours], overlay bool,
) error {
	for i := range selections {
		r.reader.countRecentHit(&selections[i])
	}
	if !overlay && hours == nil && r.query.CanScatter() {
		var err error
		if selections, err = r.addSummaries(ctx, selections); err != nil || len(selections) == 0 {
			return err
		}
	}
	workers := r.workers(estimateSamples(selections), runtime.GOMAXPROCS(0), selections)
	return r.inBranches(ctx, workers, func(ctx context.Context, w int, b *aggregate.Builder) error {
		s := newScanner(r.query, b, overlay)
		defer s.close()
		for i := range selections {
			if hours != nil {
				s.hours = cursors(hours[i])
			}
			p := &selections[i]
			// The workers take turns at the larger part, since a shard may have only one series.
			if err := s.addInMemory(ctx, p, partition(p.ids, (w+i)%workers, workers)); err != nil {
				return err
			}
		}
		return nil
	})
}

// scanFiles adds a selection series by series, reading its files in batches unless its chunks are in memory.
func (r *collector) scanFiles(ctx context.Context, s *scanner, all *selection, shouldCache bool) error {
	if all.isInMemory() {
		r.reader.countRecentHit(all)
		return s.addInMemory(ctx, all, all.ids)
	}
	return r.reader.inBatches(ctx, *all, func(w *workspace, p *selection) (err error) {
		if shouldCache {
			err = r.reader.cacheChunks(ctx, &w.batch, p)
		} else {
			err = r.reader.loadBatch(ctx, &w.batch, []selection{*p}, r.reader.batchBytes())
		}
		switch {
		case p.isTooLong(err):
			w.isOversized = true
			return r.scanLongSeries(ctx, s, &w.batch, p)
		case err != nil:
			return err
		case shouldCache:
			return s.addInMemory(ctx, p, p.ids)
		}
		for k, id := range p.ids {
			s.chunks = w.batch.appendChunks(s.chunks[:0], &w.batch.series[k])
			if err := s.addSeries(ctx, p, id); err != nil {
				return err
			}
		}
		return nil
	})
}

// scanLongSeries adds the only series of a selection, window by window.
func (r *collector) scanLongSeries(ctx context.Context, s *scanner, b *batch, p *selection) error {
	s.begin(p, p.ids[0])
	for _, w := range p.windows() {
		if err := r.reader.loadBatch(ctx, b, []selection{p.inWindow(w)}, math.MaxInt); err != nil {
			return err
		}
		s.chunks = b.appendChunks(s.chunks[:0], &b.series[0])
		if err := s.addChunks(ctx); err != nil {
			return err
		}
	}
	return s.end()
}
