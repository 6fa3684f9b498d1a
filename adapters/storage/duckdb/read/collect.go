package read

import (
	"context"
	"fmt"
	"math"
	"slices"
	"sync"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalogue"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/cache"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/adapters/storage/memtable"
	"github.com/raftmetrics/raftmetrics/domain/rawdata"
)

// useSeries takes the samples of a series that has some.
type useSeries func(p *selection, id catalogue.SeriesID, columns []rawdata.Column) error

// sampleCollector collects the samples of series, from files and memory.
type sampleCollector struct {
	reader *Reader
	use    useSeries
	keep   bool // columns stay valid after use

	unpacker
	packs        []shardfile.Pack
	columns      []rawdata.Column
	points       memtable.Points
	stored, both []memtable.Point
}

var sampleCollectors = sync.Pool{New: func() any { return new(sampleCollector) }}

// newSampleCollector returns a collector, which the caller must close.
func (s *Reader) newSampleCollector(keep bool, use useSeries) *sampleCollector {
	c, _ := sampleCollectors.Get().(*sampleCollector)
	c.reader, c.keep, c.use = s, keep, use
	return c
}

// close keeps the collector's memory for the next one.
func (c *sampleCollector) close() {
	c.reader, c.use = nil, nil
	clear(c.packs[:cap(c.packs)])
	clear(c.columns[:cap(c.columns)])
	sampleCollectors.Put(c)
}

// add adds the series of selections, which may have no spans, shard by shard. found has the blocks of those with spans as far as
// they are known.
func (c *sampleCollector) add(ctx context.Context, all []selection, found [][]*cache.Block[rawdata.Column]) (err error) {
	if len(found) == 0 || slices.ContainsFunc(found, func(of []*cache.Block[rawdata.Column]) bool { return len(of) == 0 || slices.Contains(of, nil) }) {
		found = nil
		if stored := withSpans(all); !areFewRecent(stored) {
			if found, err = c.reader.samples(ctx, stored); err != nil {
				return err
			}
		}
	}
	for k := range all {
		p := &all[k]
		switch {
		case found != nil && len(p.spans) > 0:
			err = c.addBlocks(ctx, p, found[0])
			found = found[1:]
		case areRecent(all[k : k+1]):
			err = c.addRecent(ctx, p)
		default:
			err = c.uncached(ctx, p)
		}
		if err != nil {
			return fmt.Errorf("read shard %d: %w", p.shard.ID(), err)
		}
	}
	return nil
}

// addRecent adds the series of a selection whose packs are in memory.
func (c *sampleCollector) addRecent(ctx context.Context, p *selection) error {
	var f found
	keep := func(f *found) error { c.packs = append(c.packs, f.Pack); return nil }
	for _, id := range p.ids {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		c.packs = c.packs[:0]
		for _, span := range p.spans {
			if err := p.eachRecentOf(id, span, &f, keep); err != nil {
				return err
			}
		}
		if err := c.unpack(c.packs); err != nil {
			return err
		}
		if err := c.finish(p, id, c.columns[:0]); err != nil {
			return err
		}
	}
	c.reader.recentHits.Add(uint64(len(p.spans)))
	return nil
}

// uncached adds the series of a selection from its file, without caching them.
func (c *sampleCollector) uncached(ctx context.Context, all *selection) error {
	counts, err := c.reader.count(ctx, []selection{*all})
	if err != nil {
		return err
	}
	for first := 0; first < len(all.ids); {
		next, rows := first+1, counts[0][first]
		for next < len(all.ids) && rows+counts[0][next] <= uncachedSamplesMax {
			rows += counts[0][next]
			next++
		}
		if err := c.load(ctx, all.withSeries(all.ids[first:next])); err != nil {
			return err
		}
		first = next
	}
	return nil
}

// load reads some series from the file, without caching them.
func (c *sampleCollector) load(ctx context.Context, p selection) error {
	release, err := c.reader.awaitUncached(ctx)
	if err != nil {
		return err
	}
	defer release()
	blocks, err := c.reader.loadSamples(ctx, []selection{p}, math.MaxInt64, (*selection).hull)
	if err != nil {
		return err
	}
	return c.addBlocks(ctx, &p, blocks[0])
}

// addBlocks adds the series of p. blocks has their stored samples by window.
func (c *sampleCollector) addBlocks(ctx context.Context, p *selection, blocks []*cache.Block[rawdata.Column]) error {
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
		if err := c.finish(p, id, columns); err != nil {
			return err
		}
	}
	return nil
}

// finish passes a series on. Its stored samples are either in columns or in c.samples, and get those of the memtable.
func (c *sampleCollector) finish(p *selection, id catalogue.SeriesID, columns []rawdata.Column) error {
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
	switch {
	case c.samples.Len() == 0:
	case c.keep:
		columns = append(columns, rawdata.NewColumn(c.samples.Times, slices.Clone(c.samples.Values)))
	default:
		columns = append(columns, rawdata.ColumnOf(c.samples.Times, c.samples.Values))
	}
	if c.columns = columns; len(columns) == 0 {
		return nil
	}
	if c.keep {
		columns = slices.Clone(columns)
	}
	return c.use(p, id, columns)
}

// reaches reports whether a stored sample is at a time or later.
func (c *sampleCollector) reaches(columns []rawdata.Column, at int64) bool {
	if n := len(columns); n > 0 {
		return columns[n-1].At(columns[n-1].Len()-1) >= at
	}
	return c.samples.Len() > 0 && c.samples.Times[c.samples.Len()-1] >= at
}
