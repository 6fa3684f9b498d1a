package catalog_test

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/property"
)

// TestRemovedSeries adds and removes series at random, restores the catalog in between, and compares it with a map.
// Lists that were taken before must not change.
func TestRemovedSeries(t *testing.T) {
	property.Check(t, func(r *rapid.T) {
		type state struct {
			list catalog.List
			keys map[catalog.SeriesID]string
		}
		c := catalog.New(0)
		stored, next := map[catalog.SeriesID]string{}, 0
		var states []state
		for range rapid.IntRange(1, 8).Draw(r, "rounds") {
			var keys []string
			for i := range rapid.SampledFrom([]int{0, 1, 300, 1200}).Draw(r, "add") {
				keys = append(keys, fmt.Sprintf(`m%d{a="%d",b="%d"}`, i%3+next%2, next+i, i%5))
			}
			if len(stored) > 0 { // A known one keeps its number.
				keys = append(keys, stored[slices.Max(slices.Collect(maps.Keys(stored)))])
			}
			p, err := c.Prepare(keys, nil, outbound.SeriesLimits{}, nil)
			if err != nil {
				r.Fatalf("Prepare: %v", err)
			}
			c.Define(p)
			for i, id := range p.IDs() {
				if known, ok := stored[id]; !ok && int(id) != next || ok && known != keys[i] {
					r.Fatalf("%s has number %d of %q, the next is %d", keys[i], id, known, next)
				}
				next = max(next, int(id)+1)
				stored[id] = keys[i]
				c.Observe(id, 1, 1)
			}
			states = append(states, state{c.Series(), maps.Clone(stored)})
			share := rapid.SampledFrom([]int{1, 2, 30, 2000}).Draw(r, "remove")
			for id := range stored {
				if int(id)%share == 0 {
					c.Forget(id)
					delete(stored, id)
				}
			}
			if removal := c.WithoutEmpty(); removal != nil {
				c.Replace(removal)
			}
			if rapid.Bool().Draw(r, "restore") {
				c = restored(r, c.Series())
				for id := range stored {
					c.Observe(id, 1, 1)
				}
			}
			states = append(states, state{c.Series(), maps.Clone(stored)})
			if c.Len() != next || c.Stored() != len(stored) || c.LiveSeries() != len(stored) {
				r.Fatalf("%d series, %d with samples, next %d, want %d, next %d", c.Stored(), c.LiveSeries(), c.Len(),
					len(stored), next)
			}
			checkNumbers(r, c, stored)
		}
		for _, s := range states {
			got := map[catalog.SeriesID]string{}
			s.list.Each(func(id catalog.SeriesID) { got[id] = string(s.list.AppendKey(nil, id)) })
			if !maps.Equal(got, s.keys) {
				r.Fatalf("a list of %d series has %d others", len(s.keys), len(got))
			}
		}
	})
}

// restored returns a catalog with the content of list.
func restored(r *rapid.T, list catalog.List) *catalog.Catalog {
	c := catalog.New(0)
	for id := range catalog.MetricID(1 << 10) {
		if list.HasMetric(id) {
			if err := c.RestoreMetric(id, list.Name(id)); err != nil {
				r.Fatal(err)
			}
		}
	}
	list.Each(func(id catalog.SeriesID) {
		if err := c.RestoreSeries(id, string(list.AppendKey(nil, id))); err != nil {
			r.Fatal(err)
		}
	})
	c.Restored(list.Next())
	return c
}

// checkNumbers looks every series up by its key and its metric.
func checkNumbers(r *rapid.T, c *catalog.Catalog, stored map[catalog.SeriesID]string) {
	keys, numbers, want := make([]string, 0, len(stored)), make([]uint32, len(stored)), make([]uint32, 0, len(stored))
	for id, key := range stored {
		keys, want = append(keys, key), append(want, uint32(id)+1)
	}
	c.Number(keys, numbers)
	if !slices.Equal(numbers, want) {
		r.Fatalf("numbers %d, want %d", numbers, want)
	}
	byMetric := 0
	c.EachLive(func(id catalog.MetricID, series []catalog.SeriesID) {
		name := c.Series().Name(id)
		if found, _, ok := c.Metric(name); !ok || found != id || c.Live(id) != len(series) || !slices.IsSorted(series) {
			r.Fatalf("metric %s has %d series, %d with samples", name, len(series), c.Live(id))
		}
		byMetric += len(series)
	})
	if byMetric != len(stored) {
		r.Fatalf("%d series by metric, want %d", byMetric, len(stored))
	}
}

// TestMemoryOfRemovedSeries replaces all series repeatedly: the memory must not grow.
func TestMemoryOfRemovedSeries(t *testing.T) {
	c := catalog.New(0)
	var first int64
	for round := range 5 {
		for i := range 10_000 {
			id := define(t, c, fmt.Sprintf(`m%d{host="%d-%d",zone="z"}`, round, round, i))[0]
			c.Observe(id, 1, 1)
		}
		if full := c.Bytes(); round == 0 {
			first = full
		} else if full > first+first/100 {
			t.Errorf("round %d takes %d bytes, the first one %d", round, full, first)
		}
		c.Series().Each(c.Forget)
		c.Replace(c.WithoutEmpty())
	}
	c.EachLive(func(id catalog.MetricID, _ []catalog.SeriesID) { t.Errorf("metric %d is left", id) })
	if c.Bytes() != 0 || c.Stored() != 0 {
		t.Errorf("%d bytes for %d series", c.Bytes(), c.Stored())
	}
}

// TestSeriesLimits adds series up to the limits of the shard and of a metric.
func TestSeriesLimits(t *testing.T) {
	c := catalog.New(0)
	limits := outbound.SeriesLimits{Shard: 5, Metric: 3}
	define(t, c, `a{h="1"}`, "b")
	for _, f := range []struct {
		keys     []string
		rejected []uint32
	}{
		{[]string{`a{h="2"}`, `a{h="3"}`, `a{h="4"}`, "c", "b"}, []uint32{2}},
		{[]string{`a{h="1"}`, "c", "d", "e", "b", "f"}, []uint32{5}},
		{[]string{`a{h="2"}`, `a{h="3"}`, "c"}, nil},
	} {
		_, err := c.Prepare(f.keys, nil, limits, nil)
		var rejected *outbound.RejectedSeriesError
		errors.As(err, &rejected)
		if (err == nil) != (f.rejected == nil) || err != nil && !slices.Equal(rejected.Keys, f.rejected) {
			t.Errorf("of %q are rejected %v, want %v", f.keys, err, f.rejected)
		}
	}
}
