package read

import (
	"context"
	"math"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/cache"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

// uncachedSamplesMax bounds the samples read at once for a query that needs them in order and cannot be served from the
// cache. One series in one window may exceed it.
const uncachedSamplesMax = 1 << 19

// uncachedSteps returns how many uncached steps and scan batches (batch.go) may run at once. Their memory is not
// charged to any query, so it scales with the cache size, and thus with the machine. With enough memory, one query
// cannot take all slots.
func uncachedSteps(cacheBytesMax int64, threads int) int {
	const stepBytes = 16 << 20
	return max(2, min(2*threads, int(cacheBytesMax/stepBytes)))
}

// scanUncached reads the samples of selections in steps and adds them, without caching them.
func (r *collector) scanUncached(ctx context.Context, selections []selection, overlay bool) error {
	counts, err := r.reader.count(ctx, selections)
	if err != nil {
		return err
	}
	var step []selection
	budget := int64(uncachedSamplesMax)
	flush := func() error {
		err := r.uncachedStep(ctx, step, overlay)
		step, budget = nil, uncachedSamplesMax
		return err
	}
	for i := range selections {
		p := &selections[i]
		first := 0
		for k := range p.ids {
			n := counts[i][k]
			if n > budget && (k > first || len(step) > 0) {
				if k > first {
					step = append(step, p.withSeries(p.ids[first:k]))
				}
				if err := flush(); err != nil {
					return err
				}
				first = k
			}
			if n <= uncachedSamplesMax {
				budget -= n
				continue
			}
			if err := r.uncachedSeries(ctx, p.withSeries(p.ids[k:k+1]), overlay); err != nil {
				return err
			}
			first = k + 1
		}
		if first < len(p.ids) {
			step = append(step, p.withSeries(p.ids[first:]))
		}
	}
	return flush()
}

// withSeries returns the selection with these of its series.
func (p *selection) withSeries(ids []catalog.SeriesID) selection {
	some := *p
	some.ids = ids
	return some
}

// uncachedStep reads whole series.
func (r *collector) uncachedStep(ctx context.Context, selections []selection, overlay bool) error {
	if len(selections) == 0 {
		return nil
	}
	release, err := r.reader.awaitUncached(ctx)
	if err != nil {
		return err
	}
	defer release()
	blocks, err := r.reader.loadSamples(ctx, selections, math.MaxInt64, (*selection).hull)
	if err != nil {
		return err
	}
	return r.scan(ctx, decoded{selections: selections, samples: blocks}, overlay)
}

// uncachedSeries reads one long series, window by window.
func (r *collector) uncachedSeries(ctx context.Context, p selection, overlay bool) error {
	release, err := r.reader.awaitUncached(ctx)
	if err != nil {
		return err
	}
	defer release()
	windows := p.windows()
	s := newScanner(r.query, r.builder, overlay)
	return s.seriesOf(ctx, &p, p.ids[0], len(windows), func(w int) (*rawdata.Column, *cache.Hours, error) {
		part := p.inWindow(windows[w])
		blocks, err := r.reader.loadSamples(ctx, []selection{part}, math.MaxInt64, (*selection).hull)
		if err != nil {
			return nil, nil, err
		}
		cursor := blocks[0][0].Cursor()
		column, _ := cursor.Find(p.ids[0])
		return column, nil, nil
	})
}

// inWindow returns the part of the selection that lies in a window.
func (p *selection) inWindow(w shardfile.Window) selection {
	part := *p
	part.spans = p.spans.Intersect(w.Span())
	return part
}

// awaitUncached waits until another step may run. Their number is bounded because each keeps its samples in memory.
func (s *Reader) awaitUncached(ctx context.Context) (release func(), err error) {
	select {
	case s.uncached <- struct{}{}:
		return func() { <-s.uncached }, nil
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}
