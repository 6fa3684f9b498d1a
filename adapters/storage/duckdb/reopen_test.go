package duckdb_test

import (
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/folder"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const readFailure = `IO Error: Could not read from file "shards/0/1.duckdb": Input/output error`

// TestIOErrorIsNoCorruption fails statements more often than DuckDB is restarted for other reasons.
func TestIOErrorIsNoCorruption(t *testing.T) {
	for _, f := range []*failing{
		{prefix: "COMMIT", message: "FATAL Error: fsync failed!"},
		{prefix: "SELECT", message: readFailure},
		{
			prefix: "FORCE CHECKPOINT",
			message: `IO Error: Checkpoint failed for database "s0_1". The database has been invalidated. ` +
				"Original error: fsync failed!",
		},
	} {
		t.Run(f.prefix, func(t *testing.T) {
			var reported corruptions
			s := start(t, newNode(t, duckdb.Options{OnCorrupt: reported.record, CacheBytesMax: -1}.WithFault(f.fault)))
			open(t, s, 0)
			fill(t, s, 0, 3, 1000, 1)
			must(t, s.Append(t.Context(), 0, columns(3, 1000, 2)))
			s.Cut(0, outbound.AppliedState{Index: 2})
			f.left.Store(1000)
			for range 3 {
				if durable, err := s.Flush(t.Context(), 0); err == nil || durable != 1 {
					t.Fatalf("Flush=%d, %v, want 1 and an error", durable, err)
				}
				count, _, err := totals(t, s, 0)
				if f.message == readFailure && (err == nil || fault.From(err).Code() != "shard_unreadable") {
					t.Fatalf("count=%d, %v, want shard_unreadable", count, err)
				}
				if f.message != readFailure && (err != nil || count != 2000) {
					t.Fatalf("count=%d, %v, want 2000", count, err)
				}
			}
			f.left.Store(0)
			if count, _, err := totals(t, s, 0); err != nil || count != 2000 || reported.count(0) != 0 {
				t.Fatalf("count=%d, %v, reported %v; want 2000", count, err, reported.times)
			}
			fill(t, s, 0, 3, 1000, 3)
		})
	}
}

func TestReadErrorWhileOpening(t *testing.T) {
	f := &failing{prefix: "ATTACH", message: readFailure}
	n := newNode(t, duckdb.Options{}.WithFault(f.fault))
	s := start(t, n)
	open(t, s, 0)
	fill(t, s, 0, 3, 10, 5)
	stop(t, n)
	s = start(t, n)
	f.left.Store(1000)
	if _, err := s.Open(t.Context(), 0); err == nil || fault.KindOf(err) == fault.Corrupt {
		t.Fatalf("Open: %v, want an I/O error", err)
	}
	f.left.Store(1)
	if state := open(t, s, 0); state.Index != 5 {
		t.Fatalf("at %d, want 5", state.Index)
	}
}

// TestFailedSwapKeepsOldFile fails each statement that attaches a rewritten file.
func TestFailedSwapKeepsOldFile(t *testing.T) {
	var failAt, left atomic.Int64
	n := newNode(t, duckdb.Options{CacheBytesMax: -1}.WithRewriteFrom(1).WithFault(func(statement string) string {
		usesFile := !strings.HasPrefix(statement, "SET") && statement != "ROLLBACK"
		if strings.HasPrefix(statement, "DETACH") && strings.HasSuffix(statement, "_new") {
			left.Store(failAt.Load())
		} else if usesFile && left.Add(-1) == 0 {
			return readFailure
		}
		return ""
	}))
	s := start(t, n)
	open(t, s, 0)
	fill(t, s, 0, 3, 1000, 1)
	fill(t, s, 0, 3, 1000, 2)
	for failAt.Store(1); failAt.Load() < 30 && s.CompactionTotals().Rewrites == 0; failAt.Add(1) {
		want := shardFile(n, 0, "1.duckdb")
		if _, err := s.Compact(t.Context(), 0, true); err == nil {
			want = shardFile(n, 0, "2.duckdb")
		}
		left.Store(0)
		if files, _ := filepath.Glob(shardFile(n, 0, "*.duckdb*")); len(files) != 1 || files[0] != want {
			t.Fatalf("statement %d: files %v, want %s", failAt.Load(), files, want)
		}
		if count, _, err := totals(t, s, 0); err != nil || count != 2000 {
			t.Fatalf("statement %d: count=%d, %v, want 2000", failAt.Load(), count, err)
		}
	}
	if failAt.Load() < 6 || s.CompactionTotals().Rewrites != 1 {
		t.Errorf("%+v after %d attempts", s.CompactionTotals(), failAt.Load())
	}
}

// TestNothingIsDurableWithoutPointer blocks the pointer during a rewrite. A crash could then leave either file valid.
func TestNothingIsDurableWithoutPointer(t *testing.T) {
	n := newNode(t, duckdb.Options{CacheBytesMax: -1})
	s := start(t, n)
	open(t, s, 0)
	fill(t, s, 0, 3, 1000, 1)
	must(t, os.Mkdir(shardFile(n, 0, "CURRENT.new"), 0o700))
	if _, err := s.Measure(t.Context(), 0, metric.RetentionPolicy{}, 0); err == nil {
		t.Fatal("the file was replaced")
	}
	s.Cut(0, outbound.AppliedState{Index: 2})
	if durable, err := s.Flush(t.Context(), 0); err == nil || durable != 1 {
		t.Fatalf("Flush=%d, %v, want 1 and an error", durable, err)
	}
	files, _ := filepath.Glob(shardFile(n, 0, "*.duckdb"))
	if count, _, err := totals(t, s, 0); err != nil || count != 1000 || len(files) != 2 {
		t.Fatalf("count=%d, %v, in %v; want 1000 and both files", count, err, files)
	}
	must(t, os.Remove(shardFile(n, 0, "CURRENT.new")))
	fill(t, s, 0, 3, 1000, 3)
}

// TestOpeningRemovesOnlyProvenLeftovers keeps other generations unless the valid one opens, and foreign files always.
func TestOpeningRemovesOnlyProvenLeftovers(t *testing.T) {
	n := newNode(t, duckdb.Options{})
	s := start(t, n)
	open(t, s, 0)
	stop(t, n)
	must(t, os.Rename(shardFile(n, 0, "1.duckdb"), shardFile(n, 0, "2.duckdb")))
	foreign := []string{"1.duckdb.bak", "notes.new", "snapshot-of-monday"}
	for _, name := range foreign {
		must(t, os.WriteFile(shardFile(n, 0, name), nil, 0o600))
	}
	s = start(t, n)
	if _, err := s.Open(t.Context(), 0); fault.KindOf(err) != fault.Corrupt {
		t.Fatalf("Open: %v, want Corrupt", err)
	}
	must(t, os.Rename(shardFile(n, 0, "2.duckdb"), shardFile(n, 0, "1.duckdb")))
	open(t, s, 0)
	for _, name := range foreign {
		_, err := os.Stat(shardFile(n, 0, name))
		must(t, err)
	}
}

// TestOverwrittenHeadersAreRestored does to a file what DuckDB does after a failed stat.
func TestOverwrittenHeadersAreRestored(t *testing.T) {
	n := newNode(t, duckdb.Options{})
	s := start(t, n)
	open(t, s, 0)
	fill(t, s, 0, 3, 10, 5)
	stop(t, n)
	var done atomic.Bool
	n.options = n.options.WithFault(func(statement string) string {
		if strings.HasPrefix(statement, "ATTACH") && !done.Swap(true) {
			must(t, folder.WriteHeaders(shardFile(n, 0, "1.duckdb"), make([]byte, 3*4096)))
		}
		return ""
	})
	if state := open(t, start(t, n), 0); state.Index != 5 {
		t.Fatalf("at %d, want 5", state.Index)
	}
}

// A measurement holds on to all files, also to one that is detached meanwhile.
func TestReopeningWhileAnotherShardIsMeasured(t *testing.T) {
	s := start(t, newNode(t, duckdb.Options{}))
	open(t, s, 0)
	open(t, s, 1)
	stopMeasuring := keepMeasuring(t, s, 1)
	defer stopMeasuring()
	for range 50 {
		must(t, s.Reopen(t.Context(), 0))
	}
}
