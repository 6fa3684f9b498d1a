package objectstore_test

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/objectstore"
)

func TestMissingMountIsNoEmptyStore(t *testing.T) {
	t.Parallel()
	root := filepath.Join(t.TempDir(), "mount")
	store := open(t, root, objectstore.Options{})
	checkUnavailable := func() {
		t.Helper()
		_, err := store.Open(t.Context(), "a/b")
		check(t, err, errUnavailable)
		check(t, store.List(t.Context(), "a/", ignore), errUnavailable)
		check(t, store.Delete(t.Context(), "a/b"), errUnavailable)
		check(t, store.Create(t.Context(), "a/c", writing(nil)), errUnavailable)
		if made, _ := os.ReadDir(root); len(made) > 0 {
			t.Fatalf("made %v in the mount point", made)
		}
	}
	check(t, store.Init(t.Context()), errUnavailable)
	checkUnavailable()
	check(t, os.Mkdir(root, 0o700), nil)
	checkUnavailable()
	check(t, store.Init(t.Context()), nil)
	check(t, store.Create(t.Context(), "a/b", writing(nil)), nil)

	// The mount goes during an upload.
	check(t, store.Create(t.Context(), "a/c", func(io.Writer) error {
		check(t, os.Rename(root, root+"-away"), nil)
		return os.Mkdir(root, 0o700)
	}), errUnavailable)
	checkUnavailable()
}

func TestCopiedDirectoryNeedsNoInit(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	check(t, os.WriteFile(filepath.Join(root, "a"), nil, 0o600), nil)
	store := open(t, root, objectstore.Options{})
	check(t, store.Delete(t.Context(), "a"), nil)
	check(t, store.Create(t.Context(), "b/c/d", writing(nil)), nil)
	check(t, store.Delete(t.Context(), "b/c/d"), nil)
	checkNames(t, store, "")
	_, err := os.Stat(filepath.Join(root, "b"))
	check(t, err, os.ErrNotExist)
}

func TestAbandonedUploadsAreRemoved(t *testing.T) {
	t.Parallel()
	store := newDirectory(t)
	uploads := filepath.Join(store.URL(), ".uploads")
	for name, age := range map[string]time.Duration{"abandoned": 25 * time.Hour, "running": time.Hour} {
		check(t, os.WriteFile(filepath.Join(uploads, name), nil, 0o600), nil)
		check(t, os.Chtimes(filepath.Join(uploads, name), time.Time{}, time.Now().Add(-age)), nil)
	}
	check(t, store.Create(t.Context(), "a", writing(nil)), nil)
	checkNames(t, store, "", "a")
	if left, err := os.ReadDir(uploads); err != nil || len(left) != 1 || left[0].Name() != "running" {
		t.Errorf("uploads=%v, %v; want only the running one", left, err)
	}
}

// A named pipe without data blocks a read as a hung file server does.
func TestHungFileSystem(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	check(t, syscall.Mkfifo(filepath.Join(root, "a"), 0o600), nil)
	pipe, err := os.OpenFile(filepath.Join(root, "a"), os.O_RDWR, 0)
	check(t, err, nil)
	_, err = read(t.Context(), open(t, root, objectstore.Options{StallTimeout: 50 * time.Millisecond}), "a")
	check(t, pipe.Close(), nil)
	check(t, err, errUnavailable)
	if !strings.Contains(err.Error(), "no progress for 50ms") {
		t.Errorf("error=%v, want a stall", err)
	}
}
