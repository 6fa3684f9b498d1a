package read

import (
	"context"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/cache"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

// chunkBlock has the cached chunks of a metric in one window of a file.
type chunkBlock = cache.Block[cache.Chunks]

// cacheChunks returns the chunks of a selection by window. It reads the windows that the cache lacks and adds them to
// it, unless they are more than a batch.
func (c *sampleCollector) cacheChunks(ctx context.Context, p selection) ([]*chunkBlock, error) {
	w := newLookup[cache.Chunks](c.reader, []selection{p})
	missing, _ := w.missingSelections([]selection{p})
	b, most := c.batch, c.reader.batchBytes()
	b.reset(len(p.ids))
	if len(missing) == 0 {
		return w.blocks[0], nil
	}
	err := c.reader.eachChunk(ctx, missing, func(f *foundChunk) error {
		b.add(&b.series[f.index], f)
		b.series[f.index].Add(f.summary())
		if b.bytes() > most {
			return errBatchFull
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	gap := &missing[0]
	windows := gap.windows()
	items := byWindow[cache.Chunks](gap, windows)
	for k := range p.ids {
		c.chunks = b.appendChunks(c.chunks[:0], &b.series[k])
		shardfile.SortChunks(c.chunks)
		rest := c.chunks
		for i, window := range windows {
			n := 0
			for n < len(rest) && rest[n].From <= window.Span().To {
				n++
			}
			items[i][k], rest = cache.NewChunks(rest[:n]), rest[n:]
		}
	}
	return w.blocks[0], w.fill(c.reader, gap, 0, windows, blocksOf(gap, windows, items))
}

// addCachedChunks adds the series of a selection. blocks has their chunks by window.
func (c *sampleCollector) addCachedChunks(
	ctx context.Context, p *selection, blocks []*chunkBlock, skip skipFunc,
) error {
	windows := cursors(blocks)
	for k := 0; k < len(p.ids) && !c.to.isDone(c.selector); k++ {
		var stored rawdata.Summary
		c.chunks = c.chunks[:0]
		for w := range windows {
			chunks, _ := windows[w].Find(p.ids[k])
			if chunks == nil {
				continue
			}
			for one := range chunks.All() {
				whole := one.Interval
				for _, span := range p.spans {
					piece := whole.Intersect(span)
					if !piece.IsEmpty() && c.needs(p.ids[k], piece, skip) {
						one.Interval = piece
						c.chunks = append(c.chunks, one)
						stored.Add(summaryOf(one.Count, whole, piece))
					}
				}
			}
		}
		if err := c.addChunks(ctx, p, p.ids[k], stored); err != nil {
			return err
		}
	}
	return nil
}
