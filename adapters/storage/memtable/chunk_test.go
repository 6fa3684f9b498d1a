package memtable_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"pgregory.net/rapid"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/adapters/storage/memtable"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/write"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/property"
)

// TestEncodedTableMatchesRaw compares two tables with the same samples, one of which has generations too short to be
// encoded.
func TestEncodedTableMatchesRaw(t *testing.T) {
	property.Check(t, func(r *rapid.T) {
		plain, encoded := memtable.New(0, 0), memtable.New(0, 0)
		at := int64(0)
		for range rapid.IntRange(1, 12).Draw(r, "batches") {
			c := outbound.Columns{Keys: []string{"cpu", `cpu{host="a"}`}}
			if rapid.IntRange(0, 3).Draw(r, "replace") == 0 {
				c.Rule = write.Overwrite
			}
			step := rapid.Int64Range(1, 3).Draw(r, "step")
			for range rapid.IntRange(0, 700).Draw(r, "samples") {
				c.Series = append(c.Series, uint32(rapid.IntRange(0, 5).Draw(r, "series")/5))
				c.Timestamps, c.Values = append(c.Timestamps, at), append(c.Values, float64(at%97)/4)
				at += step
			}
			if rapid.IntRange(0, 4).Draw(r, "late") == 0 {
				at -= rapid.Int64Range(0, 500).Draw(r, "back")
			}
			for i := range c.Series {
				single := c
				single.Series, single.Timestamps, single.Values = c.Series[i:i+1], c.Timestamps[i:i+1], c.Values[i:i+1]
				mustAppend(t, encoded, single)
				mustAppend(t, plain, single)
				if i%16 == 0 {
					plain.Freeze()
				}
			}
			if rapid.IntRange(0, 5).Draw(r, "freeze") == 0 {
				encoded.Freeze()
			}
		}
		from := rapid.Int64Range(-1, max(0, at)).Draw(r, "from")
		spec := aggregate.QuerySpec{
			Metric: mustName(t, "cpu"), Range: mustRange(t, metric.Timestamp(from),
				metric.Timestamp(from+rapid.Int64Range(0, 900).Draw(r, "length"))),
		}
		q := mustQuery(t, spec)
		count, sum := counts(t, viewOf(t, plain, q), q)
		if n, s := counts(t, viewOf(t, encoded, q), q); n != count || s != sum {
			r.Fatalf("encoded: %d samples with the sum %v, want %d and %v", n, s, count, sum)
		}
		if diff := cmp.Diff(content(t, plain), content(t, encoded), cmpopts.EquateEmpty()); diff != "" {
			r.Fatalf("encoded samples differ:\n%s", diff)
		}
	})
}

// content freezes a table and returns the samples that a flush writes.
func content(t *testing.T, table *memtable.Table) map[catalog.SeriesID][]memtable.Point {
	t.Helper()
	table.Freeze()
	all := map[catalog.SeriesID][]memtable.Point{}
	if err := memtable.EachSeries(table.Frozen(), func(id catalog.SeriesID, points []memtable.Point) error {
		all[id] = append([]memtable.Point(nil), points...)
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	return all
}

// TestEncodingSavesMemory appends an hour of samples as Prometheus sends them.
func TestEncodingSavesMemory(t *testing.T) {
	table := memtable.New(0, 0)
	for i := range int64(240) {
		mustAppend(t, table, one("requests_total", memtable.Point{At: i * 15_000_000, Value: float64(3 * i)}))
	}
	if got := table.Usage().Active; got > 1000 {
		t.Errorf("240 samples take %d bytes, want at most 1000", got)
	}
}
