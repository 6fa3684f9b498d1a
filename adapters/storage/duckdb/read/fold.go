package read

import (
	"context"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalogue"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/adapters/storage/pack"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// fold adds the rows of selections in a table as they are read. Their order must not matter to the query.
func (r *collector) fold(ctx context.Context, t table, selections []selection) error {
	workers := r.workers(rowsMax(t, selections), len(selections), selections)
	return r.inBranches(ctx, workers, func(ctx context.Context, w int, b *aggregate.Builder) error {
		part := share(selections, w, workers)
		f := &folding{finder: newFinder(part), table: t, query: r.query, builder: b}
		if t == samplesTable {
			return r.reader.eachPack(ctx, part, f.addPack)
		}
		return r.reader.files.Stream(ctx, shardsOf(part), f.sql, f.add)
	})
}

// folding folds samples, or rollups, which it reads as a statement.
type folding struct {
	finder
	table   table
	query   aggregate.Query
	builder *aggregate.Builder
	fold    *aggregate.Fold
	of      int64 // the series of fold
	parts   catalogue.Parts
	scratch pack.Samples
}

func (f *folding) sql() (text string, args []any) {
	var a parameters
	return members(&a, f.table, f.selections, rollupColumns), a
}

func (f *folding) add(chunk engine.Chunk) error {
	return f.eachBucket(chunk, func(start int64, part aggregate.Partial) error {
		err := f.enter()
		if err == nil {
			_, err = f.fold.AddBucket(metric.Timestamp(start), part)
		}
		return err
	})
}

func (f *folding) addPack(p *found) error {
	some, err := p.Samples(&f.scratch)
	if err != nil || some.Len() == 0 {
		return err
	}
	f.selection, f.index, f.number = p.selection, p.index, seriesNumber(p.selection, int64(p.index))
	if err := f.enter(); err != nil {
		return err
	}
	return f.fold.AddAll(some.Times, some.Values)
}

// enter makes sure that the fold is that of the present series' group.
func (f *folding) enter() (err error) {
	if f.fold != nil && (f.of == f.number || len(f.query.GroupBy()) == 0) {
		return nil
	}
	p := &f.selections[f.selection]
	f.fold, err = p.view.Fold(f.builder, p.ids[f.index], &f.parts)
	f.of = f.number
	return err
}
