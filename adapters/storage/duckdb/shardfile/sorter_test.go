package shardfile

import (
	"cmp"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/raftmetrics/raftmetrics/adapters/storage/chunk"
	"github.com/raftmetrics/raftmetrics/adapters/storage/memtable"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/tests/support/property"
)

// TestSorterIsAStableSort has chunks in any order, narrowed to a span, whose values are their places in the log.
func TestSorterIsAStableSort(t *testing.T) {
	var sorter Sorter
	property.Check(t, func(t *rapid.T) {
		in := metric.Interval{From: rapid.Int64Range(0, 20).Draw(t, "from"), To: 50}
		var chunks []Chunk
		var want, got []memtable.Point
		for n := range rapid.Int64Range(0, 8).Draw(t, "chunks") {
			var s chunk.Samples
			at := rapid.Int64Range(0, 40).Draw(t, "first")
			for i, step := range rapid.SliceOfN(rapid.Int64Range(0, 5), 1, 8).Draw(t, "steps") {
				at += step
				s.Add(at, float64(10*int(n)+i))
				if at >= in.From && at <= in.To {
					want = append(want, memtable.Point{At: at, Value: s.Values[i]})
				}
			}
			for h, data := range new(chunk.Encoder).Chunks(s.Times, s.Values) {
				if span := in.Intersect(metric.Interval{From: h.First, To: h.Last}); !span.IsEmpty() {
					chunks = append(chunks, Chunk{Gen: n / 3, Row: n % 3, Interval: span, Data: data})
				}
			}
		}
		slices.SortStableFunc(want, func(a, b memtable.Point) int { return cmp.Compare(a.At, b.At) })
		err := sorter.Each(rapid.Permutation(chunks).Draw(t, "order"), func(s chunk.Samples) error {
			for i, at := range s.Times {
				got = append(got, memtable.Point{At: at, Value: s.Values[i]})
			}
			return nil
		})
		if err != nil || !slices.Equal(got, want) {
			t.Fatalf("samples=%v, %v, want %v", got, err, want)
		}
	})
}
