package read

import (
	"context"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/cache"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
)

// chunkBlock has the cached chunks of a metric in one window of a file.
type chunkBlock = cache.Block[cache.Chunks]

// findCached sets p.cached if the cache has all chunks of p. Otherwise it reports whether to cache them now.
func (s *Reader) findCached(p *selection, admit admission) (shouldCache bool) {
	if admit == admitNever || p.isInMemory() {
		return false
	}
	w := newLookup[cache.Chunks](s, []selection{*p})
	if w.missing == 0 {
		p.cached = w.blocks[0]
		return false
	}
	missing, _ := w.missingSelections([]selection{*p})
	return admit == admitFirst || w.missing < len(w.windows[0]) || s.queriedBefore(missing)
}

// cacheChunks sets p.cached. It reads the windows that the cache lacks into b and adds them to the cache, or returns
// errBatchFull. A single series that exceeds a batch is read window by window.
func (s *Reader) cacheChunks(ctx context.Context, b *batch, p *selection) error {
	if err := s.cacheBatch(ctx, b, p); !p.isTooLong(err) {
		return err
	}
	var blocks []*chunkBlock
	bytes := int64(0)
	for _, window := range p.olderWindows() {
		part := p.inWindow(window)
		if err := s.cacheBatch(ctx, b, &part); err != nil {
			return err
		}
		bytes += int64(b.bytes())
		if bytes >= s.selectorBytesMax() {
			return errBatchFull
		}
		blocks = append(blocks, part.cached...)
	}
	p.cached = blocks
	return nil
}

// cacheBatch is cacheChunks with a single load.
func (s *Reader) cacheBatch(ctx context.Context, b *batch, p *selection) error {
	w := newLookup[cache.Chunks](s, []selection{*p})
	missing, _ := w.missingSelections([]selection{*p})
	if err := s.loadBatch(ctx, b, missing, s.batchBytes()); err != nil {
		return err
	}
	for i := range missing {
		gap := &missing[i]
		blocks := b.blocks(gap, func(k int) int { return i*len(p.ids) + k })
		if err := w.fill(s, gap, 0, gap.windows(), blocks); err != nil {
			return err
		}
	}
	p.cached = w.blocks[0]
	return nil
}

// blocks returns a block for each window of p, whose chunks the batch has. indexOf returns the batch's index of the
// k-th series of p.
func (b *batch) blocks(p *selection, indexOf func(k int) int) []*chunkBlock {
	windows := p.windows()
	items := byWindow[cache.Chunks](p, windows)
	for k := range p.ids {
		b.scratch = b.appendChunks(b.scratch[:0], &b.series[indexOf(k)])
		shardfile.SortChunks(b.scratch)
		rest := b.scratch
		for i, window := range windows {
			n := 0
			for n < len(rest) && rest[n].From <= window.Span().To {
				n++
			}
			items[i][k], rest = cache.NewChunks(rest[:n]), rest[n:]
		}
	}
	return blocksOf(p, windows, items)
}

// isInMemory reports whether the recent chunks and the cached ones have all that the selection needs.
func (p *selection) isInMemory() bool {
	return p.cached != nil || len(p.spans) == 0 || p.isRecent(p.spans[0])
}

func areInMemory(selections []selection) bool {
	for i := range selections {
		if !selections[i].isInMemory() {
			return false
		}
	}
	return true
}

// countRecentHit counts the read of a selection that is in memory. The cache counts its own hits.
func (s *Reader) countRecentHit(p *selection) {
	if p.cached == nil {
		s.recentHits.Add(uint64(len(p.spans)))
	}
}

// eachInMemory sets f to each chunk of a series in the spans of p, which must be in memory, and calls use. The chunks'
// data stays valid.
func (p *selection) eachInMemory(id catalog.SeriesID, f *foundChunk, use func(*foundChunk) error) error {
	for _, block := range p.cached {
		cursor := block.Cursor()
		if chunks, _ := cursor.Find(id); chunks != nil {
			if err := p.eachCached(chunks, f, use); err != nil {
				return err
			}
		}
	}
	for _, span := range p.spans {
		if _, recent := p.splitAtRecent(span); !recent.IsEmpty() {
			if err := p.eachRecentOf(id, recent, f, use); err != nil {
				return err
			}
		}
	}
	return nil
}

// eachCached is eachInMemory for the chunks of one window, up to the time at which the recent ones begin.
func (p *selection) eachCached(chunks *cache.Chunks, f *foundChunk, use func(*foundChunk) error) error {
	for one := range chunks.All() {
		for _, span := range p.spans {
			if !span.Overlaps(one.Interval) {
				continue
			}
			older, _ := p.splitAtRecent(span)
			f.Chunk = one
			if err := f.emit(older, use); err != nil {
				return err
			}
		}
	}
	return nil
}
