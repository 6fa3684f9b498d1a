package read

import (
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalogue"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/cache"
	"github.com/raftmetrics/raftmetrics/adapters/storage/memtable"
	"github.com/raftmetrics/raftmetrics/domain/rawdata"
)

// Samples answers a query for samples from shards, ascending. It returns ErrRewritten if rows were removed meanwhile.
func (s *Reader) Samples(ctx context.Context, shards []Shard, q rawdata.Query, hold bool) (rawdata.Answer, error) {
	watched, release := watch(shards, hold)
	defer release()
	// All views come first, so that they are of almost the same moment.
	c := sampleCollector{reader: s, budget: q.Budget()}
	c.use = c.addSeries
	parts := make([]samplesPart, len(q.Selectors()))
	for i, selector := range q.Selectors() {
		var err error
		if parts[i], err = watched.part(ctx, selector); err != nil {
			return nil, err
		}
	}
	answer, err := c.collectAll(ctx, parts)
	if err != nil {
		return nil, err
	}
	return answer, watched.unchanged()
}

// samplesPart is what a selector selects.
type samplesPart struct {
	newest []rawdata.Series // where the newest sample is enough
	others []selection      // by shard; they may have no spans
}

// part returns what a selector selects in the shards.
func (all watchedShards) part(ctx context.Context, selector rawdata.Selector) (p samplesPart, err error) {
	q, err := selector.Query()
	if err != nil {
		return p, err
	}
	if !selector.Newest {
		p.others = make([]selection, 0, len(all))
	}
	for i := range all {
		var rest []catalogue.SeriesID
		if selector.Newest {
			var found []rawdata.Series
			if found, rest, err = all[i].shard.Memtable().NewestIn(ctx, q); err != nil {
				return p, fmt.Errorf("read shard %d: %w", all[i].shard.ID(), err)
			}
			if p.newest = append(p.newest, found...); len(rest) == 0 {
				continue
			}
		}
		sources, err := all[i:i+1].sources(ctx, q)
		if err != nil {
			return p, err
		}
		other := selection{source: sources[0], ids: sources[0].view.Selected(), spans: sources[0].storedSpans()}
		if selector.Newest {
			other.ids = slices.DeleteFunc(slices.Clone(other.ids), func(id catalogue.SeriesID) bool {
				_, left := slices.BinarySearch(rest, id)
				return !left
			})
		}
		if len(other.ids) > 0 {
			p.others = append(p.others, other)
		}
	}
	return p, nil
}

// sampleCollector collects the samples of series, from files and memory.
type sampleCollector struct {
	reader *Reader
	use    func(p *selection, id catalogue.SeriesID, columns []rawdata.Column) error // takes a series' samples, if any
	budget *rawdata.Budget
	series []rawdata.Series

	points memtable.Points
	stored []memtable.Point
	both   []memtable.Point
}

// collectAll returns the series of each selector. What selectors of few samples need of the files is read together.
func (c *sampleCollector) collectAll(ctx context.Context, parts []samplesPart) (rawdata.Answer, error) {
	var stored []selection
	for i := range parts {
		stored = append(stored, parts[i].inFiles()...)
	}
	w := newLookup[rawdata.Column](c.reader, stored)
	if w.missing > 0 {
		if err := c.reader.fetchFew(ctx, w, stored); err != nil {
			return nil, err
		}
	}
	answer := make(rawdata.Answer, len(parts))
	for i := range parts {
		c.series = parts[i].newest
		for k := range c.series {
			if err := c.take(&c.series[k]); err != nil {
				return nil, err
			}
		}
		n := len(parts[i].inFiles())
		if err := c.add(ctx, parts[i].others, w.blocks[:n]); err != nil {
			return nil, err
		}
		answer[i], w.blocks = c.series, w.blocks[n:]
	}
	return answer, nil
}

// inFiles returns the selections that need something of their files, unless all of that is in memory.
func (p *samplesPart) inFiles() []selection {
	if areRecent(p.others) {
		return nil
	}
	return withSpans(p.others)
}

// withSpans returns the selections that need something of their files.
func withSpans(all []selection) []selection {
	none := func(p selection) bool { return len(p.spans) == 0 }
	if !slices.ContainsFunc(all, none) {
		return all
	}
	return slices.DeleteFunc(slices.Clone(all), none)
}

// collect adds the series of a selection, which may have no spans.
func (c *sampleCollector) collect(ctx context.Context, all selection) error {
	return c.add(ctx, []selection{all}, nil)
}

// add adds the series of selections, shard by shard. found has the blocks of those with spans as far as they are known.
func (c *sampleCollector) add(ctx context.Context, all []selection, found [][]*cache.Block[rawdata.Column]) (err error) {
	if len(found) == 0 || slices.ContainsFunc(found, func(of []*cache.Block[rawdata.Column]) bool { return len(of) == 0 || slices.Contains(of, nil) }) {
		if found, err = c.reader.samples(ctx, withSpans(all)); err != nil {
			return err
		}
	}
	for k := range all {
		switch {
		case len(all[k].spans) == 0:
			err = c.addSelection(ctx, &all[k], nil)
		case found != nil:
			err = c.addSelection(ctx, &all[k], found[0])
			found = found[1:]
		default:
			err = c.uncached(ctx, &all[k])
		}
		if err != nil {
			return fmt.Errorf("read shard %d: %w", all[k].shard.ID(), err) //nolint:gosec // G602: k is an index of all
		}
	}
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
	return c.addSelection(ctx, &p, blocks[0])
}

// addSelection adds the series of p. blocks has their stored samples by window.
func (c *sampleCollector) addSelection(ctx context.Context, p *selection, blocks []*cache.Block[rawdata.Column]) error {
	windows := cursors(blocks)
	for _, id := range p.ids {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		var columns []rawdata.Column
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
		if columns = c.withRecent(p, id, columns); len(columns) == 0 {
			continue
		}
		if err := c.use(p, id, columns); err != nil {
			return err
		}
	}
	return nil
}

// withRecent returns stored columns of a series with its samples in memory.
func (c *sampleCollector) withRecent(p *selection, id catalogue.SeriesID, stored []rawdata.Column) []rawdata.Column {
	recent, effects := p.view.Points(id, &c.points)
	if len(recent) == 0 {
		return stored
	}
	if n := len(stored); n == 0 || stored[n-1].At(stored[n-1].Len()-1) < recent[0].At {
		return append(stored, memtable.NewSamples(recent))
	}
	c.stored = c.stored[:0]
	for i := range stored {
		c.stored = appendPoints(c.stored, &stored[i], 0, stored[i].Len())
	}
	c.both = memtable.Overlay(c.both, c.stored, recent, effects)
	return []rawdata.Column{memtable.NewSamples(c.both)}
}

func (c *sampleCollector) addSeries(p *selection, id catalogue.SeriesID, columns []rawdata.Column) error {
	series, _ := p.view.Series().At(id)
	found := rawdata.Series{Series: series, Columns: columns}
	c.series = append(c.series, found)
	return c.take(&found)
}

// take counts what a series takes of the answer's memory.
func (c *sampleCollector) take(found *rawdata.Series) error {
	if err := c.budget.TakeSeries(found.Series); err != nil {
		return err
	}
	return c.budget.Take(found.Len())
}
