package read

import (
	"context"
	"slices"
	"sync"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/adapters/storage/memtable"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// Samples executes a raw sample query on shards, which must be sorted. It returns ErrRewritten if rows were removed in
// the meantime.
func (s *Reader) Samples(ctx context.Context, shards []Shard, q rawdata.Query, hold bool) (rawdata.Result, error) {
	to := &resultReceiver{result: make(rawdata.Result, len(q.Selectors())), budget: &sharedBudget{budget: q.Budget()}}
	if err := s.readInto(ctx, shards, q, hold, to); err != nil {
		return nil, err
	}
	return to.result, nil
}

// receiver takes the series that have samples, by the index of their selector.
type receiver interface {
	// retainsColumns reports whether columns must stay valid after the call that passes them.
	retainsColumns() bool
	// defers reports whether a summary is enough for a series of the given length. Once true, it stays true.
	defers(samples int) bool
	// isDone reports whether the selector's further series are not needed.
	isDone(selector int) bool
	// neededTags returns the keys of the only tags that a selector's series need, or nil if they need all.
	neededTags(selector int) []string
	// newest takes the series whose newest sample is enough.
	newest(selector int, found []rawdata.Series) error
	// series takes the columns of a series, or its summary. found.Series is not set.
	series(ctx context.Context, selector int, p *selection, id catalog.SeriesID, found rawdata.Series) error
	// plan may narrow the spans of a part's selections, before any of them is read.
	plan(s *Reader, part *samplesPart)
	// selection has c read a selection.
	selection(ctx context.Context, c *sampleCollector, p *selection) error
	// scan has c read a selection from its file.
	scan(ctx context.Context, c *sampleCollector, p *selection) error
	// fork returns an empty receiver for another goroutine, and a function that adds what it got to this one.
	fork() (_ receiver, join func())
}

// groupSeriesMax is roughly the number of series whose selectors are read together.
const groupSeriesMax = 1 << 16

// readInto passes what a query selects to a receiver.
func (s *Reader) readInto(ctx context.Context, shards []Shard, q rawdata.Query, hold bool, to receiver) error {
	watched, release := watch(shards, hold)
	defer release()
	evicted := outbound.NewMemoryScope(q.MemoryBudget())
	defer evicted.Release()
	var group []samplesPart // Their views are taken first, so that they are almost simultaneous.
	series := 0
	for i, selector := range q.Selectors() {
		query, err := selector.Query()
		if err != nil {
			return err
		}
		needs := memtable.Needs{
			Keys:   selector.Keys,
			Slots:  selector.Slots,
			Newest: selector.Newest,
			Tags:   to.neededTags(i),
		}
		sources, err := s.sources(ctx, watched, query.WithMemoryBudget(evicted), needs)
		if err != nil {
			return err
		}
		if err := eachBatch(ctx, sources, func(batch []source) error {
			return s.readGroup(ctx, []samplesPart{partOf(q, i, batch)}, to)
		}); err != nil {
			return err
		}
		part := partOf(q, i, sources)
		group, series = append(group, part), series+len(part.newest)+seriesIn(sources)
		if series < groupSeriesMax && i < len(q.Selectors())-1 {
			continue
		}
		if err := s.readGroup(ctx, group, to); err != nil {
			return err
		}
		evicted.Release()
		group, series = nil, 0
	}
	return watched.unchanged()
}

// readGroup passes the series of several selectors to the receiver. Selectors with few samples share their file reads.
func (s *Reader) readGroup(ctx context.Context, parts []samplesPart, to receiver) error {
	var small []selection
	for i := range parts {
		p := &parts[i]
		to.plan(s, p)
		if !p.isPiece {
			p.admit = s.admissionOf(p.others)
		}
		if p.admit == admitFirst {
			small = append(small, p.others...)
		}
	}
	if err := s.cacheFew(ctx, small); err != nil {
		return err
	}
	for i := range parts {
		p := &parts[i]
		if p.admit == admitFirst {
			p.others, small = small[:len(p.others)], small[len(p.others):]
			p.admit = s.admissionOf(p.others) // The read may have corrected the estimate.
		}
		if err := to.newest(p.selector, p.newest); err != nil {
			return err
		}
		if err := s.readShards(ctx, p, to); err != nil {
			return err
		}
	}
	return nil
}

// readShards passes the series of a part to the receiver in shard order. Large shards are read in parallel.
func (s *Reader) readShards(ctx context.Context, p *samplesPart, to receiver) error {
	workers := s.workers(p.samples, len(p.others))
	receivers, joins := make([]receiver, workers), make([]func(), workers)
	receivers[0] = to
	for w := 1; w < workers; w++ {
		receivers[w], joins[w] = to.fork()
	}
	err := inParallel(ctx, workers, func(ctx context.Context, w int) error {
		c := s.newSampleCollector(p, receivers[w])
		defer c.close()
		return c.add(ctx, partition(p.others, w, workers))
	})
	if err != nil {
		return err
	}
	for _, join := range joins[1:] {
		join()
	}
	return nil
}

// resultReceiver builds a rawdata.Result.
type resultReceiver struct {
	result rawdata.Result
	budget *sharedBudget
}

// sharedBudget is a rawdata.Budget for the goroutines of one read.
type sharedBudget struct {
	mu     sync.Mutex
	budget *rawdata.Budget
}

func (b *sharedBudget) defers(samples int) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.budget.Defers(samples)
}

func (b *sharedBudget) admit(s *rawdata.Series) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.budget.Admit(s)
}

func (a *resultReceiver) retainsColumns() bool    { return true }
func (a *resultReceiver) defers(samples int) bool { return a.budget.defers(samples) }
func (a *resultReceiver) isDone(int) bool         { return false }

func (a *resultReceiver) neededTags(int) []string { return nil }

func (a *resultReceiver) newest(selector int, found []rawdata.Series) error {
	for i := range found {
		if err := a.budget.admit(&found[i]); err != nil {
			return err
		}
	}
	a.result[selector] = append(a.result[selector], found...)
	return nil
}

func (a *resultReceiver) series(
	_ context.Context, selector int, p *selection, id catalog.SeriesID, found rawdata.Series,
) error {
	found.Series = p.view.Series().Series(id)
	err := a.budget.admit(&found)
	if all := a.result[selector]; len(all) == cap(all) { // append alone would copy a long list five times
		a.result[selector] = slices.Grow(all, len(all))
	}
	a.result[selector] = append(a.result[selector], found)
	return err
}

func (a *resultReceiver) plan(*Reader, *samplesPart) {}

func (a *resultReceiver) selection(ctx context.Context, c *sampleCollector, p *selection) error {
	return c.read(ctx, p)
}

func (a *resultReceiver) scan(ctx context.Context, c *sampleCollector, p *selection) error {
	return c.scan(ctx, *p, nil)
}

func (a *resultReceiver) fork() (_ receiver, join func()) {
	other := &resultReceiver{result: make(rawdata.Result, len(a.result)), budget: a.budget}
	return other, func() { a.result.Merge(other.result) }
}

// samplesPart is what a selector selects.
type samplesPart struct {
	selector int
	windows  rawdata.Windows
	memory   aggregate.MemoryBudget // of the query
	newest   []rawdata.Series       // where the newest sample is enough
	others   []selection            // ascending by shard; they may have no spans
	samples  int64                  // estimated samples of others in the files; with 0 the receiver is not forked
	isPiece  bool                   // part of a long read, which is not worth caching
	admit    admission
}

// partOf returns what sources have for the i-th selector of a query.
func partOf(q rawdata.Query, i int, sources []source) samplesPart {
	selector := &q.Selectors()[i]
	p := samplesPart{selector: i, windows: selector.Windows, memory: q.MemoryBudget()}
	if !selector.Newest {
		p.others = make([]selection, 0, len(sources))
	}
	for k := range sources {
		p.newest = append(p.newest, sources[k].view.Newest()...)
		p.others = sources[k].appendSelections(p.others, sources[k].view.Selected())
	}
	p.samples = estimateSamples(p.others)
	p.isPiece = len(selector.Keys) > 0
	return p
}

// withSpans returns the selections that need something of their files.
func withSpans(all []selection) []selection {
	none := func(p selection) bool { return len(p.spans) == 0 }
	if !slices.ContainsFunc(all, none) {
		return all
	}
	return slices.DeleteFunc(slices.Clone(all), none)
}
