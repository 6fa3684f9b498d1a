package duckdb_test

import (
	"errors"
	"os"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/datadir"
	"github.com/raftmetrics/raftmetrics/adapters/datadir/lockedfs"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// TestDirectoryReplacedDuringFlush expects that DuckDB, which writes its own log by path, does not get to commit.
func TestDirectoryReplacedDuringFlush(t *testing.T) {
	var armed atomic.Bool
	n := newNode(t, duckdb.Options{})
	path := n.options.Directory
	n.options = n.options.WithFault(func(statement string) string {
		if strings.HasPrefix(statement, "BEGIN") && armed.Swap(false) {
			must(t, os.Rename(path, path+".covered"))
			must(t, os.MkdirAll(shardFile(n, 0, ""), 0o700))
		} else if _, err := os.Stat(path + ".covered"); err == nil {
			t.Errorf("%s runs in another directory", statement)
		}
		return ""
	})
	dir, err := datadir.Open(path)
	must(t, err)
	t.Cleanup(func() { must(t, dir.Close()) })
	s := start(t, n)
	open(t, s, 0)
	must(t, s.Append(t.Context(), 0, columns(3, 1000, 1)))
	s.Cut(0, outbound.AppliedState{Index: 1})
	armed.Store(true)
	if durable, err := s.Flush(t.Context(), 0); durable != 0 || !errors.Is(err, lockedfs.ErrReplaced) {
		t.Errorf("Flush=%d, %v, want 0 and ErrReplaced", durable, err)
	}
	if err := s.Destroy(t.Context(), 0); !errors.Is(err, lockedfs.ErrReplaced) {
		t.Errorf("Destroy: %v, want ErrReplaced", err)
	}
	if entries, err := os.ReadDir(shardFile(n, 0, "")); err != nil || len(entries) > 0 {
		t.Errorf("the other directory has %v, %v; want it empty", entries, err)
	}
}
