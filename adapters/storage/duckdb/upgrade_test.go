package duckdb_test

import (
	"bytes"
	"context"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

// TestUpgradeDuringQueries converts a file of points while queries run. Their results must not change.
func TestUpgradeDuringQueries(t *testing.T) {
	t.Run("in place", func(t *testing.T) {
		upgradeDuringQueries(t, duckdb.Options{CacheBytesMax: -1}.WithRewriteFrom(1<<60))
	})
	t.Run("rewrite", func(t *testing.T) {
		upgradeDuringQueries(t, duckdb.Options{CacheBytesMax: -1}.WithRewriteFrom(1))
	})
}

func upgradeDuringQueries(t *testing.T, o duckdb.Options) {
	t.Helper()
	s := pointsFile.startOn(t, o).store // It has 1,000 samples with the value 1.
	right := func() (count uint64, ok bool) {
		count, sum, err := totals(t, s, 0)
		fills := float64(count / 1000)
		ok = err == nil && count%1000 == 0 && sum == 1000*fills*(fills+1)/2
		if !ok {
			t.Errorf("count=%d sum=%v, %v", count, sum, err)
		}
		return count, ok
	}
	querying, end := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	var queried [2]atomic.Int64
	for i := range queried {
		wg.Go(func() {
			for querying.Err() == nil {
				if _, ok := right(); !ok {
					return
				}
				queried[i].Add(1)
			}
		})
	}
	for index := uint64(2); index <= 4; index++ {
		must(t, s.Append(t.Context(), 0, columns(3, 1000, index)))
		cutAndFlush(t, s, 100+index)
		compactFully(t, s, index == 4)
		for before := queried[0].Load(); queried[0].Load() < before+1 && !t.Failed(); {
			right()
		}
	}
	end()
	wg.Wait()
	if count, _ := right(); count != 4000 {
		t.Errorf("count=%d, want 4000", count)
	}
	checkRollups(t, s, 0)
	if got := formatOf(t, s); got != goldenFormatRecords {
		t.Errorf("the file has format %d, want %d", got, goldenFormatRecords)
	}
}

func formatOf(t *testing.T, s *duckdb.Store) int64 {
	t.Helper()
	return numberOf(t, s, "SELECT format FROM file.meta")
}

func numberOf(t *testing.T, s *duckdb.Store, text string) (number int64) {
	t.Helper()
	if err := s.QueryFile(t.Context(), 0, text, func(c engine.DataChunk) error {
		number = c.Int64s(0)[0]
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	return number
}

// TestCompactionEncodesOldRuns flushes into a file of points, which must leave its existing rows to compaction. A copy
// by a snapshot, which is not compacted, has the same digest.
func TestCompactionEncodesOldRuns(t *testing.T) {
	const points = "SELECT count(*) FROM file.points"
	p := pointsFile.pair(t, duckdb.Options{})
	before := numberOf(t, p.duck, points)
	copied := start(t, newNode(t, duckdb.Options{}))
	open(t, copied, 0)
	manifest, _, err := move(t.Context(), p.duck, copied, 0)
	must(t, err)
	_, err = copied.InstallSnapshot(t.Context(), 0, manifest)
	must(t, err)
	fill(t, copied, 0, 3, 3, 100)
	p.append(columns(3, 3, 100))
	p.flush()
	if got := numberOf(t, p.duck, points); got != before || got == 0 {
		t.Errorf("a flush has left %d rows of the old form, want all %d", got, before)
	}
	if !p.duck.NeedsCompaction(0) {
		t.Error("the file is not rewritten by itself")
	}
	compactFully(t, p.duck, false)
	if got := numberOf(t, p.duck, points); got != 0 {
		t.Errorf("compaction has left %d rows of the old form", got)
	}
	want := p.pin(p.memory)()
	for _, s := range []*duckdb.Store{copied, p.duck} {
		if got := p.pin(s)(); !bytes.Equal(got, want) {
			t.Errorf("the digest is %x with %d points, and %x in memory", got, numberOf(t, s, points), want)
		}
	}
}

// TestDeletionBeforeConversion erases parts of runs of points, which keep their form until compaction.
func TestDeletionBeforeConversion(t *testing.T) {
	r := rand.New(rand.NewPCG(testseed.Get(t), 4))
	p := pointsFile.pair(t, duckdb.Options{CacheBytesMax: -1})
	for range 6 {
		p.delete(t, r)
		p.flush()
		p.compare(-1000 * hour)
	}
	checkRollups(t, p.duck, 0)
	compactFully(t, p.duck, true)
	p.compare(-1000 * hour)
}
