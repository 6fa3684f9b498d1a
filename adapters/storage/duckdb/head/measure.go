package head

import (
	"context"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/failure"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/folder"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/plan"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/session"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
)

// measure updates the file's Space, and the number of its ended series.
func (f *File) measure(ctx context.Context, l session.Lease) error {
	bytes, free, err := l.Measure(ctx, f.catalog)
	if err != nil || bytes == 0 { // DuckDB does not list a file that it has detached after a failure.
		return err
	}
	before, now := f.Space(), plan.Space{Bytes: bytes, Free: free}
	freed := max(before.Used()-now.Used(), 0)
	now.Deleted = max(before.Deleted-freed, 0)
	f.space.Store(&now)
	if f.Format() < shardfile.FormatEnded {
		return nil
	}
	ended, err := shardfile.CountEnded(ctx, l.Conn, f.catalog)
	if err == nil {
		f.endedSeries.Store(ended)
	}
	return err
}

// WeighSeries updates plan.Head.Series. After an error the old size counts, so that seals go on.
func (f *File) WeighSeries(ctx context.Context) error {
	w, err := f.Lock()
	if err != nil {
		return err
	}
	defer w.Unlock()
	if err := w.Reopen(ctx); err != nil {
		return err
	}
	weight := plan.SeriesWeight{Bytes: f.series.Load().Bytes, Ended: f.endedSeries.Load()}
	err = withFiles(ctx, session.Compactions, []*File{f}, func(ctx context.Context, l session.Lease) error {
		blocks, err := shardfile.SeriesBlocks(ctx, l.Conn, f.catalog)
		if err == nil {
			weight.Bytes = int64(len(blocks)) * folder.BlockBytes
		}
		return err
	})
	f.series.Store(&weight)
	return err
}

// Weigh updates the deleted part of the file's Space, and then calls use with a scale for its rows.
func (w Writer) Weigh(ctx context.Context, use func(context.Context, shardfile.Scale) error) error {
	err := withFiles(ctx, session.Compactions, []*File{w.File}, func(ctx context.Context, l session.Lease) error {
		scale := shardfile.Scale{Conn: l.Conn, Database: w.catalog, Runs: w.OwnRuns()}
		if space := w.Space(); !space.IsVacuumed() {
			live, err := scale.LiveBytes(ctx, w.Format(), folder.BlockBytes)
			if err != nil {
				return err
			}
			space.Deleted = max(space.Used()-live, 0)
			w.space.Store(&space)
		}
		return use(ctx, scale)
	})
	if failure.IsCorruption(err) {
		return w.LocateDamage(ctx, session.Compactions, err)
	}
	return err
}
