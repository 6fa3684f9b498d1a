package raftlog_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/raftmetrics/raftmetrics/adapters/datadir"
	"github.com/raftmetrics/raftmetrics/adapters/datadir/lockedfs"
	"github.com/raftmetrics/raftmetrics/adapters/raft/raftlog"
)

func TestLogOfAnotherDirectoryIsLeftAlone(t *testing.T) {
	path := filepath.Join(t.TempDir(), "data")
	dir, err := datadir.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = dir.Close() }()
	file, other := filepath.Join(path, "000001.log"), filepath.Join(path, "000002.log")
	if err := errors.Join(
		os.Rename(path, path+".covered"), os.Mkdir(path, 0o700), os.WriteFile(file, []byte("entries"), 0o600),
	); err != nil {
		t.Fatal(err)
	}
	f := func(name string, err error) {
		t.Helper()
		if !errors.Is(err, lockedfs.ErrReplaced) {
			t.Errorf("%s: %v, want ErrReplaced", name, err)
		}
	}
	errorOf := func(_ any, err error) error { return err }
	fs := raftlog.PrivateFS()
	f("Create", errorOf(fs.Create(file, vfs.WriteCategoryUnspecified)))
	f("Open", errorOf(fs.Open(file)))
	f("OpenReadWrite", errorOf(fs.OpenReadWrite(other, vfs.WriteCategoryUnspecified)))
	f("ReuseForWrite", errorOf(fs.ReuseForWrite(file, other, vfs.WriteCategoryUnspecified)))
	f("Lock", errorOf(fs.Lock(other)))
	f("Link", fs.Link(file, other))
	f("Rename", fs.Rename(file, other))
	f("Remove", fs.Remove(file))
	f("RemoveAll", fs.RemoveAll(path))
	f("MkdirAll", fs.MkdirAll(other, 0o700))
	entries, _ := os.ReadDir(path)
	if content, err := os.ReadFile(file); string(content) != "entries" || len(entries) != 1 {
		t.Errorf("the other directory has %v and %q, %v; want it unchanged", entries, content, err)
	}
}
