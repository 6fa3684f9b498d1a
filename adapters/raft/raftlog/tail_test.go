package raftlog_test

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/raftmetrics/raftmetrics/adapters/raft/multiraft"
)

func isTailDiscarded(t *testing.T, image *vfs.MemFS) bool {
	t.Helper()
	store := open(t, image)
	if err := store.Close(); err != nil {
		t.Fatal(err)
	}
	return store.TailDiscarded()
}

// TestDamagedTailIsReported flips a bit in each byte of the only record, which a write without changes has synced.
func TestDamagedTailIsReported(t *testing.T) {
	t.Parallel()
	fs := newFS(t)
	store := open(t, fs)
	if err := store.Write(nil); err != nil {
		t.Fatal(err)
	}
	image := fs.CrashClone(vfs.CrashCloneCfg{})
	if err := store.Close(); err != nil {
		t.Fatal(err)
	}
	log := slices.Max(slices.DeleteFunc(files(t, image), func(name string) bool {
		return !strings.HasSuffix(name, ".log")
	}))
	info, err := image.Stat("/node/log/" + log)
	if err != nil {
		t.Fatal(err)
	}
	for at := range info.Size() {
		if !isTailDiscarded(t, damaged(t, image, log, func(b []byte) { b[at] ^= 1 << (at % 8) })) {
			t.Errorf("damage at byte %d of %d is not reported", at, info.Size())
		}
	}
}

// TestIntactTailIsNotReported crashes between writes, also to reused files, and then closes the store.
func TestIntactTailIsNotReported(t *testing.T) {
	t.Parallel()
	rng := rand.New(rand.NewPCG(1, 2))
	fs := newFS(t)
	store := open(t, fs)
	w := multiraft.LogWrite{Group: 1, Create: &multiraft.LogIdentity{ReplicaID: 7}}
	for index := range uint64(200) {
		data := slices.Repeat([]byte{byte(index)}, rng.IntN(20_000))
		w.Entries = []*raftpb.Entry{{Index: new(index + 1), Term: new(uint64(1)), Data: data}}
		if err := store.Write([]multiraft.LogWrite{w}); err != nil {
			t.Fatal(err)
		}
		w.Create = nil
		if index%5 == 0 && isTailDiscarded(t, fs.CrashClone(vfs.CrashCloneCfg{})) {
			t.Errorf("reported after write %d", index)
		}
	}
	if err := store.Close(); err != nil {
		t.Fatal(err)
	}
	if isTailDiscarded(t, fs) {
		t.Error("reported after Close")
	}
}
