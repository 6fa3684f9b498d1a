package duckdb_test

import (
	"bytes"
	"context"
	"math"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

// TestUpgradeDuringQueries upgrades a file to the format of a new format level while queries run. Their results must
// not change.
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
	var upgraded atomic.Bool
	o.Features = states.Gate(cluster.Chunks, upgraded.Load)
	n := newNode(t, o)
	s := start(t, n)
	open(t, s, 0)
	fill(t, s, 0, 3, 1000, 1) // samples with the value 1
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
	upgraded.Store(true)
	for index := uint64(2); index <= 4; index++ {
		fill(t, s, 0, 3, 1000, index)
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
	if got := formatOf(t, s); got != goldenFormat {
		t.Errorf("the file has format %d, want %d", got, goldenFormat)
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

// TestCompactionEncodesOldRuns flushes into a file after a cluster upgrade, which must leave its existing rows to
// compaction. Copies of the file in either format have the same digest.
func TestCompactionEncodesOldRuns(t *testing.T) {
	var upgraded atomic.Bool
	p := newPairOf(t, duckdb.Options{Features: states.Gate(cluster.Chunks, upgraded.Load)})
	flush := func(from int64) {
		c := columns(3, 400, 1)
		for i := range c.Values {
			c.Timestamps[i] += from
			c.Values[i] = 0
			if i%7 == 3 { // Format 4 loses the sign.
				c.Values[i] = math.Copysign(0, -1)
			}
		}
		p.append(c)
		p.flush()
	}
	flush(0)
	flush(hour)
	var others []*duckdb.Store
	for want, o := range map[int64]duckdb.Options{
		goldenFormatPlain: {Features: cluster.Chunks.Level() - 1}, goldenFormat: {Features: cluster.Chunks.Level()},
	} {
		s := start(t, newNode(t, o))
		open(t, s, 0)
		manifest, _, err := move(t.Context(), p.duck, s, 0)
		if err == nil {
			_, err = s.InstallSnapshot(t.Context(), 0, manifest)
		}
		if err != nil {
			t.Fatal(err)
		}
		fill(t, s, 0, 3, 3, 100)
		if got := formatOf(t, s); got != want {
			t.Errorf("the copy has format %d, want %d", got, want)
		}
		others = append(others, s)
	}
	upgraded.Store(true)
	p.append(columns(3, 3, 100))
	p.flush()
	if got := numberOf(t, p.duck, "SELECT count(*) FROM file.points"); got != 800 {
		t.Errorf("a flush has left %d rows of the old form, want all", got)
	}
	if !p.duck.NeedsCompaction(0) {
		t.Error("the file is not rewritten by itself")
	}
	compactFully(t, p.duck, false)
	if got := numberOf(t, p.duck, "SELECT count(*) FROM file.points"); got != 0 {
		t.Errorf("compaction has left %d rows of the old form", got)
	}
	want := p.pin(p.memory)()
	for _, s := range append(others, p.duck) {
		if got := p.pin(s)(); !bytes.Equal(got, want) {
			t.Errorf("the digest in format %d is %x, in memory %x", formatOf(t, s), got, want)
		}
	}
}
