package backupfile

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/objectstore"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/tests/support/s3test"
)

func TestShelf(t *testing.T) {
	folder := t.TempDir()
	free := int64(1 << 40)
	s := &Shelf{
		Dir: folder, Owner: Owner{"c1", "a"}, Free: func() (int64, error) { return free, nil }, FreeBytesMin: 1 << 30,
	}
	others := []string{
		"raftmetrics-a-b-20260101T000000Z.tar", "raftmetrics-a-notes.tar", "20260101T000000Z.tar",
		"raftmetrics-a-b-20260101T000000Z.tar" + partialSuffix, // node a-b is writing it now
	}
	for _, name := range others {
		if err := os.WriteFile(filepath.Join(folder, name), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if all, err := s.List(t.Context()); err != nil || len(all) > 0 {
		t.Errorf("List=%v, %v, want none", all, err)
	}
	killed := filepath.Join(folder, "raftmetrics-a-20200101T000000Z.tar"+partialSuffix)
	if err := os.WriteFile(killed, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	begun := time.Unix(1764239400, 0)
	add := func(hours int, fails error) error {
		return s.Add(t.Context(), begun.Add(time.Duration(hours)*time.Hour), func(w io.Writer) error {
			_, err := w.Write(write(t))
			return errors.Join(err, fails)
		})
	}
	for i := range 4 {
		if err := add(i, nil); err != nil {
			t.Fatal(err)
		}
	}
	broken := errors.New("a replica is gone")
	if err := add(4, broken); !errors.Is(err, broken) {
		t.Errorf("err=%v, want %v", err, broken)
	}
	free = 1<<30 + 1<<20
	if err := add(5, nil); fault.KindOf(err) != fault.DiskFull {
		t.Errorf("err=%v, want DiskFull", err)
	}
	if err := errors.Join(s.Remove(t.Context(), begun), s.Remove(t.Context(), begun.Add(time.Hour))); err != nil {
		t.Error(err)
	}
	if all, err := s.List(t.Context()); err != nil || len(all) != 2 || !all[1].Equal(begun.Add(3*time.Hour)) {
		t.Errorf("List=%v, %v; want the last two", all, err)
	}
	entries, err := os.ReadDir(folder)
	if err != nil || len(entries) != len(others)+2 {
		t.Errorf("%v, %v; want two backups and what is not this node's", entries, err)
	}
	if _, err := os.Stat(filepath.Join(folder, "raftmetrics-a-20251127T133000Z.tar")); err != nil {
		t.Errorf("the name that releases gave: %v", err)
	}
}

func TestShelfListsOnlyItsCluster(t *testing.T) {
	f := func(clusterID string, content []byte, want int) {
		t.Helper()
		s := &Shelf{Dir: t.TempDir(), Owner: Owner{clusterID, "a"}}
		if err := os.WriteFile(s.path(time.Unix(1764239400, 0)), content, 0o600); err != nil {
			t.Fatal(err)
		}
		if all, err := s.List(t.Context()); err != nil || len(all) != want {
			t.Errorf("List=%v, %v, want %d", all, err, want)
		}
	}
	f("c1", write(t), 1)
	f("c2", write(t), 0)
	f("c1", write(t)[:2000], 0)
}

func TestObjectsOfOneOwner(t *testing.T) {
	t.Parallel()
	server := s3test.Start(t)
	store, err := objectstore.Open(server.URL("nightly"), server.Options())
	if err != nil {
		t.Fatal(err)
	}
	at := time.Unix(1764239400, 0)
	for _, owner := range []Owner{{"c1", "a"}, {"c2", "a"}, {"c1", "a-b"}} {
		if err := NewObjects(store, owner).Add(t.Context(), at, func(io.Writer) error { return nil }); err != nil {
			t.Fatal(err)
		}
	}
	own := NewObjects(store, Owner{"c1", "a"})
	if all, err := own.List(t.Context()); err != nil || len(all) != 1 || !all[0].Equal(at) {
		t.Errorf("List=%v, %v; want only %v", all, err, at)
	}
	want := []string{
		"nightly/raftmetrics-c1-a-b-20251127T103000Z.tar", "nightly/raftmetrics-c2-a-20251127T103000Z.tar",
	}
	if err := own.Remove(t.Context(), at); err != nil || !slices.Equal(server.Keys(""), want) {
		t.Errorf("Remove=%v and left %v, want %v", err, server.Keys(""), want)
	}
}
