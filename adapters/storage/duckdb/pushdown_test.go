package duckdb_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"reflect"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/rangefunc"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	rules "github.com/raftmetrics/raftmetrics/domain/write"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

// newUncachedPair returns a pair whose files have chunks, and are read for every query.
func newUncachedPair(t *testing.T) *pair {
	t.Helper()
	return newPairOf(t, duckdb.Options{CacheBytesMax: -1})
}

// pushdownOf returns the bits of a function of each series of m0 at each step, by series.
func pushdownOf(t *testing.T, s outbound.ShardReader, part rangefunc.Part, step int64, steps int) map[string][]uint64 {
	t.Helper()
	part.Metric, _ = metric.New("m0")
	part.Aggregation, part.Without = rangefunc.Max, true
	q, err := rangefunc.NewQuery(step, steps, part)
	if err != nil {
		t.Fatal(err)
	}
	result, err := s.Pushdown(t.Context(), []shard.ID{0}, q)
	if err != nil || result[0].Rejected {
		t.Fatalf("Pushdown: %+v, %v", result, err)
	}
	found := map[string][]uint64{}
	for _, g := range result[0].Groups {
		g.Cover(rangefunc.Steps{Next: q.Steps()}, rangefunc.Max)
		values, _ := g.Values(rangefunc.Max)
		for _, v := range values {
			found[fmt.Sprint(g.Tags)] = append(found[fmt.Sprint(g.Tags)], math.Float64bits(v))
		}
	}
	return found
}

// minutely returns a sample for each minute of some hours, for three series of m0.
func minutely(fromHour, toHour int64, value func() float64) outbound.Columns {
	c := outbound.Columns{Keys: []string{`m0{a="0"}`, `m0{a="1"}`, `m0{a="2"}`}}
	for series := range uint32(len(c.Keys)) {
		for at := fromHour * hour; at < toHour*hour; at += hour / 60 {
			c.Series, c.Timestamps, c.Values = append(c.Series, series), append(c.Timestamps, at),
				append(c.Values, value())
		}
	}
	return c
}

// TestRollupsMatchSamplesExactly has hours whose rollups PromQL does not use: with two samples in one
// millisecond, also in different runs or in the memtable, with stale markers, zeros of both signs and deletions.
func TestRollupsMatchSamplesExactly(t *testing.T) {
	r := rand.New(rand.NewPCG(testseed.Get(t), 3))
	p := newUncachedPair(t)
	p.append(minutely(-30, 30, func() float64 { return float64(r.IntN(1000)) }))
	functions := []rangefunc.Function{
		rangefunc.CountOverTime, rangefunc.MinOverTime, rangefunc.MaxOverTime, rangefunc.PresentOverTime,
	}
	for round := range 24 {
		first := r.Int64N(60) - 30
		late := minutely(first, first+1, func() float64 { return float64(r.IntN(3000) - 1000) })
		if r.IntN(3) == 0 {
			late.Rule = rules.Overwrite
		}
		for i := range late.Series {
			late.Timestamps[i] += []int64{0, 1, 999, 1000}[round%4]
			if r.IntN(30) == 0 {
				late.Values[i] = []float64{metric.StaleMarker, math.Copysign(0, -1), 0}[r.IntN(3)]
			}
		}
		p.append(late)
		if r.IntN(4) == 0 {
			p.delete(t, r)
		}
		if r.IntN(3) > 0 {
			p.flush()
		}
		if r.IntN(4) == 0 {
			compactFully(t, p.duck, true)
		}
		for _, f := range functions {
			part := rangefunc.Part{
				Function: f, Range: time.Duration(6+r.IntN(30))*time.Hour + time.Duration(r.IntN(2))*time.Minute,
				First: (r.Int64N(40)-20)*hour/1000 + []int64{0, -1, 1234567}[r.IntN(3)],
			}
			step, steps := (6+r.Int64N(10))*hour/1000, 1+r.IntN(5)
			got, want := pushdownOf(t, p.duck, part, step, steps), pushdownOf(t, p.memory, part, step, steps)
			if !reflect.DeepEqual(got, want) {
				t.Fatalf("round %d, %+v, %d steps of %d ms: %x, want %x", round, part, steps, step, got, want)
			}
		}
	}
}

// TestRollupsReplaceSamples removes the chunks of a file. Whole hours must be served from the rollups alone.
func TestRollupsReplaceSamples(t *testing.T) {
	p := newUncachedPair(t)
	p.append(minutely(0, 48, func() float64 { return 1 }))
	p.flush()
	if err := p.duck.QueryFile(t.Context(), 0, "DELETE FROM file.packs", func(engine.DataChunk) error {
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	part := rangefunc.Part{Function: rangefunc.CountOverTime, Range: 24 * time.Hour, First: day/1000 - 1}
	got, want := pushdownOf(t, p.duck, part, day/1000, 2), pushdownOf(t, p.memory, part, day/1000, 2)
	if len(got) != 3 || !reflect.DeepEqual(got, want) {
		t.Errorf("counts %x, want %x", got, want)
	}
}

// TestMediumSelectorIsReadOnce removes the chunks of a file after the first query. The second must not need them.
func TestMediumSelectorIsReadOnce(t *testing.T) {
	const hours = 32 * 24 // too many samples for a batched statement
	r := rand.New(rand.NewPCG(1, 5))
	p := newPairOf(t, duckdb.Options{CacheBytesMax: 32 << 20})
	p.append(minutely(0, hours, r.Float64))
	p.flush()
	p.duck.Forget()
	part := rangefunc.Part{Function: rangefunc.Newest, Range: 5 * time.Minute}
	want := pushdownOf(t, p.memory, part, hour/1000, hours)
	for query := range 2 {
		if got := pushdownOf(t, p.duck, part, hour/1000, hours); len(got) != 3 || !reflect.DeepEqual(got, want) {
			t.Errorf("query %d: %x, want %x", query, got, want)
		}
		err := p.duck.QueryFile(t.Context(), 0, "DELETE FROM file.packs", func(engine.DataChunk) error { return nil })
		if err != nil {
			t.Fatal(err)
		}
	}
}

// TestScanOfSeveralBatches reads series that exceed a batch together, and one that does so alone. Their values are
// random bits, so they are larger than their sample count suggests.
func TestScanOfSeveralBatches(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 4))
	p := newUncachedPair(t)
	var c outbound.Columns
	for series, samples := range []int64{200_000, 700_000, 10, 200_000} {
		c.Keys = append(c.Keys, fmt.Sprintf(`m0{a="%d"}`, series))
		for i := range samples {
			c.Series, c.Timestamps = append(c.Series, uint32(series)), append(c.Timestamps, i*100_000)
			c.Values = append(c.Values, r.Float64())
		}
	}
	p.append(c)
	p.flush()
	part := rangefunc.Part{Function: rangefunc.Increase, Range: time.Hour, First: hour / 1000}
	if got, want := pushdownOf(t, p.duck, part, hour/1000, 20), pushdownOf(t, p.memory, part, hour/1000,
		20); !reflect.DeepEqual(got, want) {
		t.Errorf("increases %x, want %x", got, want)
	}

	name, _ := metric.New("m0")
	q, err := rawdata.NewQuery(rawdata.Selector{Metric: name, Keys: []string{c.Keys[1], c.Keys[2], `m0{a="none"}`}})
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range []outbound.ShardReader{p.duck, p.memory} {
		result, err := s.ReadSamples(t.Context(), []shard.ID{0}, q.Deferring(1000))
		want := rawdata.Summary{Samples: 700_000, First: 0, Last: 699_999 * 100_000}
		if err != nil || len(result[0]) != 2 || result[0][0].Deferred != want || result.Len() != 10 {
			t.Errorf("%T: %d samples, %v, want a series of 10 and one deferred as %+v", s, result.Len(), err, want)
		}
	}
}

// TestShortPiecesOfChunksAreNotDeferred reads a few samples of a long chunk. If it were deferred, the gateway would
// divide its page repeatedly.
func TestShortPiecesOfChunksAreNotDeferred(t *testing.T) {
	p := newUncachedPair(t)
	p.append(minutely(0, 10, func() float64 { return 1 }))
	p.flush()
	name, _ := metric.New("m0")
	span, _ := calendar.NewTimeRange(new(metric.Timestamp(hour)), new(metric.Timestamp(hour+hour/2-1)))
	q, err := rawdata.NewQuery(rawdata.Selector{Metric: name, Range: span})
	if err != nil {
		t.Fatal(err)
	}
	if result, err := p.duck.ReadSamples(t.Context(), []shard.ID{0}, q.Deferring(100)); err != nil ||
		result.Len() != 3*30 {
		t.Errorf("%d samples, %v, want half an hour of three series", result.Len(), err)
	}
}
