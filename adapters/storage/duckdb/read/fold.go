package read

import (
	"context"
	"errors"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/adapters/storage/chunk"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// fold adds the rows of selections in a table as they are read. Their order must not matter to the query.
func (r *collector) fold(ctx context.Context, t table, selections []selection) error {
	workers := r.workers(rowsMax(t, selections), len(selections), selections)
	return r.inBranches(ctx, workers, func(ctx context.Context, w int, b *aggregate.Builder) error {
		part := partition(selections, w, workers)
		if t == samplesTable {
			return r.foldSamples(ctx, part, b)
		}
		f := &folding{finder: newFinder(part), query: r.query, builder: b}
		return f.eachBucket(ctx, r.reader.files, t, f.addBucket)
	})
}

// foldFewRecent adds the samples of selections if they are in memory and few, which costs less than one statement.
// Otherwise it adds nothing, and done is false.
func (r *collector) foldFewRecent(ctx context.Context, selections []selection) (done bool, err error) {
	if !areFewRecent(selections) {
		return false, nil
	}
	samples := 0 // These series may have far more than others.
	err = r.reader.eachChunk(ctx, selections, func(f *foundChunk) error {
		samples += f.Count
		if samples > fewSamples {
			return errTooMany
		}
		return nil
	})
	if errors.Is(err, errTooMany) {
		return false, nil
	}
	return true, r.foldSamples(ctx, selections, r.builder)
}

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
