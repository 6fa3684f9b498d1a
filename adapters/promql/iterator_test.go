package promql

import (
	"math/rand/v2"
	"testing"

	"github.com/prometheus/prometheus/tsdb/chunkenc"

	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/tests/support/payloads"
)

// BenchmarkIterator reads a series of 1,000 samples.
func BenchmarkIterator(b *testing.B) {
	const samples = 1000
	f := func(name string, c rawdata.Column) {
		s := &series{columns: []rawdata.Column{c}, isDelta: true} // which needs no source for histograms
		b.Run(name, func(b *testing.B) {
			var it chunkenc.Iterator
			for b.Loop() {
				n := 0
				for it = s.Iterator(it); it.Next() != chunkenc.ValNone; {
					n++
				}
				if n != samples {
					b.Fatalf("%d samples, want %d", n, samples)
				}
			}
		})
	}
	random := rand.New(rand.NewPCG(1, 1))
	f("floats", rawdata.NewRegularColumn(0, 15_000_000, make([]float64, samples)))
	f("deltas", rawdata.NewColumn(payloads.Series(random, payloads.Deltas, 1000, samples)))
	f("histograms", rawdata.NewColumn(payloads.Series(random, payloads.Histograms, 1000, samples)))
}
