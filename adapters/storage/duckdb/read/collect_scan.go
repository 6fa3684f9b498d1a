package read

import (
	"context"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// skipFunc reports whether the samples of a series in a span are not needed.
type skipFunc func(id catalog.SeriesID, s metric.Interval) bool

// scan adds the series of a selection from its file, or from cached chunks. skip may be nil.
func (c *sampleCollector) scan(ctx context.Context, all selection, skip skipFunc) error {
	if len(all.spans) == 0 {
		return c.addInMemory(ctx, &all, skip)
	}
	shouldCache := c.reader.findCached(&all, c.admit)
	if all.isInMemory() {
		return c.reader.inWorkspace(ctx, func(w *workspace) error {
			defer c.borrow(w)()
			return c.addInMemory(ctx, &all, skip)
		})
	}
	return c.reader.inBatches(ctx, all, func(w *workspace, p *selection) error {
		if c.to.isDone(c.selector) {
			return nil
		}
		defer c.borrow(w)()
		if shouldCache {
			err := c.reader.cacheChunks(ctx, &w.batch, p)
			if err == nil {
				return c.addInMemory(ctx, p, skip)
			}
			if !p.isTooLong(err) {
				return err
			}
			shouldCache = false
		}
		return c.scanBatch(ctx, &w.batch, p, skip)
	})
}

// borrow makes the collector decode into the buffers of a workspace, until giveBack is called.
func (c *sampleCollector) borrow(w *workspace) (giveBack func()) {
	c.decoder, w.decoder = w.decoder, c.decoder
	return func() {
		c.decoder, w.decoder = w.decoder, c.decoder
		w.isOversized = c.excessBytes > 0 || c.longest > freeSamples
		_ = c.memory.Take(-int64(c.excessBytes)) // returning memory never fails
		c.excessBytes = 0
	}
}

// scanBatch adds the series of a selection, or none of them if it returns errBatchFull.
func (c *sampleCollector) scanBatch(ctx context.Context, b *batch, p *selection, skip skipFunc) error {
	if err := c.load(ctx, b, p, skip); err != nil {
		return err
	}
	for k := 0; k < len(p.ids) && !c.to.isDone(c.selector); k++ {
		s := &b.series[k]
		c.chunks = b.appendChunks(c.chunks[:0], s)
		if err := c.addChunks(ctx, p, p.ids[k], s.Summary); err != nil {
			return err
		}
	}
	return nil
}

// narrow narrows a chunk to the slots of its series, and reports whether the query needs samples of it.
func (c *sampleCollector) narrow(p *selection, f *foundChunk, skip skipFunc) bool {
	id := p.ids[f.index]
	f.Interval = p.view.Slots(id).Narrow(f.Interval)
	return !f.IsEmpty() && c.windows.Overlap(f.From, f.To) && (skip == nil || !skip(id, f.Interval))
}

// load replaces the batch with the needed chunks of a selection. For a series that the receiver defers, it keeps only
// some chunks. A single series may exceed the batch, which is charged to the query.
func (c *sampleCollector) load(ctx context.Context, b *batch, p *selection, skip skipFunc) error {
	const growth = 1 << 20
	most := c.reader.batchBytes()
	b.reset(len(p.ids))
	return c.reader.eachChunk(ctx, []selection{*p}, func(f *foundChunk) error {
		if !c.narrow(p, f, skip) {
			return nil
		}
		s := &b.series[f.index]
		if s.Samples == 0 || !c.to.defers(s.Samples) {
			b.add(s, f)
		}
		s.Add(f.summary())
		switch excess := b.bytes() - most; {
		case excess <= 0:
		case len(p.ids) > 1:
			return errBatchFull
		case excess > c.excessBytes:
			if err := c.memory.Take(growth); err != nil {
				return err
			}
			c.excessBytes += growth
		}
		return nil
	})
}
