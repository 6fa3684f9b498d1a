package datadir_test

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/datadir"
)

// TestSetLogAside moves two logs aside, which are both kept, and then runs without a log.
func TestSetLogAside(t *testing.T) {
	dir := t.TempDir()
	log, kept := filepath.Join(dir, datadir.LogFolder), filepath.Join(dir, datadir.DamagedLogFolder, "table")
	for _, content := range []string{"old", "new"} {
		if err := os.Mkdir(log, 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(log, "table"), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := datadir.SetLogAside(dir, nothingIntact); err != nil {
			t.Fatal(err)
		}
		if got, err := os.ReadFile(kept); err != nil || string(got) != content {
			t.Errorf("kept %q, %v, want %q", got, err, content)
		}
		if _, err := os.Stat(log); err == nil {
			t.Error("the log is still in its place")
		}
	}
	if err := datadir.SetLogAside(dir, nothingIntact); err != nil {
		t.Errorf("without a log: %v", err)
	}
	if all, err := filepath.Glob(filepath.Join(dir, "*", "table")); err != nil || len(all) != 2 {
		t.Errorf("kept %v, %v, want both logs", all, err)
	}
}

func nothingIntact(_, _ string) (bool, error) { return false, nil }

func TestLogStaysIfSalvageFails(t *testing.T) {
	dir := t.TempDir()
	log := filepath.Join(dir, datadir.LogFolder)
	if err := os.Mkdir(log, 0o700); err != nil {
		t.Fatal(err)
	}
	err := datadir.SetLogAside(dir, func(_, to string) (bool, error) {
		return false, errors.Join(os.Mkdir(to, 0o700), syscall.ENOSPC)
	})
	left, _ := filepath.Glob(filepath.Join(dir, "*"))
	if !errors.Is(err, syscall.ENOSPC) || len(left) != 1 || left[0] != log {
		t.Errorf("%v with %v left, want ENOSPC and only the log", err, left)
	}
}
