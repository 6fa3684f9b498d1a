package apply_test

import (
	"context"
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	rules "github.com/raftmetrics/raftmetrics/domain/write"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/property"
)

type deltaPosition struct {
	key string
	at  int64
}

// addDelta adds a delta to c, with an interval and the values of IDs.
func addDelta(c *outbound.Columns, p deltaPosition, value float64, ids ...float64) {
	if !slices.Contains(c.Keys, p.key) {
		c.Keys = append(c.Keys, p.key)
	}
	c.Rule = rules.KeepValues
	for i, v := range append(metric.AppendPayload([]float64{value}, []byte("i1")), ids...) {
		c.Series = append(c.Series, uint32(slices.Index(c.Keys, p.key)))
		c.Timestamps = append(c.Timestamps, p.at+int64(i))
		c.Values = append(c.Values, v)
	}
}

// wantSums compares the sums of the finite samples of the metric m.
func (s *scraped) wantSums(want map[deltaPosition]float64) {
	s.t.Helper()
	name, _ := metric.New("m")
	q, _ := rawdata.NewQuery(rawdata.Selector{Metric: name})
	result, err := s.store.ReadSamples(context.Background(), []shard.ID{0}, q)
	got := map[deltaPosition]float64{}
	for _, found := range slices.Concat(result...) {
		for _, c := range found.Columns {
			for i, value := range c.Values() {
				if metric.IsFinite(value) {
					got[deltaPosition{found.Series.Key(), c.At(i)}] += value
				}
			}
		}
	}
	if err != nil || !maps.Equal(got, want) {
		s.t.Fatalf("%v (%v), want %v", got, err, want)
	}
}

// TestEachDeltaCountsOnce sends deltas in any batches, any number of times. Some were stored before the upgrade: by an
// earlier release without an ID, or as a sum.
func TestEachDeltaCountsOnce(t *testing.T) {
	positions := []deltaPosition{{"m", 1000}, {"m", 2000}, {`m{a="b"}`, 1000}, {`m{a="b"}`, 5000}}
	const ids = 4 // in each position, with the values 1, 2, 1, 2
	property.Check(t, func(t *rapid.T) {
		s := newScraped(t)
		want := map[deltaPosition]float64{}
		var all []int
		for i, p := range positions {
			var c outbound.Columns
			switch rapid.IntRange(0, 3).Draw(t, "stored") {
			case 0:
				addDelta(&c, p, 1)
			case 1:
				addDelta(&c, p, 3, metric.DeltaID(1).StoredValue(), metric.DeltaID(2).StoredValue())
			case 2:
				addDelta(&c, p, 6, metric.AnyDelta.StoredValue())
			}
			if len(c.Values) > 0 {
				s.replace(c)
			}
			want[p] = 6
			all = append(all, i*ids, i*ids+1, i*ids+2, i*ids+3)
		}
		retries := rapid.SliceOf(rapid.SampledFrom(all)).Draw(t, "retries")
		sent := rapid.Permutation(slices.Concat(all, retries)).Draw(t, "order")
		for batch := range slices.Chunk(sent, rapid.IntRange(1, 20).Draw(t, "batch")) {
			var c outbound.Columns
			for _, n := range batch {
				addDelta(&c, positions[n/ids], float64(1+n%2), metric.DeltaID(1+n%ids).PendingValue())
			}
			s.replace(c)
			if rapid.Bool().Draw(t, "flush") && s.machine.Cut(0) {
				if _, err := s.store.Flush(context.Background(), 0); err != nil {
					t.Fatal(err)
				}
			}
		}
		s.wantSums(want)
	})
}

// TestRetriesFarApart retries deltas that have more samples between them than one read may hold.
func TestRetriesFarApart(t *testing.T) {
	s := newScraped(t)
	want := map[deltaPosition]float64{}
	var retries outbound.Columns
	for range 6 {
		var c outbound.Columns
		for i := range 20_000 {
			p := deltaPosition{"m", int64(len(want)) * 1000}
			want[p] = 1
			addDelta(&c, p, 1, metric.DeltaID(1).PendingValue())
			if i == 0 {
				addDelta(&retries, p, 1, metric.DeltaID(1).PendingValue())
				addDelta(&retries, p, 2, metric.DeltaID(2).PendingValue())
				want[p] = 3
			}
		}
		s.replace(c)
	}
	s.replace(retries)
	s.wantSums(want)
}
