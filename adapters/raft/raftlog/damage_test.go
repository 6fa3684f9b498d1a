package raftlog_test

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/raftmetrics/raftmetrics/adapters/raft/multiraft"
	"github.com/raftmetrics/raftmetrics/adapters/raft/raftlog"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

// damageImage returns the disk image, after a power loss, of a store with tables, a manifest of several records and a
// log of many batches. It also returns the store's content, and its content before the last batch.
func damageImage(t *testing.T, rng *rand.Rand) (image *vfs.MemFS, history []model) {
	t.Helper()
	fs := newFS(t)
	store := open(t, fs)
	all := model{}
	for batch := range uint64(150) {
		var writes []multiraft.LogWrite
		for id := range multiraft.GroupID(modelGroups) {
			w := multiraft.LogWrite{Group: id}
			if batch == 0 {
				w.Create = &multiraft.LogIdentity{ReplicaID: 7, Founding: []byte("founding")}
			}
			for i := range uint64(2) {
				data := make([]byte, rng.IntN(900))
				for j := range data {
					data[j] = byte(rng.Uint32())
				}
				w.Entries = append(w.Entries, &raftpb.Entry{
					Index: new(batch*2 + i + 1), Term: new(batch/10 + 1), Type: raftpb.EntryNormal.Enum(),
					Data: append(data, 'x'),
				})
			}
			w.HardState = &raftpb.HardState{Term: new(batch/10 + 1), Vote: new(uint64(1)), Commit: new(batch * 2)}
			all.write(w)
			writes = append(writes, w)
		}
		if err := store.Write(writes); err != nil {
			t.Fatalf("write: %v", err)
		}
		history = append(history, all.clone())
	}
	image = fs.CrashClone(vfs.CrashCloneCfg{})
	if err := store.Close(); err != nil {
		t.Fatalf("close: %v", err)
	}
	return image, history
}

// files returns the names of the image's files, without the empty ones.
func files(t *testing.T, image *vfs.MemFS) []string {
	t.Helper()
	names, err := image.List("/node/log")
	if err != nil {
		t.Fatalf("list: %v", err)
	}
	var full []string
	for _, name := range names {
		info, err := image.Stat("/node/log/" + name)
		if err != nil {
			t.Fatalf("stat: %v", err)
		}
		if info.Size() > 0 {
			full = append(full, name)
		}
	}
	return full
}

// damaged returns a copy of the image in which change was made to the bytes of one file.
func damaged(t *testing.T, image *vfs.MemFS, name string, change func(b []byte)) *vfs.MemFS {
	t.Helper()
	image = image.CrashClone(vfs.CrashCloneCfg{})
	b, err := image.UnsafeGetFileDataBuffer("/node/log/" + name)
	if err != nil {
		t.Fatalf("read: %v", err)
	}
	change(b)
	return image
}

// verdict opens an image and compares its content with the original.
func verdict(t *testing.T, image *vfs.MemFS, history []model) string {
	t.Helper()
	o := options(t, image)
	store, err := raftlog.Open(o)
	if err != nil {
		return rejected(err)
	}
	defer func() {
		if err := store.Close(); err != nil {
			t.Errorf("close: %v", err)
		}
	}()
	for id := range multiraft.GroupID(modelGroups) {
		if _, err := store.Load(id); err != nil {
			return rejected(err)
		}
	}
	whole := differ(store, history[len(history)-1])
	switch {
	case whole == "":
		return "whole"
	case differ(store, history[len(history)-2]) == "":
		return "last batch lost"
	case differ(store, history[len(history)-3]) == "":
		return "two batches lost"
	}
	return "wrong: " + whole
}

func rejected(err error) string {
	var f *fault.Error
	if errors.As(err, &f) && f.Kind() == fault.Corrupt {
		return "corrupt"
	}
	return "rejected: " + err.Error()
}

// TestDamage flips bits and zeroes sectors everywhere. The result must be the whole log, an error of kind Corrupt, or,
// for damage at the very end of the newest log file, the log without its last batch, as after a power loss.
func TestDamage(t *testing.T) {
	t.Parallel()
	seed := testseed.Get(t)
	rng := rand.New(rand.NewPCG(seed, 2))
	image, history := damageImage(t, rng)
	if got := verdict(t, image.CrashClone(vfs.CrashCloneCfg{}), history); got != "whole" {
		t.Fatalf("undamaged: %s", got)
	}
	counts := map[string]int{}
	for _, name := range files(t, image) {
		trials := 60
		if strings.HasSuffix(name, ".sst") || strings.HasSuffix(name, ".blob") {
			trials = 3 // Pebble takes a second to look for the bit that flipped in a block
		}
		for range trials {
			var at, size int
			zero := rng.IntN(3) == 0
			got := verdict(t, damaged(t, image, name, func(b []byte) {
				at, size = rng.IntN(len(b)), len(b)
				if !zero {
					b[at] ^= 1 << rng.IntN(8)
					return
				}
				at -= at % 512
				clear(b[at:min(at+512, len(b))])
			}), history)
			kind := strings.Trim(name, "-.0123456789")
			counts[fmt.Sprintf("%s: %s", kind, strings.SplitN(got, ":", 2)[0])]++
			tail := strings.HasSuffix(name, ".log") &&
				(got == "last batch lost" || zero && got == "two batches lost") // a sector may hold the ends of both
			settings := strings.HasPrefix(name, "OPTIONS") && strings.HasPrefix(got, "rejected")
			if got != "whole" && got != "corrupt" && !tail && !settings {
				t.Errorf("%s damaged at %d of %d (zeroed: %v): %s", name, at, size, zero, got)
			}
		}
	}
	for what, count := range counts {
		t.Logf("%5d %s", count, what)
	}
}

// TestTableSizeMismatchIsCorruption truncates and extends tables and blob files.
func TestTableSizeMismatchIsCorruption(t *testing.T) {
	t.Parallel()
	image, history := damageImage(t, rand.New(rand.NewPCG(1, 2)))
	tables := 0
	for _, name := range files(t, image) {
		without := image.CrashClone(vfs.CrashCloneCfg{})
		if err := without.Remove("/node/log/" + name); err != nil {
			t.Fatal(err)
		}
		isData := strings.HasSuffix(name, ".sst") || strings.HasSuffix(name, ".blob")
		if !isData || verdict(t, without, history) == "whole" {
			continue // no table, or one that a compaction has replaced
		}
		tables++
		for how, resize := range map[string]func([]byte) []byte{
			"cut":    func(b []byte) []byte { return b[:len(b)/2] },
			"longer": func(b []byte) []byte { return append(b, 0) },
		} {
			changed := image.CrashClone(vfs.CrashCloneCfg{})
			b, err := changed.UnsafeGetFileDataBuffer("/node/log/" + name)
			if err != nil {
				t.Fatal(err)
			}
			f, err := changed.Create("/node/log/"+name, vfs.WriteCategoryUnspecified)
			if err != nil {
				t.Fatal(err)
			}
			_, err = f.Write(resize(bytes.Clone(b)))
			if err = errors.Join(err, f.Sync(), f.Close()); err != nil {
				t.Fatal(err)
			}
			if got := verdict(t, changed, history); got != "corrupt" {
				t.Errorf("%s %s: %s, want corrupt", name, how, got)
			}
		}
	}
	if tables == 0 {
		t.Fatal("the image has no table that is in use")
	}
}

// TestMissingFileIsCorruption removes each file in turn, including the empty markers of Pebble's format and manifest.
func TestMissingFileIsCorruption(t *testing.T) {
	t.Parallel()
	image, history := damageImage(t, rand.New(rand.NewPCG(1, 2)))
	names, err := image.List("/node/log")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		without := image.CrashClone(vfs.CrashCloneCfg{})
		if err := without.Remove("/node/log/" + name); err != nil {
			t.Fatal(err)
		}
		if got := verdict(t, without, history); got != "whole" && got != "corrupt" {
			t.Errorf("without %s: %s, want whole or corrupt", name, got)
		}
	}
}

// stuckFlush is a file system that blocks the creation of tables until it is released, so that logs stay in use.
type stuckFlush struct {
	vfs.FS
	stuck    *atomic.Bool
	released chan struct{}
}

// Create implements vfs.FS.
func (s stuckFlush) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	if s.stuck.Load() && strings.HasSuffix(name, ".sst") {
		<-s.released
	}
	return s.FS.Create(name, category)
}

// TestMissingNewestWALIsDetected removes the newest write-ahead log while an older one is still needed.
func TestMissingNewestWALIsDetected(t *testing.T) {
	t.Parallel()
	fs := newFS(t)
	stuck := stuckFlush{fs, &atomic.Bool{}, make(chan struct{})}
	store := open(t, stuck)
	stuck.stuck.Store(true)
	logs := func(fs vfs.FS) (names []string) {
		all, err := fs.List("/node/log")
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range all {
			if strings.HasSuffix(name, ".log") {
				names = append(names, name)
			}
		}
		slices.Sort(names)
		return names
	}
	w := multiraft.LogWrite{Group: 1, Create: &multiraft.LogIdentity{ReplicaID: 7, Founding: []byte("founding")}}
	for index := uint64(1); len(logs(fs)) < 2; index++ {
		w.Entries = []*raftpb.Entry{
			{Index: new(index), Term: new(uint64(1)), Type: raftpb.EntryNormal.Enum(), Data: make([]byte, 1000)},
		}
		if err := store.Write([]multiraft.LogWrite{w}); err != nil {
			t.Fatal(err)
		}
		w.Create = nil
	}
	image := fs.CrashClone(vfs.CrashCloneCfg{})
	close(stuck.released)
	if err := store.Close(); err != nil {
		t.Fatal(err)
	}
	names := logs(image)
	if err := image.Remove("/node/log/" + names[len(names)-1]); err != nil {
		t.Fatal(err)
	}
	store, err := raftlog.Open(options(t, image))
	if err == nil {
		err = errors.Join(errors.New("opened without its last entries"), store.Close())
	}
	if got := rejected(err); got != "corrupt" {
		t.Errorf("without the newest of %d logs: %s, want corrupt", len(names), got)
	}
}
