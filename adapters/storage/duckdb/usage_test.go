package duckdb_test

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// The history has most of the samples and few of the bytes, so dividing the file by samples would blame it.
func TestMeasureWeighsFutureAndForever(t *testing.T) {
	p, random := newPair(t), rand.New(rand.NewPCG(1, 1))
	const today archive.Day = 20_000
	add := func(key string, day archive.Day, samples int64, value func() float64) archive.Breakdown {
		t.Helper()
		c := outbound.Columns{Keys: []string{key}, Series: make([]uint32, samples)}
		for i := range samples {
			c.Timestamps = append(c.Timestamps, int64(day.Start())+i*100_000)
			c.Values = append(c.Values, value())
		}
		p.append(c)
		p.flush()
		policy := metric.RetentionPolicy{Rules: []metric.RetentionRule{{Pattern: "bill*"}}}
		b, err := p.duck.Measure(t.Context(), 0, policy, today+1)
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	before := add(`cpu{a="b"}`, today, 600_000, func() float64 { return 1 })
	add(`billing{a="b"}`, today-100, 100_000, random.Float64)
	got := add(`billing{a="b"}`, today+1, 200_000, random.Float64)
	const block = 64 << 10
	if len(got.History) != 1 || got.History.Total() > before.Total()+block {
		t.Errorf("History=%v, want %v", got.History, before.History)
	}
	forever, future := got.Forever/100_000, got.Future/200_000
	if min(forever, future) < 6 || max(forever, future) > 9 {
		t.Errorf("%+v, want 6 to 9 bytes a sample", got)
	}
	if _, err := p.duck.Measure(t.Context(), 1, metric.RetentionPolicy{}, today); err == nil {
		t.Error("a shard that is not open is measured as empty")
	}
}

// The disk has space for neither a copy nor a merge. The old days have few rows and most of the bytes.
func TestMeasureLeavesOutDeletedRows(t *testing.T) {
	d := &disk{}
	s := start(t, newNode(t, duckdb.Options{Disk: d}))
	d.free.Store(1 << 40)
	open(t, s, 0)
	for day := range int64(8) {
		appendNoise(t, s, "cpu", day, 60_000)
	}
	many := columns(45_000, 45_000, 0) // several row groups
	for i := range many.Timestamps {
		many.Timestamps[i] += 8 * shardfile.DayMicros
	}
	must(t, s.Append(t.Context(), 0, many))
	appendNoise(t, s, "cpu", 9, 60_000)
	appendNoise(t, s, "cpu", 10, 60_000)
	cutAndFlush(t, s, 1)
	measure := func() int64 {
		t.Helper()
		b, err := s.Measure(t.Context(), 0, metric.RetentionPolicy{}, 100)
		must(t, err)
		return int64(b.Total())
	}
	for _, first := range []int64{4, 10} {
		d.free.Store(1 << 20)
		must(t, s.Retain(t.Context(), 0, metric.Cutoffs{Default: metric.Timestamp(first * shardfile.DayMicros)}))
		cutAndFlush(t, s, uint64(first))
		compactFully(t, s, true)
		got := measure()
		if usage := int64(s.Usage().Total()); usage != got {
			t.Errorf("from day %d: Usage=%d, want %d", first, usage, got)
		}
		d.free.Store(1 << 40)
		const tolerance = 5 * 64 << 10
		want := measure()
		t.Logf("from day %d: %d bytes, and %d after a rewrite", first, got, want)
		if got < want-tolerance || got > want+tolerance {
			t.Errorf("from day %d: %d bytes, want about %d", first, got, want)
		}
	}
}

func TestMeasureNamesABadBlock(t *testing.T) {
	s := startDamaged(t)
	for _, rules := range [][]metric.RetentionRule{nil, {{Pattern: "cpu"}}} {
		b, err := s.Measure(t.Context(), 0, metric.RetentionPolicy{Rules: rules}, 100)
		if fault.KindOf(err) != fault.Corrupt || !strings.Contains(fault.From(err).Message(), "1970-01-04") {
			t.Errorf("rules %v: %+v, %v, want the damaged day", rules, b, err)
		}
	}
}
