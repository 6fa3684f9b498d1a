package backupfile

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

func TestShelf(t *testing.T) {
	folder := t.TempDir()
	free := int64(1 << 40)
	s := &Shelf{Dir: folder, Node: "a", Free: func() (int64, error) { return free, nil }, FreeBytesMin: 1 << 30}
	others := []string{
		"raftmetrics-a-b-20260101T000000Z.tar", "raftmetrics-a-notes.tar", "20260101T000000Z.tar",
		"raftmetrics-a-b-20260101T000000Z.tar" + partialSuffix, // node a-b is writing it now
	}
	for _, name := range others {
		if err := os.WriteFile(filepath.Join(folder, name), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if at, err := s.Newest(); err != nil || !at.IsZero() {
		t.Errorf("Newest=%v, %v, want none", at, err)
	}
	killed := filepath.Join(folder, "raftmetrics-a-20200101T000000Z.tar"+partialSuffix)
	if err := os.WriteFile(killed, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	begun := time.Unix(1764239400, 0)
	add := func(hours int, fails error) error {
		return s.Add(begun.Add(time.Duration(hours)*time.Hour), func(w io.Writer) error {
			_, err := io.WriteString(w, "backup")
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
	if err := s.Keep(begun.Add(3*time.Hour), 2); err != nil {
		t.Error(err)
	}
	if at, err := s.Newest(); err != nil || !at.Equal(begun.Add(3*time.Hour)) {
		t.Errorf("Newest=%v, %v", at, err)
	}
	entries, err := os.ReadDir(folder)
	if err != nil || len(entries) != len(others)+2 {
		t.Errorf("%v, %v; want two backups and what is not this node's", entries, err)
	}
	// The clock was ahead for the last two backups and is correct for the next one.
	free = 1 << 40
	if err := errors.Join(add(1, nil), s.Keep(begun.Add(time.Hour), 2)); err != nil {
		t.Error(err)
	}
	if all, err := s.times(backupSuffix); err != nil || len(all) != 2 || !all[0].Equal(begun.Add(time.Hour)) ||
		!all[1].Equal(begun.Add(3*time.Hour)) {
		t.Errorf("%v, %v; want the newest one, and the one before", all, err)
	}
}
