package duckdb_test

import (
	"bytes"
	"fmt"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb"
	"github.com/raftmetrics/raftmetrics/adapters/storage/memory"
	"github.com/raftmetrics/raftmetrics/adapters/storage/memtable"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// endAll ends all series of shard 0. It also evicts those that a flush has written since the last write.
func endAll(t *testing.T, s outbound.Storage) {
	t.Helper()
	if _, err := s.EndSeries(t.Context(), 0, outbound.Ending{Before: metric.TimestampMax, Limit: 1000}); err != nil {
		t.Fatal(err)
	}
}

func cutAndFlush(t *testing.T, s outbound.Storage, index uint64) {
	t.Helper()
	s.Cut(0, outbound.AppliedState{Index: index})
	if _, err := s.Flush(t.Context(), 0); err != nil {
		t.Fatal(err)
	}
}

// pin pins shard 0, and returns a function that computes the digest.
func pin(t *testing.T, s outbound.Storage) func() []byte {
	t.Helper()
	digest, err := s.PinContent(0)
	if err != nil {
		t.Fatal(err)
	}
	return func() []byte {
		t.Helper()
		sum, err := digest(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		return sum.Sum
	}
}

// TestEndedSeriesLeaveMemory ends the series of a file whose format has no index of them. A digest that was pinned
// while they were evicted is the same after they have returned.
func TestEndedSeriesLeaveMemory(t *testing.T) {
	n := oldFile{name: filepath.Base(goldenFile(goldenFormatPlain))}.startOn(t, duckdb.Options{})
	s := n.store
	want := pin(t, s)()
	endAll(t, s)
	if format := formatOf(t, s); format != goldenFormatPlain || s.SeriesInMemory(0) != 4 {
		t.Fatalf("format %d and %d series in memory before the flush", format, s.SeriesInMemory(0))
	}
	cutAndFlush(t, s, 8)
	endAll(t, s)
	if format := formatOf(t, s); format != goldenFormatRecords || s.SeriesInMemory(0) != 0 {
		t.Fatalf("format %d and %d series in memory after the flush", format, s.SeriesInMemory(0))
	}
	pinned := pin(t, s)
	fill(t, s, 0, 3, 20, 9)
	if got := pinned(); !bytes.Equal(got, want) {
		t.Errorf("digest %x, want %x", got, want)
	}
	stop(t, n)
	s = start(t, n)
	open(t, s, 0)
	if count, sum, err := totals(t, s, 0); count != 40 || sum != 300 || err != nil || s.SeriesInMemory(0) != 3 {
		t.Fatalf("count=%d sum=%v, %v, %d series in memory", count, sum, err, s.SeriesInMemory(0))
	}
}

// TestEndedKeysWithOneHash writes a new series whose key has the hash of an evicted one.
func TestEndedKeysWithOneHash(t *testing.T) {
	var keys []string
	for seen, i := map[uint32]string{}, 0; keys == nil && i < 1<<20; i++ {
		key := fmt.Sprintf(`cpu{host="%d"}`, i)
		if other, found := seen[memtable.KeyHash(key)]; found {
			keys = []string{other, key}
		}
		seen[memtable.KeyHash(key)] = key
	}
	s := start(t, newNode(t, duckdb.Options{}))
	open(t, s, 0)
	for round, key := range []string{keys[0], keys[1], keys[0], keys[1]} {
		c := outbound.Columns{Keys: []string{key}, Series: []uint32{0}, Timestamps: []int64{1}, Values: []float64{1}}
		if err := s.Append(t.Context(), 0, c); err != nil {
			t.Fatal(err)
		}
		numbers := make([]uint32, 2)
		s.NumberSeries(0, keys, numbers)
		if numbers[round%2] != uint32(1+round%2) || numbers[1-round%2] != 0 {
			t.Fatalf("round %d: the numbers are %d", round, numbers)
		}
		endAll(t, s)
		cutAndFlush(t, s, uint64(round+1))
	}
}

// TestEndedSeriesInFailedFlushes makes flushes fail before and after their commit while series end and return. The
// store must stay equal to one that never flushes.
func TestEndedSeriesInFailedFlushes(t *testing.T) {
	var failing atomic.Pointer[string]
	n := newNode(t, duckdb.Options{}.WithFault(func(statement string) string {
		if text := failing.Load(); text != nil && strings.Contains(statement, *text) {
			return "IO Error: injected"
		}
		return ""
	}))
	s, reference := start(t, n), memory.New(memory.Options{})
	open(t, s, 0)
	if _, err := reference.Open(t.Context(), 0); err != nil {
		t.Fatal(err)
	}
	check := func(when string) {
		t.Helper()
		if got, want := s.CountSeries(0), reference.CountSeries(0); got != want ||
			!bytes.Equal(pin(t, s)(), pin(t, reference)()) {
			t.Fatalf("%s: series %+v, want %+v, or the digests differ", when, got, want)
		}
	}
	index := uint64(0)
	change := func(hosts int) {
		index++
		for _, store := range []outbound.Storage{s, reference} {
			endAll(t, store)
			if err := store.Append(t.Context(), 0, columns(hosts, hosts, index)); err != nil {
				t.Fatal(err)
			}
		}
	}
	change(30)
	change(5)
	cutAndFlush(t, s, index)
	for round, statement := range []string{".ended_metrics SELECT", "CHECKPOINT", "pragma_database_size"} {
		change(10 + round)
		failing.Store(&statement)
		s.Cut(0, outbound.AppliedState{Index: index})
		change(3)
		if _, err := s.Flush(t.Context(), 0); err == nil {
			t.Fatalf("the flush has not failed at %s", statement)
		}
		failing.Store(nil)
		change(7)
		check("after the failure at " + statement)
		cutAndFlush(t, s, index)
		check("after the next flush")
		stop(t, n)
		s = start(t, n)
		open(t, s, 0)
		check("after the restart")
	}
}

// TestEndedIndexFails makes the reads of each kind of write fail. Transient errors are retried, and corruption is not.
func TestEndedIndexFails(t *testing.T) {
	var failures atomic.Int32
	message := "Out of Memory Error: injected"
	s := start(t, newNode(t, duckdb.Options{}.WithFault(func(statement string) string {
		if strings.Contains(statement, ".ended") && failures.Add(-1) >= 0 {
			return message
		}
		return ""
	})))
	open(t, s, 0)
	fill(t, s, 0, 10, 10, 1)
	endAll(t, s)
	cutAndFlush(t, s, 2)
	endAll(t, s)
	check := func(what string, err error) {
		t.Helper()
		if left := failures.Swap(2); err != nil || left >= 0 {
			t.Fatalf("%s: %v, with %d failures left", what, err, left)
		}
	}
	failures.Store(2)
	_, err := s.NewestSince(t.Context(), 0, columns(1, 1, 3), metric.TimestampMin)
	check("NewestSince", err)
	check("Append", s.Append(t.Context(), 0, columns(2, 2, 3)))
	name, _ := s.LargestMetric(0)
	_, err = s.Delete(t.Context(), 0, outbound.Deletion{Metric: name, Range: calendar.AllTime()})
	check("Delete", err)

	failures.Store(0)
	fill(t, s, 0, 10, 10, 4)
	endAll(t, s)
	cutAndFlush(t, s, 5)
	endAll(t, s)
	failures.Store(2)
	check("Retain", s.Retain(t.Context(), 0, metric.Cutoffs{Epoch: 1, Default: metric.TimestampMax}))

	failures.Store(0)
	if err := s.Retain(t.Context(), 0, metric.Cutoffs{Epoch: 2}); err != nil {
		t.Fatal(err)
	}
	fill(t, s, 0, 10, 10, 6)
	endAll(t, s)
	cutAndFlush(t, s, 7)
	message = "IO Error: Corrupt database file: injected"
	failures.Store(1)
	if err := s.Append(t.Context(), 0, columns(2, 2, 8)); fault.KindOf(err) != fault.Corrupt {
		t.Fatalf("Append with a corrupt index: %v", err)
	}
}

// TestGoldenEndedFile opens a stored file with 4 ended series, of which 3 then return. -rewrite writes it again.
func TestGoldenEndedFile(t *testing.T) {
	n := newNode(t, duckdb.Options{})
	s := start(t, n)
	open(t, s, 0)
	if *rewrite {
		fill(t, s, 0, 4, 10, 5)
		endAll(t, s)
		cutAndFlush(t, s, 6)
	}
	stop(t, n)
	if *rewrite {
		storeGoldenFile(t, goldenFormatEnded, shardFile(n, 0, "1.duckdb"))
	}
	extractGoldenFile(t, goldenFormatEnded, shardFile(n, 0, "1.duckdb"))
	s = start(t, n)
	open(t, s, 0)
	fill(t, s, 0, 3, 10, 7)
	count, sum, err := totals(t, s, 0)
	if series := s.CountSeries(0); count != 20 || sum != 120 || err != nil ||
		series != (outbound.SeriesCount{Stored: 3, Ended: 1}) {
		t.Fatalf("count=%d sum=%v, %v, series %+v", count, sum, err, series)
	}
}
