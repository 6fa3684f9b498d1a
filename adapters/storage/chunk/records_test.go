package chunk_test

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/storage/chunk"
	"github.com/raftmetrics/raftmetrics/tests/support/payloads"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

func points(r *rand.Rand, kind payloads.Kind, count int) (s chunk.Samples) {
	s.Times, s.Values = payloads.Series(r, kind, begin/1000, count)
	return s
}

func randomPoints(r *rand.Rand) chunk.Samples {
	return points(r, payloads.Kinds[r.IntN(len(payloads.Kinds))], 1+r.IntN(1<<r.IntN(10)))
}

// TestRecordsRoundTrip encodes series whose kind changes, and whose payloads were partly deleted or replaced. Corrupt
// chunks must cause no panic.
func TestRecordsRoundTrip(t *testing.T) {
	r := rand.New(rand.NewPCG(testseed.Get(t), 2))
	e := chunk.Encoder{Records: true}
	for range 300 {
		var s chunk.Samples
		for range 1 + r.IntN(3) {
			some := randomPoints(r)
			s.Append(some.Slice(r.IntN(some.Len())/2, some.Len()))
			s.Append(series(r, r.IntN(len(clocks)), r.IntN(len(kinds)), r.IntN(3)))
		}
		for range r.IntN(3) {
			s.Values[r.IntN(s.Len())] = s.Values[r.IntN(s.Len())]
			s.Times[r.IntN(s.Len())]--
		}
		chunks := chunksOf(&e, s)
		check(t, chunks, s)
		for range 20 {
			damaged := slices.Clone(chunks[0])
			damaged[r.IntN(len(damaged))] ^= 1 << r.IntN(8)
			_ = s.Decode(damaged)
			_ = s.Decode(damaged[:r.IntN(len(damaged))])
		}
	}
}

// TestRecordSizes also shows that the encoder does not fall back to chunks of samples.
func TestRecordSizes(t *testing.T) {
	f := func(kind payloads.Kind, bytesMax float64) {
		t.Helper()
		const count = 5000
		chunks := chunksOf(&chunk.Encoder{Records: true}, points(rand.New(rand.NewPCG(1, 2)), kind, count))
		got := float64(len(slices.Concat(chunks...))) / count
		t.Logf("%s: %.2f bytes a point", kind, got)
		if got > bytesMax {
			t.Errorf("%s: %.2f bytes a point, want at most %v", kind, got, bytesMax)
		}
	}
	f(payloads.Histograms, 23)
	f(payloads.FloatHistograms, 30)
	f(payloads.Irregular, 40)
	f(payloads.Deltas, 1.5)
	f(payloads.NanoDeltas, 4.6)
	f(payloads.Starts, 1.4)
	f(payloads.Events, 19)
}

func TestRecordsGolden(t *testing.T) {
	var all []chunk.Samples
	for _, kind := range payloads.Kinds {
		all = append(all, points(rand.New(rand.NewPCG(1, 2)), kind, 35))
	}
	checkGolden(t, "testdata/records.golden", &chunk.Encoder{Records: true}, all)
}

func BenchmarkRecords(b *testing.B) {
	const count = 1000
	for _, kind := range []payloads.Kind{payloads.Histograms, payloads.Deltas} {
		s := points(rand.New(rand.NewPCG(1, 2)), kind, count)
		e := chunk.Encoder{Records: true}
		chunks := chunksOf(&e, s)
		b.Run("encode-1000-"+string(kind), func(b *testing.B) {
			for b.Loop() {
				chunksOf(&e, s)
			}
		})
		b.Run("decode-1000-"+string(kind), func(b *testing.B) {
			var decoded chunk.Samples
			for b.Loop() {
				for _, data := range chunks {
					if err := decoded.Decode(data); err != nil {
						b.Fatal(err)
					}
				}
			}
		})
	}
}
