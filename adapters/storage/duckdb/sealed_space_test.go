package duckdb_test

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// newMixedShard returns a shard with one sealed file of four days. In each, the metric debug has the given number of
// samples beside daySamples of cpu.
func newMixedShard(t *testing.T, debugSamples int) (*sealedShard, *freeSpace) {
	t.Helper()
	disk := &freeSpace{}
	disk.Store(math.MaxInt64)
	o := duckdb.Options{Disk: disk, SealBytes: int64(daySamples+debugSamples) * 16 * 4, CacheBytesMax: -1}
	s := &sealedShard{T: t, node: newNode(t, o)}
	s.start()
	for day := range int64(4) {
		appendNoise(t, s.Store, "cpu", day, daySamples)
		appendNoise(t, s.Store, "debug", day, debugSamples)
		s.flush()
	}
	appendNoise(t, s.Store, "cpu", 4, 10)
	s.flush()
	s.compact()
	s.check(1, whole, whole, whole, whole)
	return s, disk
}

func (s *sealedShard) expire(pattern string, days int64) {
	s.Helper()
	must(s.T, s.Retain(s.Context(), 0, metric.Cutoffs{
		Default: metric.TimestampMin,
		Rules:   []metric.CutoffRule{{Pattern: pattern, Before: metric.Timestamp(days * shardfile.DayMicros)}},
	}))
}

// expectDropped compacts, and compares the samples that have left the disk since the start.
func (s *sealedShard) expectDropped(want uint64) {
	s.Helper()
	s.compact()
	if got := s.CompactionTotals().RowsExpired; got != want {
		s.Fatalf("%d samples have left the disk, want %d", got, want)
	}
}

func TestExpiryRewritesAFileOnce(t *testing.T) {
	t.Parallel()
	s, _ := newMixedShard(t, 1000)
	for day := range int64(4) {
		s.expectDropped(0)
		s.expire("debug", day+1)
		s.flush()
	}
	s.expire("debug", 5) // A cut-off that has moved on does not hold up the durable one.
	s.expectDropped(4000)
	s.check(1, whole, whole, whole, whole)
}

func TestTinyExpiredMetricLeavesOnlyAFullDisk(t *testing.T) {
	t.Parallel()
	s, disk := newMixedShard(t, 50)
	s.expire("debug", 4)
	s.flush()
	compactFully(t, s.Store, true)
	s.expectDropped(0)
	disk.Store(duckdb.DiskFreeBytesMinDefault / 2)
	s.expectDropped(200)
}

func TestFreeingGoesOnAboveTheReserve(t *testing.T) {
	t.Parallel()
	s, disk := newMixedShard(t, 1000)
	disk.Store(duckdb.DiskFreeBytesMinDefault - 1)
	s.compact()
	s.expire("debug", 2)
	disk.Store(duckdb.DiskFreeBytesMinDefault + 1) // Another shard was first.
	s.compact()
	if !s.NeedsCut(0) {
		t.Error("the cut-off waits for a regular flush")
	}
	s.flush()
	s.expectDropped(2000)
	s.expire("debug", 3)
	s.flush()
	s.expectDropped(2000)
}

// TestOwnCopyDoesNotFillTheDisk polls the shard while a file that it is writing has entered the reserve.
func TestOwnCopyDoesNotFillTheDisk(t *testing.T) {
	t.Parallel()
	s, disk := newMixedShard(t, 300)
	s.node.options = s.node.options.WithFault(func(statement string) string {
		if strings.HasPrefix(statement, "CREATE TABLE sealing") {
			disk.Store(duckdb.DiskFreeBytesMinDefault - 1)
			s.NeedsCompaction(0)
			disk.Store(math.MaxInt64)
		}
		return ""
	})
	s.restart()
	s.expire("debug", 4)
	for day := range int64(2) {
		appendNoise(t, s.Store, "cpu", 5+day, 10*daySamples)
		s.flush()
	}
	s.expectDropped(0)
	s.check(2)
}

func TestRemovedMetricLeavesTheDiskAndReturns(t *testing.T) {
	t.Parallel()
	s, _ := newMixedShard(t, 1000)
	s.expire("cpu", 5)
	_, err := s.RemoveEmptySeries(t.Context(), 0)
	must(t, err)
	appendNoise(t, s.Store, "cpu", 6, 100)
	s.expectDropped(0) // The removal is not durable yet.
	s.flush()
	s.expectDropped(4*daySamples + 10)
	s.restart()
	s.expectDropped(0)
	s.check(1, 0, 0, 0, 0, 0, 0, 100)
}

// TestEndOfStateRewritesNoSealedFile deletes all of a metric, which is removed before its deletion is flushed.
func TestEndOfStateRewritesNoSealedFile(t *testing.T) {
	t.Parallel()
	f := func(name string, end int64, wantKept bool) {
		t.Helper()
		s := &sealedShard{T: t, node: newNode(t, duckdb.Options{SealBytes: daySealBytes})}
		s.start()
		appendNoise(t, s.Store, name, 0, 10)
		for day := range int64(2) {
			appendNoise(t, s.Store, "cpu", day, daySamples)
			s.flush()
		}
		s.compact()
		before := s.files()
		_, err := s.Delete(
			t.Context(),
			0,
			outbound.Deletion{Metric: named(t, name).Metric(), Range: between(t, 0, end)},
		)
		must(t, err)
		_, err = s.RemoveEmptySeries(t.Context(), 0)
		must(t, err)
		s.flush()
		s.erase()
		if isKept := slices.Equal(s.files(), before); isKept != wantKept || len(before) != 1 {
			t.Errorf("%s until %d: the sealed files were %v and are %v", name, end, before, s.files())
		}
		if isErased, obstacle := s.CheckErased(); !isErased {
			t.Errorf("%s until %d is not erased: %v", name, end, obstacle)
		}
	}
	for _, end := range []int64{shardfile.HourMicros, shardfile.DayMicros} {
		f(metric.AlertStateName, end, true)
		f("orders", end, false)
	}
}

func TestErasureNamesItsObstacle(t *testing.T) {
	t.Parallel()
	s, disk := newMixedShard(t, 1000)
	f := func(wantErased bool, wantReason string) {
		t.Helper()
		isErased, obstacle := s.CheckErased()
		if isErased != wantErased || !strings.Contains(fmt.Sprint(obstacle), cmp.Or(wantReason, "<nil>")) {
			t.Fatalf("CheckErased=%v, %v, want %v, %q", isErased, obstacle, wantErased, wantReason)
		}
	}
	disk.Store(duckdb.DiskFreeBytesMinDefault/4 - 9<<20)
	f(true, "")
	s.deleteDays(0, 1)
	s.flush()
	f(false, "")
	s.compact()
	f(false, "too full to rewrite a file of shard 0; free at least 10 MiB")
	disk.Add(10 << 20)
	f(false, "")
	s.compact()
	f(true, "")

	flipMiddleOf(t, s.files()[0])
	s.restart()
	s.deleteDays(1, 2)
	s.flush()
	s.compact()
	f(false, "corrupt on these days")
}
