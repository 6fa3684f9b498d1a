package duckdb_test

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/reads"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

// Each index of writeAndCompact adds compactedPerFlush samples of the metric cpu, which all remain, and as many of the
// metric brief, whose samples of the previous index it deletes.
const compactedPerFlush = 20_000

// writeAndCompact compacts into new files whenever that frees any space.
func writeAndCompact(directory string) error { return compactForever(directory, 1) }

// writeAndCompactInPlace compacts within the file.
func writeAndCompactInPlace(directory string) error { return compactForever(directory, math.MaxInt64) }

// compactForever continues from the stored index, flushes and fully compacts in a loop, and prints each durable index.
func compactForever(directory string, rewriteFrom int64) error {
	ctx := context.Background()
	s, err := duckdb.New(optionsIn(directory).WithRewriteFrom(rewriteFrom))
	if err != nil {
		return err
	}
	state, err := s.Open(ctx, 0)
	if err != nil {
		return err
	}
	fmt.Println(state.Index)
	name, err := metric.New("brief")
	if err != nil {
		return err
	}
	for index := state.Index + 1; ; index++ {
		if _, err := s.Delete(ctx, 0, outbound.Deletion{Metric: name, Range: calendar.AllTime()}); err != nil {
			return err
		}
		if err := s.Append(ctx, 0, compactedColumns(index)); err != nil {
			return err
		}
		s.Cut(0, outbound.AppliedState{Index: index, Term: 1, Machine: []byte(strconv.FormatUint(index, 10))})
		durable, err := s.Flush(ctx, 0)
		if err != nil {
			return err
		}
		fmt.Println(durable)
		// The file gets much longer than it needs to be, so that it is rewritten now and then.
		for more := true; more; {
			if more, err = s.Compact(ctx, 0, true); err != nil {
				return err
			}
		}
	}
}

func compactedColumns(index uint64) outbound.Columns {
	c := outbound.Columns{Keys: []string{`cpu{host="a"}`, `brief{host="a"}`}}
	r := rand.New(rand.NewPCG(index, 0))
	for i := range 2 * compactedPerFlush {
		c.Series = append(c.Series, uint32(i%2))
		c.Timestamps = append(c.Timestamps, int64(index)*1_000_000_000+int64(i)*1_000)
		value := float64(index)
		if i%2 == 1 {
			value = r.Float64() // compresses badly, so that deleting it leaves much behind
		}
		c.Values = append(c.Values, value)
	}
	return c
}

// TestKilledCompacting repeatedly kills a process that writes, deletes and compacts in one directory, at random
// moments. Everything it reported as durable must be stored exactly once, with correct rollups.
func TestKilledCompacting(t *testing.T) {
	tier.Long(t)
	seed := testseed.Get(t)
	rewritten := false
	random := rand.New(rand.NewPCG(seed, 0))
	n := newNode(t, duckdb.Options{})
	const roundsMax = 60 // On a busy machine a process may be killed before its first compaction ends.
	const rounds = 12
	for round := 0; round < rounds || !rewritten && round < roundsMax; round++ {
		reported := killed(t, []string{compactorDirectory, inPlaceDirectory}[random.IntN(2)], n.options.Directory,
			1+random.IntN(5), time.Duration(random.IntN(150_000))*time.Microsecond)
		s := start(t, n)
		state := open(t, s, 0)
		if state.Index < reported || string(state.Machine) != machineOf(state.Index) {
			t.Fatalf("state %d with %q, want at least %d", state.Index, state.Machine, reported)
		}
		i := state.Index
		count, sum, err := totals(t, s, 0)
		if err != nil || count != i*compactedPerFlush || sum != float64(i*(i+1)/2*compactedPerFlush) {
			t.Fatalf("at %d: count=%d sum=%v, %v", i, count, sum, err)
		}
		newest := reads.Latest{Metric: named(t, "brief").Metric()}
		if _, found, err := s.Latest(t.Context(), []shard.ID{0}, newest); err != nil || found != (i > 0) {
			t.Fatalf("at %d: latest of what is deleted again and again: %v, %v", i, found, err)
		}
		checkRollups(t, s, 0)
		stop(t, n)
		_, err = os.Stat(shardFile(n, 0, "1.duckdb"))
		rewritten = rewritten || os.IsNotExist(err)
	}
	if !rewritten {
		t.Error("the file was never rewritten")
	}
}

// TestNoCompactionAfterFailedFlush makes a flush fail after its commit. Readers take its samples from memory and ignore
// its run.
func TestNoCompactionAfterFailedFlush(t *testing.T) {
	fail := false
	s := start(t, newNode(t, duckdb.Options{CacheBytesMax: -1}.WithFault(func(statement string) string {
		if fail && strings.Contains(statement, "pragma_database_size") {
			fail = false
			return "Out of Memory Error: injected"
		}
		return ""
	})))
	open(t, s, 0)
	fill(t, s, 0, 3, 100, 1)
	if err := s.Append(t.Context(), 0, columns(3, 100, 2)); err != nil {
		t.Fatal(err)
	}
	s.Cut(0, outbound.AppliedState{Index: 2, Term: 1})
	for _, fails := range []bool{true, false} {
		fail = fails
		if _, err := s.Flush(t.Context(), 0); (err != nil) != fails {
			t.Fatalf("flush: %v, want an error: %t", err, fails)
		}
		compactFully(t, s, true)
		if count, _, err := totals(t, s, 0); count != 200 || err != nil {
			t.Errorf("count=%d, %v, want 200", count, err)
		}
	}
}
