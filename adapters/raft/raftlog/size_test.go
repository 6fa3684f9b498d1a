package raftlog

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"syscall"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/rs/zerolog"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/raftmetrics/raftmetrics/adapters/raft/multiraft"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

// TestSmallNodeKeepsLogSmall writes half an hour of a small node's load after an import of 200 MB: repeatedly two
// minutes of entries, then a truncation of all shards, which Pebble flushes.
func TestSmallNodeKeepsLogSmall(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	const groups = 8
	dir := filepath.Join(t.TempDir(), "log")
	files := removals{FS: PrivateFS(), seen: make(chan struct{}, 1)}
	s, err := Open(Options{
		Dir: dir, FS: files, Log: zerolog.Nop(), Fatal: func(err error) {
			t.Error(err)
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = s.Close() }()
	write := func(writes ...multiraft.LogWrite) {
		t.Helper()
		if err := s.Write(writes); err != nil {
			t.Fatal(err)
		}
	}
	for id := range multiraft.GroupID(groups) {
		write(multiraft.LogWrite{Group: id, Create: &multiraft.LogIdentity{ReplicaID: 1}})
	}
	last, random := uint64(0), rand.NewChaCha8([32]byte{})
	round := func(entries, bytes int) {
		t.Helper()
		for range entries {
			last++
			var writes []multiraft.LogWrite
			for id := range multiraft.GroupID(groups) {
				entry := &raftpb.Entry{Index: new(last), Term: new(uint64(1)), Data: make([]byte, bytes)}
				_, _ = random.Read(entry.GetData())
				writes = append(writes, multiraft.LogWrite{Group: id, Entries: []*raftpb.Entry{entry}})
			}
			write(writes...)
		}
		var truncations []multiraft.LogWrite
		for id := range multiraft.GroupID(groups) {
			truncations = append(truncations,
				multiraft.LogWrite{Group: id, Truncate: &multiraft.LogPoint{Index: last, Term: 1}})
		}
		write(truncations...)
		if err := s.db.Flush(); err != nil {
			t.Fatal(err)
		}
	}
	round(25, 1<<20)
	for range 15 {
		round(1, 500<<10)
	}
	for deadline := time.After(2 * time.Minute); ; {
		bytes, list := diskUse(t, dir)
		if bytes <= 32<<20 {
			return
		}
		select {
		case <-files.seen: // Pebble compacts and removes in the background
		case <-deadline:
			t.Fatalf("the log takes %d MiB, want at most 32:\n%s", bytes>>20, list)
		}
	}
}

// removals is a file system that reports when a file was removed.
type removals struct {
	vfs.FS
	seen chan struct{}
}

// Remove implements vfs.FS.
func (r removals) Remove(name string) error {
	err := r.FS.Remove(name)
	select {
	case r.seen <- struct{}{}:
	default: // it is reported already
	}
	return err
}

// diskUse returns the disk space that the files in dir use. Some may be removed concurrently.
func diskUse(t *testing.T, dir string) (bytes int64, files string) {
	t.Helper()
	err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if err != nil || entry.IsDir() {
			return err
		}
		info, err := os.Stat(path)
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if err != nil {
			return err
		}
		stat, ok := info.Sys().(*syscall.Stat_t)
		if !ok {
			return errors.ErrUnsupported
		}
		used := stat.Blocks * 512
		bytes += used
		files += fmt.Sprintf("%8d KiB, %8d KiB long: %s\n", used>>10, info.Size()>>10, entry.Name())
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return bytes, files
}

// TestIdleStoreDoesNotPoll guards against polling for work ten times a second, which is a third of an idle node's CPU
// time.
func TestIdleStoreDoesNotPoll(t *testing.T) {
	s, err := Open(Options{
		Dir: "log", FS: vfs.NewMem(), Log: zerolog.Nop(),
		Fatal: func(err error) { t.Error(err) },
	})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = s.Close() }()
	stacks := make([]byte, 1<<20)
	stacks = stacks[:runtime.Stack(stacks, true)]
	if bytes.Contains(stacks, []byte("periodicGranter")) {
		t.Error("Pebble looks for compactions all the time")
	}
}
