package duckdb_test

import (
	"errors"
	"math"
	"os"
	"os/exec"
	"os/signal"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/failure"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// limitFiles makes every write beyond that size of a file fail in this process, until the test ends or another limit is
// set.
func limitFiles(t *testing.T, bytes uint64) {
	t.Helper()
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_FSIZE, &limit); err != nil {
		t.Fatal(err)
	}
	limit.Cur = min(bytes, limit.Max)
	if err := syscall.Setrlimit(syscall.RLIMIT_FSIZE, &limit); err != nil {
		t.Fatal(err)
	}
}

const unlimited = ^uint64(0)

// limited is the environment variable that makes the test binary run as the process whose files cannot grow.
const limited = "RAFTMETRICS_TEST_LIMITED"

// isLimited reports whether the test runs in a process of its own, in which files can be limited: the test tool writes
// growing files, too. Otherwise it runs the test in one, which must log done.
func isLimited(t *testing.T, done string) bool {
	t.Helper()
	if os.Getenv(limited) == "" {
		child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$", "-test.v")
		child.Env = append(os.Environ(), limited+"=1")
		if out, err := child.CombinedOutput(); err != nil || !strings.Contains(string(out), done) {
			t.Fatalf("in a process of its own: %v\n%s", err, out)
		}
		return false
	}
	signal.Ignore(syscall.SIGXFSZ)
	t.Cleanup(func() {
		limitFiles(t, unlimited)
		signal.Reset(syscall.SIGXFSZ)
	})
	return true
}

// incompressible returns samples whose values do not compress.
func incompressible(series, samples int, index uint64) outbound.Columns {
	c := columns(series, samples, index)
	for i := range c.Values {
		c.Values[i] = 1 / float64(i*7919%1_000_003+1)
	}
	return c
}

// fileSize returns the size of the first file of a shard.
func fileSize(t *testing.T, n *node, id shard.ID) int64 {
	t.Helper()
	info, err := os.Stat(shardFile(n, id, "1.duckdb"))
	if err != nil {
		t.Fatal(err)
	}
	return info.Size()
}

// TestDiskFullDuringFlush has a flush fail at later and later points, until there is enough space: every sample stays
// readable and is stored once in the end, another shard is not affected, and no failure takes space.
func TestDiskFullDuringFlush(t *testing.T) {
	if !isLimited(t, "flushes failed") {
		return
	}
	n := newNode(t, duckdb.Options{})
	s := start(t, n)
	open(t, s, 0)
	open(t, s, 1)
	fill(t, s, 0, 100, 1000, 1)
	fill(t, s, 1, 3, 100, 1)
	if err := s.Append(t.Context(), 0, incompressible(150, 50_000, 2)); err != nil {
		t.Fatal(err)
	}
	s.Cut(0, outbound.AppliedState{Index: 2})
	size := fileSize(t, n, 0)
	const step = 32 << 10
	failures := 0
	for limit := uint64(step); ; limit += step {
		limitFiles(t, limit)
		durable, err := s.Flush(t.Context(), 0)
		checkBoth(t, s)
		if err == nil && durable == 2 {
			break
		}
		if err == nil || durable != 1 {
			t.Fatalf("Flush with files of %d bytes: %d, %v", limit, durable, err)
		}
		if got := fileSize(t, n, 0); got != size {
			t.Fatalf("a flush that failed with files of %d bytes has left one of %d, want %d", limit, got, size)
		}
		failures++
		if limit > uint64(size)+8<<20 {
			t.Fatalf("Flush with files of %d bytes: %v", limit, err)
		}
	}
	limitFiles(t, unlimited)
	if failures == 0 {
		t.Fatal("no flush failed")
	}
	t.Logf("%d flushes failed", failures)
	stop(t, n)
	s = start(t, n)
	if state := open(t, s, 0); state.Index != 2 {
		t.Fatalf("at %d, want 2", state.Index)
	}
	open(t, s, 1)
	checkBoth(t, s)
}

// TestFailuresTakeNoSpace makes a flush and a compaction fail repeatedly on a full disk.
func TestFailuresTakeNoSpace(t *testing.T) {
	if !isLimited(t, "all failed") {
		return
	}
	n := newNode(t, duckdb.Options{}.WithRewriteFrom(math.MaxInt64)) // compacts in place
	s := start(t, n)
	open(t, s, 0)
	for index := range uint64(2) {
		if err := s.Append(t.Context(), 0, incompressible(150, 50_000, index+1)); err != nil {
			t.Fatal(err)
		}
		s.Cut(0, outbound.AppliedState{Index: index + 1})
		if index == 0 {
			if _, err := s.Flush(t.Context(), 0); err != nil {
				t.Fatal(err)
			}
		}
	}
	fail := func(what string, write func() error) {
		size := fileSize(t, n, 0)
		limitFiles(t, uint64(size)+200<<10)
		for range 20 {
			if err := write(); err == nil {
				t.Fatalf("a %s had enough space", what)
			}
			if count, _, err := totals(t, s, 0); err != nil || count != 100_000 {
				t.Fatalf("after a %s: count=%d, %v", what, count, err)
			}
			if got := fileSize(t, n, 0); got != size {
				t.Fatalf("a failed %s has left a file of %d bytes, want %d", what, got, size)
			}
		}
		limitFiles(t, unlimited)
	}
	flush := func() error { _, err := s.Flush(t.Context(), 0); return err }
	fail("flush", flush)
	if err := flush(); err != nil {
		t.Fatal(err)
	}
	fail("compaction", func() error { _, err := s.Compact(t.Context(), 0, true); return err })
	t.Log("all failed")
}

// TestEndedStreamsHoldNoFile aborts queries on several connections, which then stay idle, before the file is replaced
// and before a flush fails on a full disk.
func TestEndedStreamsHoldNoFile(t *testing.T) {
	if !isLimited(t, "flushed in the end") {
		return
	}
	n := newNode(t, duckdb.Options{QueriesMax: 3}.WithRewriteFrom(1))
	s := start(t, n)
	open(t, s, 0)
	write := func(index uint64) {
		if err := s.Append(t.Context(), 0, incompressible(150, 200_000, index)); err != nil {
			t.Fatal(err)
		}
		s.Cut(0, outbound.AppliedState{Index: index})
	}
	flush := func() error { _, err := s.Flush(t.Context(), 0); return err }
	for index := range uint64(2) {
		write(index + 1)
		if err := flush(); err != nil {
			t.Fatal(err)
		}
	}
	endEarly := func() {
		enough := errors.New("enough")
		var reading, ended sync.WaitGroup
		reading.Add(3)
		for range 3 {
			ended.Go(func() {
				err := s.StreamSamples(t.Context(), 0, func(engine.DataChunk) error {
					reading.Done()
					reading.Wait()
					return enough
				})
				if !errors.Is(err, enough) {
					t.Errorf("a stream that was ended: %v", err)
				}
			})
		}
		ended.Wait()
	}
	endEarly()
	compactFully(t, s, true)
	if s.CompactionTotals().Rewrites == 0 {
		t.Fatal("the file was not replaced")
	}
	checkNoneHeld(t, n)
	endEarly()
	write(3)
	size, err := os.Stat(shardFile(n, 0, "2.duckdb"))
	if err != nil {
		t.Fatal(err)
	}
	limitFiles(t, uint64(size.Size())+200<<10)
	if err := flush(); err == nil {
		t.Fatal("a flush had enough space")
	}
	limitFiles(t, unlimited)
	if err := flush(); err != nil {
		t.Fatal(err)
	}
	if count, _, err := totals(t, s, 0); err != nil || count != 600_000 {
		t.Fatalf("count=%d, %v, want 600000", count, err)
	}
	t.Log("flushed in the end")
}

func checkBoth(t *testing.T, s *duckdb.Store) {
	t.Helper()
	for id, want := range map[shard.ID]uint64{0: 51_000, 1: 100} {
		if count, _, err := totals(t, s, id); err != nil || count != want {
			t.Fatalf("shard %d: count=%d, %v, want %d", id, count, err, want)
		}
	}
}

// TestDiskFullOutsideDuckDB covers the files that the adapter writes itself.
func TestDiskFullOutsideDuckDB(t *testing.T) {
	err := failure.Classify(t.Context(), &os.PathError{Op: "write", Path: "1.duckdb.undo", Err: syscall.ENOSPC})
	if got := fault.KindOf(err); got != fault.DiskFull {
		t.Errorf("kind=%v, want %v", got, fault.DiskFull)
	}
}
