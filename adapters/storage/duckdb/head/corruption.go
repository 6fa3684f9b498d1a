package head

import (
	"context"
	"errors"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/failure"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/session"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// Corruption returns the reason why the file can be neither read nor written any more, or nil.
func (f *File) Corruption() error {
	if corruption := f.corruption.Load(); corruption != nil {
		return corruption
	}
	return nil
}

// CheckCorrupt gives the file up if err is Corrupt, and not just a bad block or sealed file; see LocateDamage.
func (f *File) CheckCorrupt(err error) {
	if fault.KindOf(err) == fault.Corrupt && !failure.IsCorruption(err) && !errors.Is(err, failure.ErrBadSealed) {
		f.markCorrupt(err)
	}
}

// markCorrupt makes the file reject all further operations, and reports it.
func (f *File) markCorrupt(err error) {
	f.corruption.CompareAndSwap(nil, fault.From(err))
	f.Report(err)
}

// Report calls Options.OnCorrupt for the first damage of the shard.
func (f *File) Report(err error) {
	if !f.reported.Swap(true) {
		f.options.OnCorrupt(f, err)
	}
}

// With calls use with a connection. If use stops DuckDB, the file is corrupt. The caller must be the only user of the
// file, or have its Writer.
func (f *File) With(ctx context.Context, pool session.Pool, use session.Use) error {
	return f.options.Sessions.WithBlame(ctx, pool, use, func(cause error) error {
		err := failure.Corrupt(f.id, cause)
		f.markCorrupt(err)
		return err
	})
}
