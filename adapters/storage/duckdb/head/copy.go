package head

import (
	"context"
	"errors"
	"strconv"
	"sync/atomic"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/failure"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/folder"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/session"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
)

// InspectCopy reads the whole file at path, a copy of a head of the same shard, and returns its state and its runs. It
// returns Corrupt if any data in it is corrupt.
func (f *File) InspectCopy(ctx context.Context, path string) (state shardfile.State, runs []shardfile.Run, err error) {
	err = f.withCopy(ctx, path, func(ctx context.Context, l session.Lease, c attachedCopy) (err error) {
		if state, err = shardfile.Verify(ctx, l.Conn, c.catalog, c.format); err != nil {
			return err
		}
		runs, err = shardfile.LoadRuns(ctx, l.Conn, c.catalog)
		return err
	})
	return state, runs, err
}

// clearBytesMin is the free space of a head from which listing its blocks pays.
const clearBytesMin = 4 << 20

// PunchCopy turns the free blocks in a copy of the file into holes. They hold what compactions and seals have left
// behind, which an incremental backup would upload. The evidence is that of punchFreeBlocks.
func (f *File) PunchCopy(ctx context.Context, path string) error {
	if f.Space().Free < clearBytesMin {
		return nil
	}
	var used map[int64]bool
	var bytes, free int64
	err := f.withCopy(ctx, path, func(ctx context.Context, l session.Lease, c attachedCopy) (err error) {
		if used, err = shardfile.UsedBlocks(ctx, l.Conn, c.catalog, c.format); err != nil {
			return err
		}
		bytes, free, err = l.Measure(ctx, c.catalog)
		return err
	})
	if err != nil || int64(len(used))*folder.BlockBytes != bytes-free {
		return err
	}
	return folder.ReleaseBlocks(path, bytes/folder.BlockBytes, used)
}

type attachedCopy struct {
	catalog string
	format  shardfile.Format
}

// copySerial makes the names of attached copies unique.
var copySerial atomic.Uint64

// withCopy calls use while the file at path, a copy of a head of the same shard, is attached.
func (f *File) withCopy(
	ctx context.Context, path string, use func(context.Context, session.Lease, attachedCopy) error,
) error {
	c := attachedCopy{catalog: "look" + strconv.FormatUint(copySerial.Add(1), 10)}
	return f.options.Sessions.WithBlame(ctx, session.Flushes, func(ctx context.Context, l session.Lease) error {
		err := shardfile.Attach(ctx, l.Conn, path, c.catalog, "READ_ONLY")
		if err == nil {
			c.format, err = shardfile.CheckIdentity(ctx, l.Conn, c.catalog, f.options.Cluster, f.id)
		}
		if err == nil {
			err = use(ctx, l, c)
		}
		return errors.Join(failure.AsCorrupt(ctx, f.id, err), l.Detach(ctx, c.catalog))
	}, func(cause error) error { return failure.Corrupt(f.id, cause) })
}
