package duckdb_test

import (
	"bytes"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	rules "github.com/raftmetrics/raftmetrics/domain/write"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// appendNoise appends random values of 10 series of a metric to shard 0, at the start of a day.
func appendNoise(t *testing.T, s *duckdb.Store, name string, day int64, samples int) {
	t.Helper()
	c, random := columns(10, samples, 0), rand.New(rand.NewPCG(uint64(day), 0))
	for i := range c.Keys {
		c.Keys[i] = strings.Replace(c.Keys[i], "cpu", name, 1)
	}
	for i := range c.Values {
		c.Timestamps[i] += day * shardfile.DayMicros
		c.Values[i] = random.Float64()
	}
	must(t, s.Append(t.Context(), 0, c))
}

// between returns the range from one time up to, but without, another.
func between(t *testing.T, from, end int64) calendar.TimeRange {
	t.Helper()
	span, err := calendar.NewTimeRange(new(metric.Timestamp(from)), new(metric.Timestamp(end-1)))
	must(t, err)
	return span
}

const damagedDays, damagedSamples = 7, 200_000

// readDay counts the samples of a day in two shards. No rollup covers the range.
func readDay(t *testing.T, s *duckdb.Store, day int64) (uint64, error) {
	t.Helper()
	from := day * shardfile.DayMicros
	window, err := calendar.ParseWindow("7s")
	must(t, err)
	q, err := aggregate.NewQuery(aggregate.QuerySpec{
		Metric: everything(t).Metric(), Range: between(t, from, from+shardfile.HourMicros), Window: window,
	})
	must(t, err)
	table, err := s.Partials(t.Context(), []shard.ID{0, 1}, q)
	count := uint64(0)
	for _, group := range table.Groups {
		for _, cell := range group.Cells {
			count += cell.Partial.Count()
		}
	}
	return count, err
}

// startDamaged returns a store with a week of samples in shard 0, and a wrong bit in those of day 3, 1970-01-04.
func startDamaged(t *testing.T) *duckdb.Store {
	t.Helper()
	n := newNode(t, duckdb.Options{CacheBytesMax: -1})
	s := start(t, n)
	open(t, s, 0)
	for day := range int64(damagedDays) {
		appendNoise(t, s, "cpu", day, damagedSamples)
	}
	cutAndFlush(t, s, 1)
	var chunk string
	must(t, s.QueryFile(t.Context(), 0, "SELECT data FROM file.packs WHERE since = 259200000000 AND series_id = 5",
		func(rows engine.DataChunk) error {
			chunk = rows.StringAt(0, 0)
			return nil
		}))
	stop(t, n)
	content, err := os.ReadFile(shardFile(n, 0, "1.duckdb"))
	must(t, err)
	content = bytes.ReplaceAll(content, []byte(chunk), append([]byte{chunk[0] ^ 1}, chunk[1:]...))
	must(t, os.WriteFile(shardFile(n, 0, "1.duckdb"), content, 0o600))
	s = start(t, n)
	open(t, s, 0)
	open(t, s, 1)
	return s
}

// checkDays checks that the days from first on are complete, except that day 3 fails and is named.
func checkDays(t *testing.T, s *duckdb.Store, first int64) {
	t.Helper()
	const message = "the stored data of shard 0 is corrupt on these days (UTC): 1970-01-04"
	for day := first; day < damagedDays; day++ {
		count, err := readDay(t, s, day)
		if day != 3 && (err != nil || count != damagedSamples) {
			t.Fatalf("day %d: %d samples, %v, want %d", day, count, err, damagedSamples)
		}
		if day == 3 && (fault.KindOf(err) != fault.Corrupt || fault.From(err).Message() != message) {
			t.Fatalf("the damaged day: %d samples, %v, want %q", count, err, message)
		}
	}
	if got := s.BadBlocks(); slices.Equal(got, []string{message}) != (first <= 3) {
		t.Fatalf("BadBlocks=%q from day %d on", got, first)
	}
}

func TestDamageStaysInItsBlock(t *testing.T) {
	s := startDamaged(t)
	for index := range uint64(3) { // The first to meet the damage is a write.
		appendNoise(t, s, "other", 3, 100)
		appendNoise(t, s, "cpu", damagedDays, 100)
		cutAndFlush(t, s, index+2)
		compactFully(t, s, true)
	}
	checkDays(t, s, 0)
	if count, err := readDay(t, s, damagedDays); count != 300 || err != nil || s.CompactionTotals().Compactions == 0 {
		t.Fatalf("the new day: %d samples, %v, after %+v", count, err, s.CompactionTotals())
	}
	for _, first := range []int64{3, 4} {
		must(t, s.Retain(t.Context(), 0, metric.Cutoffs{Default: metric.Timestamp(first * shardfile.DayMicros)}))
		cutAndFlush(t, s, uint64(10+first))
		compactFully(t, s, true)
		checkDays(t, s, first)
	}
	_, err := s.MakeSnapshot(t.Context(), 0)
	must(t, err)
}

func TestDeletionsAroundDamage(t *testing.T) {
	s := startDamaged(t)
	const from, end = 3 * shardfile.DayMicros, 4 * shardfile.DayMicros
	part := outbound.Deletion{Metric: everything(t).Metric(), Range: between(t, from+1000, end)}
	whole := outbound.Deletion{Metric: part.Metric, Range: between(t, from, end)}
	if err := s.VerifyDeletion(t.Context(), 0, part); fault.KindOf(err) != fault.Corrupt {
		t.Fatalf("VerifyDeletion of a part of the day: %v, want Corrupt", err)
	}
	must(t, s.VerifyDeletion(t.Context(), 0, whole))
	// Another node may have admitted it.
	_, err := s.Delete(t.Context(), 0, part)
	must(t, err)
	s.Cut(0, outbound.AppliedState{Index: 2})
	if durable, err := s.Flush(t.Context(), 0); durable != 1 || fault.KindOf(err) != fault.Corrupt {
		t.Fatalf("Flush=%d, %v, want 1 and Corrupt", durable, err)
	}
	_, err = s.Delete(t.Context(), 0, whole)
	must(t, err)
	cutAndFlush(t, s, 3)
	compactFully(t, s, true)
	checkDays(t, s, 4)
	if count, _, err := totals(t, s, 0); count != (damagedDays-1)*damagedSamples || err != nil {
		t.Errorf("%d samples are left, %v", count, err)
	}
}

// TestDeletionFindsUnknownDamage deletes intact days. The search for the newest remaining samples needs the bad block.
func TestDeletionFindsUnknownDamage(t *testing.T) {
	const today = damagedDays * shardfile.DayMicros
	past := outbound.Deletion{Metric: everything(t).Metric(), Range: between(t, 4*shardfile.DayMicros, today)}
	recent := outbound.Deletion{Metric: past.Metric, Range: between(t, today, 2*today)}

	s := startDamaged(t)
	appendNoise(t, s, "cpu", damagedDays, 100)
	if err := s.VerifyDeletion(t.Context(), 0, past); fault.KindOf(err) != fault.Corrupt {
		t.Errorf("VerifyDeletion=%v, want the Corrupt that Flush would get", err)
	}

	s = startDamaged(t)
	appendNoise(t, s, "cpu", damagedDays, 100)
	must(t, s.VerifyDeletion(t.Context(), 0, recent))
	_, err := s.Delete(t.Context(), 0, past)
	must(t, err)
	if err := s.VerifyDeletion(t.Context(), 0, recent); fault.KindOf(err) != fault.Corrupt {
		t.Errorf("VerifyDeletion=%v, want the Corrupt that Delete would get", err)
	}
}

func TestReplacementsAroundDamage(t *testing.T) {
	s := startDamaged(t)
	checkDays(t, s, 0)
	f := func(name string, at int64, rejected bool) {
		t.Helper()
		c := columns(10, 100, 0)
		c.Rule = rules.Overwrite
		for i := range c.Keys {
			c.Keys[i] = strings.Replace(c.Keys[i], "cpu", name, 1)
		}
		for i := range c.Timestamps {
			c.Timestamps[i] += at
		}
		err := s.VerifyReplacement(t.Context(), 0, c)
		if !rejected {
			must(t, err)
			must(t, s.Append(t.Context(), 0, c))
		} else if fault.KindOf(err) != fault.Corrupt {
			t.Fatalf("VerifyReplacement of %s at %d: %v, want Corrupt", name, at, err)
		}
	}
	f("cpu", 3*shardfile.DayMicros, true)
	f("new", 3*shardfile.DayMicros, false)
	f("cpu", 4*shardfile.DayMicros-shardfile.HourMicros, false)
	f("cpu", 2*shardfile.DayMicros, false)
	f("cpu", 4*shardfile.DayMicros, false)
	cutAndFlush(t, s, 2)
}
