package duckdb_test

import (
	"bytes"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/storage/chunk"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	rules "github.com/raftmetrics/raftmetrics/domain/write"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

// TestLongSeriesInBothForms writes series of many chunks, with equal timestamps that span chunk boundaries, to a file
// that holds runs of both forms. Digests and samples must match the memory adapter's, both from the cache and from the
// file.
func TestLongSeriesInBothForms(t *testing.T) {
	tier.Long(t)
	r := rand.New(rand.NewPCG(testseed.Get(t), 2))
	p := pointsFile.pair(t, duckdb.Options{})
	for round := range 20 {
		c := randomColumns(r, 1+r.IntN(6000))
		if r.IntN(3) == 0 {
			c = randomColumns(r, 1+r.IntN(20))
			c.Rule = rules.Overwrite
		}
		spread := []int64{1, hour / 60, hour}[r.IntN(3)]
		for i := range c.Series {
			c.Series[i], c.Timestamps[i] = c.Series[i]%4, c.Timestamps[i]*spread
		}
		p.append(c)
		for range r.IntN(6) - 3 {
			p.delete(t, r)
		}
		if r.IntN(3) > 0 {
			p.flush()
		}
		if round > 12 {
			compactFully(t, p.duck, r.IntN(2) == 0)
		}
		if r.IntN(4) == 0 {
			p.duck.ForgetRecent()
		}
		p.compare((r.Int64N(50) - 25) * spread)
	}
	checkRollups(t, p.duck, 0)
}

// TestSeriesLargerThanAPart compacts, replaces and digests a series that is read window by window, between two small
// ones.
func TestSeriesLargerThanAPart(t *testing.T) {
	tier.Long(t)
	const half = 1_100_000
	p := newPair(t)
	for first := range int64(2) {
		c := outbound.Columns{
			Keys: []string{`m0{a="1"}`, `m0{a="2"}`, "m1"}, Series: []uint32{0, 2}, Timestamps: []int64{5, 5},
			Values: []float64{1, 2},
		}
		for i := range int64(half) {
			c.Series, c.Timestamps, c.Values = append(c.Series, 1), append(c.Timestamps,
				(2*i+first)*40_000), append(c.Values, float64(i%1000))
		}
		p.append(c)
		p.flush()
	}
	p.append(outbound.Columns{
		Rule: rules.Overwrite, Keys: []string{`m0{a="2"}`}, Series: []uint32{0, 0}, Timestamps: []int64{40_000, day},
		Values: []float64{-1, -2},
	})
	p.flush()
	compactFully(t, p.duck, true)
	p.compare(day - 1_000_000)
}

// compare compares the digests, and the samples of the metric m0 from a time on.
func (p *pair) compare(from int64) {
	p.t.Helper()
	if a, b := p.pin(p.duck)(), p.pin(p.memory)(); !bytes.Equal(a, b) {
		p.t.Fatalf("digest %x, in memory %x", a, b)
	}
	name, _ := metric.New("m0")
	span, _ := calendar.NewTimeRange(new(metric.Timestamp(from)), nil)
	q, err := rawdata.NewQuery(rawdata.Selector{Metric: name, Range: span})
	if err != nil {
		p.t.Fatal(err)
	}
	read := func(s outbound.ShardReader) map[string]chunk.Samples {
		result, err := s.ReadSamples(p.t.Context(), []shard.ID{0}, q)
		if err != nil {
			p.t.Fatal(err)
		}
		found := map[string]chunk.Samples{}
		for _, series := range result[0] {
			var all chunk.Samples
			for _, c := range series.Columns {
				all.Append(chunk.Samples{Times: c.Times(0, c.Len(), nil), Values: c.Values()})
			}
			found[series.Series.Key()] = all
		}
		return found
	}
	sameValue := func(a, b float64) bool { return a == b || math.Float64bits(a) == math.Float64bits(b) }
	same := func(a, b chunk.Samples) bool {
		return slices.Equal(a.Times, b.Times) && slices.EqualFunc(a.Values, b.Values, sameValue)
	}
	if !maps.EqualFunc(read(p.duck), read(p.memory), same) {
		p.t.Fatalf("the samples from %d on differ from those in memory", from)
	}
}
