package raftlog_test

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/raftmetrics/raftmetrics/adapters/raft/multiraft"
	"github.com/raftmetrics/raftmetrics/adapters/raft/raftlog"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// TestDamageBeforeLastBatch uses batches larger than a block, of which Pebble's synced offsets cover little.
func TestDamageBeforeLastBatch(t *testing.T) {
	t.Parallel()
	const batches, batchBytes = 4, 50_000
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	for intact := range uint64(batches - 1) {
		o := options(t, raftlog.PrivateFS())
		o.Dir, o.MemtableBytes = filepath.Join(t.TempDir(), "log"), 0
		store, err := raftlog.Open(o)
		must(err)
		w := multiraft.LogWrite{Group: 1, Create: &multiraft.LogIdentity{ReplicaID: 7}}
		for i := range uint64(batches) {
			data := bytes.Repeat([]byte{'x'}, batchBytes)
			w.Entries = []*raftpb.Entry{{Index: new(i + 1), Term: new(uint64(1)), Data: data}}
			must(store.Write([]multiraft.LogWrite{w}))
			w.Create = nil
		}
		must(store.Close())
		logs, err := filepath.Glob(filepath.Join(o.Dir, "*.log"))
		must(err)
		content, err := os.ReadFile(slices.Max(logs))
		must(err)
		content[intact*batchBytes+batchBytes*3/4] ^= 1
		must(os.WriteFile(slices.Max(logs), content, 0o600))
		if _, err := raftlog.Open(o); fault.KindOf(err) != fault.Corrupt {
			t.Fatalf("damage after %d batches: Open=%v, want Corrupt", intact, err)
		}
		store, err = raftlog.OpenCopy(o)
		if store == nil || fault.KindOf(err) != fault.Corrupt {
			t.Fatalf("OpenCopy=%v, %v, want a store and Corrupt", store, err)
		}
		state, err := store.Load(1)
		must(errors.Join(err, store.Close()))
		if state.Last != intact {
			t.Errorf("the copy has %d entries, want %d", state.Last, intact)
		}
	}
}

// TestReadErrorIsNotCorruption fails each of the first reads of each file once.
func TestReadErrorIsNotCorruption(t *testing.T) {
	t.Parallel()
	image, history := damageImage(t, rand.New(rand.NewPCG(1, 2)))
	for _, name := range files(t, image) {
		for nth := range int64(5) {
			disk := image.CrashClone(vfs.CrashCloneCfg{})
			var reads atomic.Int64
			store, err := raftlog.Open(options(t, errorfs.Wrap(disk, errorfs.InjectorFunc(func(op errorfs.Op) error {
				isRead := op.Kind == errorfs.OpFileRead || op.Kind == errorfs.OpFileReadAt
				if !isRead || !strings.HasSuffix(op.Path, name) || reads.Add(1) != nth+1 {
					return nil
				}
				return syscall.EIO
			}))))
			if err == nil {
				_, err = store.Load(0)
				err = errors.Join(err, store.Close())
			}
			if got := verdict(t, disk, history); fault.KindOf(err) == fault.Corrupt || got != "whole" {
				t.Errorf("read %d of %s: %v, and then the log is %s", nth, name, err, got)
			}
		}
	}
}
