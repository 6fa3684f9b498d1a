package read

import (
	"context"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/adapters/storage/chunk"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// foldRollups adds the rollups of selections in a table as they are read.
func (r *collector) foldRollups(ctx context.Context, t table, selections []selection) error {
	workers := r.workers(rowsMax(t, selections), len(selections), selections)
	return r.inBranches(ctx, workers, func(ctx context.Context, w int, b *aggregate.Builder) error {
		part := partition(selections, w, workers)
		f := &folding{finder: newFinder(part), query: r.query, builder: b}
		return f.eachBucket(ctx, r.reader.files, t, f.addBucket)
	})
}

// foldSamples adds the chunks of selections as they are read. Their order must not matter to the query.
func (r *collector) foldSamples(ctx context.Context, selections []selection, b *aggregate.Builder) error {
	u, _ := decoders.Get().(*decoder)
	defer decoders.Put(u)
	f := &folding{finder: newFinder(selections), query: r.query, builder: b, scratch: &u.samples}
	return r.reader.eachChunk(ctx, selections, f.addChunk)
}

// folding folds samples, or rollups.
type folding struct {
	finder
	query   aggregate.Query
	builder *aggregate.Builder
	fold    *aggregate.Fold
	of      int64 // the series of fold
	parts   catalog.Parts
	scratch *chunk.Samples
}

func (f *folding) addBucket(start int64, part aggregate.Partial) error {
	err := f.selectFold()
	if err == nil {
		_, err = f.fold.AddBucket(metric.Timestamp(start), part)
	}
	return err
}

func (f *folding) addChunk(p *foundChunk) error {
	some, err := p.Samples(f.scratch)
	if err != nil || some.Len() == 0 {
		return err
	}
	f.selection, f.index, f.number = p.selection, p.index, seriesNumber(p.selection, int64(p.index))
	if err := f.selectFold(); err != nil {
		return err
	}
	return f.fold.AddAll(some.Times, some.Values)
}

// selectFold switches to the fold of the current series' group.
func (f *folding) selectFold() (err error) {
	if f.fold != nil && (f.of == f.number || len(f.query.GroupBy()) == 0) {
		return nil
	}
	p := &f.selections[f.selection]
	f.fold, err = p.view.Fold(f.builder, p.ids[f.index], &f.parts)
	f.of = f.number
	return err
}
