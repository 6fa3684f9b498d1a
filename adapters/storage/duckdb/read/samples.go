package read

import (
	"context"
	"fmt"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalogue"
	"github.com/raftmetrics/raftmetrics/domain/rawdata"
)

// Samples answers a query for samples from shards, ascending. It returns ErrRewritten if rows were removed meanwhile.
func (s *Reader) Samples(ctx context.Context, shards []Shard, q rawdata.Query, hold bool) (rawdata.Answer, error) {
	to := &answering{answer: make(rawdata.Answer, len(q.Selectors())), budget: q.Budget()}
	if err := s.pass(ctx, shards, q, hold, to); err != nil {
		return nil, err
	}
	return to.answer, nil
}

// receiver takes the series that have samples, by the index of their selector.
type receiver interface {
	// keeps reports whether columns must stay valid after the call that they are passed in.
	keeps() bool
	// newest takes the series whose newest sample is enough, before the selector's others.
	newest(selector int, found []rawdata.Series) error
	series(selector int, p *selection, id catalogue.SeriesID, columns []rawdata.Column) error
}

// pass passes what a query selects to a receiver. What selectors of few samples need of the files is read together.
func (s *Reader) pass(ctx context.Context, shards []Shard, q rawdata.Query, hold bool, to receiver) (err error) {
	watched, release := watch(shards, hold)
	defer release()
	// All views come first, so that they are of almost the same moment.
	parts := make([]samplesPart, len(q.Selectors()))
	var stored []selection
	for i, selector := range q.Selectors() {
		if parts[i], err = watched.part(ctx, selector); err != nil {
			return err
		}
		stored = append(stored, parts[i].inFiles()...)
	}
	w := newLookup[rawdata.Column](s, stored)
	if w.missing > 0 {
		if err := s.fetchFew(ctx, w, stored); err != nil {
			return err
		}
	}
	selector := 0
	c := s.newSampleCollector(to.keeps(), func(p *selection, id catalogue.SeriesID, columns []rawdata.Column) error {
		return to.series(selector, p, id, columns)
	})
	defer c.close()
	for ; selector < len(parts); selector++ {
		if err := to.newest(selector, parts[selector].newest); err != nil {
			return err
		}
		n := len(parts[selector].inFiles())
		if err := c.add(ctx, parts[selector].others, w.blocks[:n]); err != nil {
			return err
		}
		w.blocks = w.blocks[n:]
	}
	return watched.unchanged()
}

// answering is the receiver that makes an answer.
type answering struct {
	answer rawdata.Answer
	budget *rawdata.Budget
}

func (a *answering) keeps() bool { return true }

func (a *answering) newest(selector int, found []rawdata.Series) error {
	a.answer[selector] = found
	for i := range found {
		if err := a.take(&found[i]); err != nil {
			return err
		}
	}
	return nil
}

func (a *answering) series(selector int, p *selection, id catalogue.SeriesID, columns []rawdata.Column) error {
	series, _ := p.view.Series().At(id)
	found := rawdata.Series{Series: series, Columns: columns}
	a.answer[selector] = append(a.answer[selector], found)
	return a.take(&found)
}

// take counts what a series takes of the answer's memory.
func (a *answering) take(found *rawdata.Series) error {
	if err := a.budget.TakeSeries(found.Series); err != nil {
		return err
	}
	return a.budget.Take(found.Len())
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
