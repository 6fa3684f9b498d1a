package read

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/cache"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/adapters/storage/memtable"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// sampleBlock has the cached samples of a metric in one window of a file.
type sampleBlock = cache.Block[rawdata.Column]

// sampleCollector passes the series of one selector to a receiver, with their samples from files and memory. It is for
// one goroutine.
type sampleCollector struct {
	reader   *Reader
	selector int
	windows  rawdata.Windows
	to       receiver
	// cachesChunks is set if a scan uses the cache of chunks.
	cachesChunks bool
	isMedium     bool // see Reader.isMedium
	memory       *outbound.MemoryScope
	longest      int // the longest series charged to memory, in samples

	decoder
	batch        *batch // while the collector has a workspace
	chunks       []shardfile.Chunk
	columns      []rawdata.Column
	points       memtable.Points
	stored, both []memtable.Point
}

// freeSamples is the series length up to which buffers are not charged to the query: a month at 10 s.
const freeSamples = 1 << 18

var sampleCollectors = sync.Pool{New: func() any { return new(sampleCollector) }}

// newSampleCollector returns a collector, which the caller must close.
func (s *Reader) newSampleCollector(p *samplesPart, to receiver) *sampleCollector {
	c, _ := sampleCollectors.Get().(*sampleCollector)
	c.reader, c.selector, c.windows, c.to = s, p.selector, p.windows, to
	c.cachesChunks = !s.cachesSamples(p) && p.samples*typicalSampleBytes <= s.cacheBytesMax/2 && !p.isPiece
	c.isMedium = p.isMedium
	c.memory, c.longest = outbound.NewMemoryScope(p.memory), freeSamples
	return c
}

// close returns the collector to the pool, unless its buffers have grown beyond freeSamples.
func (c *sampleCollector) close() {
	c.memory.Release()
	if c.longest > freeSamples {
		return
	}
	c.reader, c.to, c.memory = nil, nil, nil
	clear(c.chunks[:cap(c.chunks)])
	clear(c.columns[:cap(c.columns)])
	sampleCollectors.Put(c)
}

// reserve charges the memory for a series of the given length. The next series reuses it.
func (c *sampleCollector) reserve(samples int) error {
	more := max(0, samples-c.longest)
	c.longest += more
	return c.memory.Take(int64(more) * rawdata.SampleBytes)
}

// add adds the series of selections, which may have no spans. blocks has the cached samples of each, or nil.
func (c *sampleCollector) add(ctx context.Context, all []selection, blocks [][]*sampleBlock) (err error) {
	for k := 0; k < len(all) && !c.to.isDone(c.selector); k++ {
		p := &all[k]
		switch {
		case blocks[k] != nil:
			err = c.addBlocks(ctx, p, blocks[k])
		case areRecent(all[k : k+1]):
			err = c.addRecent(ctx, p)
		default:
			err = c.to.scan(ctx, c, p)
		}
		if err != nil {
			return fmt.Errorf("read shard %d: %w", p.shard.ID(), err)
		}
	}
	return nil
}

// addRecent adds the series of a selection whose chunks are in memory.
func (c *sampleCollector) addRecent(ctx context.Context, p *selection) error {
	var f foundChunk
	var stored rawdata.Summary
	keep := func(f *foundChunk) error {
		if c.windows.Overlap(f.From, f.To) {
			c.chunks = append(c.chunks, f.Chunk)
			stored.Add(f.summary())
		}
		return nil
	}
	for _, id := range p.ids {
		c.chunks, stored = c.chunks[:0], rawdata.Summary{}
		for _, span := range p.spans {
			if err := p.eachRecentOf(id, span, &f, keep); err != nil {
				return err
			}
		}
		if err := c.addChunks(ctx, p, id, stored); err != nil {
			return err
		}
	}
	c.reader.recentHits.Add(uint64(len(p.spans)))
	return nil
}

// addChunks adds a series whose stored samples are in c.chunks. If the receiver defers it, their summary is enough.
func (c *sampleCollector) addChunks(
	ctx context.Context, p *selection, id catalog.SeriesID, stored rawdata.Summary,
) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if c.to.isDone(c.selector) {
		return nil
	}
	if c.to.defers(stored.Samples) {
		if recent, _ := p.view.Points(id, &c.points); len(recent) > 0 {
			stored.Add(rawdata.Summary{Samples: len(recent), First: recent[0].At, Last: recent[len(recent)-1].At})
		}
		return c.to.series(ctx, c.selector, p, id, rawdata.Series{Deferred: stored})
	}
	if err := c.reserve(stored.Samples); err != nil {
		return err
	}
	if err := c.decode(c.chunks, c.windows); err != nil {
		return err
	}
	return c.finish(ctx, p, id, c.columns[:0])
}

// addBlocks adds the series of p. blocks has their stored samples by window.
func (c *sampleCollector) addBlocks(ctx context.Context, p *selection, blocks []*sampleBlock) error {
	windows := cursors(blocks)
	for _, id := range p.ids {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		columns := c.columns[:0]
		for w := range windows {
			column, _ := windows[w].Find(id)
			if column == nil || column.Len() == 0 {
				continue
			}
			for _, piece := range p.spans {
				lo := column.From(0, piece.From)
				if hi := column.From(lo, piece.To+1); lo < hi {
					columns = append(columns, column.Slice(lo, hi))
				}
			}
		}
		c.samples.Reset()
		if err := c.finish(ctx, p, id, columns); err != nil {
			return err
		}
	}
	return nil
}

// finish merges a series' stored samples, which are either in columns or in c.samples, with those of the memtable and
// passes it to the receiver.
func (c *sampleCollector) finish(
	ctx context.Context, p *selection, id catalog.SeriesID, columns []rawdata.Column,
) error {
	recent, effects := p.view.Points(id, &c.points)
	if len(recent) > 0 && c.reaches(columns, recent[0].At) {
		columns = append(columns, rawdata.ColumnOf(c.samples.Times, c.samples.Values))
		c.stored = c.stored[:0]
		for i := range columns {
			c.stored = appendPoints(c.stored, &columns[i], 0, columns[i].Len())
		}
		c.both = memtable.Overlay(c.both, c.stored, recent, effects)
		columns, recent = columns[:0], c.both
		c.samples.Reset()
	}
	memtable.AppendSamples(&c.samples, recent)
	if err := c.reserve(c.samples.Len()); err != nil {
		return err
	}
	switch {
	case c.samples.Len() == 0:
	case c.to.retainsColumns():
		columns = append(columns, rawdata.NewColumn(c.samples.Times, slices.Clone(c.samples.Values)))
	default:
		columns = append(columns, rawdata.ColumnOf(c.samples.Times, c.samples.Values))
	}
	c.columns = columns
	if len(columns) == 0 {
		return nil
	}
	if c.to.retainsColumns() {
		columns = slices.Clone(columns)
	}
	return c.to.series(ctx, c.selector, p, id, rawdata.Series{Columns: columns})
}

// reaches reports whether a stored sample is at a time or later.
func (c *sampleCollector) reaches(columns []rawdata.Column, at int64) bool {
	if n := len(columns); n > 0 {
		return columns[n-1].At(columns[n-1].Len()-1) >= at
	}
	return c.samples.Len() > 0 && c.samples.Times[c.samples.Len()-1] >= at
}
