package raftlog_test

import (
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/raftmetrics/raftmetrics/adapters/raft/multiraft"
	"github.com/raftmetrics/raftmetrics/adapters/raft/raftlog"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// TestFailedChangesLoseNothing fails each change of a file in turn, while a store is opened and written until it
// rotates its write-ahead log. Nothing panics or counts as corrupt, and the next start finds all acknowledged entries.
func TestFailedChangesLoseNothing(t *testing.T) {
	t.Parallel()
	prepared := newFS(t)
	store := open(t, prepared)
	create(t, store, 1)
	if err := store.Write([]multiraft.LogWrite{{Entries: entriesOf(1, 1, 1000)}}); err != nil {
		t.Fatal(err)
	}
	if err := store.Close(); err != nil {
		t.Fatal(err)
	}
	for failing := range int64(1000) {
		files := prepared.CrashClone(vfs.CrashCloneCfg{})
		var changes atomic.Int64
		acknowledged, err := appendUntilFailure(t, errorfs.Wrap(files, errorfs.InjectorFunc(func(o errorfs.Op) error {
			if o.Kind.ReadOrWrite() == errorfs.OpIsWrite && changes.Add(1) == failing+1 {
				return syscall.EIO
			}
			return nil
		})))
		if err != nil && fault.KindOf(err) == fault.Corrupt {
			t.Errorf("change %d failed: %v, want no corruption", failing, err)
		}
		store := open(t, files)
		if state, err := store.Load(0); err != nil || state.Last < acknowledged {
			t.Errorf("change %d failed: Load=%+v, %v, want %d entries", failing, state, err, acknowledged)
		}
		if err := store.Close(); err != nil {
			t.Fatal(err)
		}
		if changes.Load() <= failing {
			return
		}
	}
	t.Error("the changes do not end")
}

// appendUntilFailure appends to a log of one entry, and returns the last acknowledged index.
func appendUntilFailure(t *testing.T, files vfs.FS) (last uint64, err error) {
	t.Helper()
	o := options(t, files)
	o.Fatal = func(error) {}
	store, err := raftlog.Open(o)
	if err != nil {
		return 1, err
	}
	defer func() { _ = store.Close() }()
	for last = 1; last < 6; last++ {
		entries := entriesOf(last+1, 1, int(o.MemtableBytes/4))
		if err := store.Write([]multiraft.LogWrite{{Entries: entries}}); err != nil {
			return last, err
		}
	}
	return last, nil
}
