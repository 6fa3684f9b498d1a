package head

import (
	"context"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/session"
)

// DuckDB keeps the descriptor of every column segment that it has written or read until the file is detached. They take
// about 20 MiB for each GB, and its memory limit does not count them.
const (
	// reattachInterval is the time after which a file is attached again although it has not grown. Reads load
	// descriptors too, and so do writes that reuse the blocks of expired days.
	reattachInterval = time.Minute
	// drainWait bounds how long new statements are held up while the running ones finish.
	drainWait = 100 * time.Millisecond
)

// attachment describes when a file was last attached again to release its descriptors. It is zero before that.
type attachment struct {
	usedBytes int64 // of the file, after the last success
	triedAt   int64 // microseconds since 1970
}

// wantsReattach reports whether DuckDB may hold enough descriptors of the file to be worth loading some of them
// again.
func (w Writer) wantsReattach() bool {
	if w.NeedsReopening() || w.corruption.Load() != nil {
		return false
	}
	used := w.Space().Used()
	// A file shrinks by a seal, which has read all that it removes.
	hasChanged := max(used-w.attachment.usedBytes, w.attachment.usedBytes-used) >= w.options.ReattachBytesMin
	isOld := w.options.Now()-w.attachment.triedAt >= reattachInterval.Microseconds()
	return hasChanged || (isOld && used >= w.options.ReattachBytesMin)
}

// ReleaseDescriptors detaches the file and attaches it again, if that is due. Unlike after Reopen, the content is
// the same, so readers only wait between two statements: none is retried, and no digest loses its pin. If a statement
// keeps the file busy, a later call tries again.
func (w Writer) ReleaseDescriptors(ctx context.Context) {
	if !w.wantsReattach() {
		return
	}
	w.attachment.triedAt = w.options.Now()
	err := w.With(ctx, session.Flushes, w.dropDescriptors)
	if err != nil {
		// Nothing was written, so the caller has not failed. If this fails too, the next user of the file reports it.
		w.CheckCorrupt(w.Reopen(ctx))
	}
}

// passGate waits while new statements are held up.
func (f *File) passGate() {
	f.gate.RLock()
	defer f.gate.RUnlock()
}

// dropDescriptors detaches the file and attaches it again, if the running statements finish within drainWait. New ones
// wait meanwhile, since overlapping ones might never leave it idle. After an error the file is invalid.
func (w Writer) dropDescriptors(ctx context.Context, l session.Lease) (err error) {
	w.gate.Lock()
	defer w.gate.Unlock()
	wait, cancel := context.WithTimeout(ctx, drainWait)
	defer cancel()
	isDrained := TryUntil(wait, func() (hasTried bool) {
		if !w.statements.TryLock() {
			return false
		}
		hasTried, err = l.TryDetach(ctx, w.catalog)
		if !hasTried {
			w.statements.Unlock()
		}
		return hasTried
	})
	if !isDrained {
		return nil
	}
	defer w.statements.Unlock()
	if err == nil {
		_, err = w.attachFile(context.WithoutCancel(ctx), l)
	}
	if err != nil {
		w.invalid.Store(true)
		return err
	}
	w.attachment.usedBytes = w.Space().Used()
	return nil
}
