package chunk_test

import (
	"bytes"
	"encoding/hex"
	"errors"
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/storage/chunk"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/tests/support/mutate"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

var rewrite = flag.Bool("rewrite", false, "write the golden file again")

const begin, interval = 1_760_000_000_123_000, 15_000_000

// clocks return the time of the i-th sample.
var clocks = []func(r *rand.Rand, i int64) int64{
	func(_ *rand.Rand, i int64) int64 { return begin + i*interval },
	func(r *rand.Rand, i int64) int64 { return begin + i*interval + r.Int64N(17)*1000 },
	func(_ *rand.Rand, i int64) int64 { return -begin + (i+i/20*1000)*interval },
	func(*rand.Rand, int64) int64 { return 0 },
	func(r *rand.Rand, _ int64) int64 {
		return int64([]metric.Timestamp{metric.TimestampMin, metric.TimestampMax}[r.IntN(2)])
	},
}

// kinds lists realistic kinds of values, and the bytes a sample may take with regular timestamps.
var kinds = []struct {
	name     string
	bytesMax float64
	next     func(r *rand.Rand, last float64) float64
}{
	{"constant", 0.03, func(*rand.Rand, float64) float64 { return math.Pi }},
	{"nan", 0.03, func(*rand.Rand, float64) float64 { return math.NaN() }},
	{"counter", 1.05, func(r *rand.Rand, last float64) float64 { return last + float64(r.IntN(100)) }},
	{"resting", 0.2, func(r *rand.Rand, last float64) float64 { return last + float64(r.IntN(50)/49*r.IntN(5000)) }},
	{"gauge", 1.05, func(r *rand.Rand, last float64) float64 {
		return (math.Round(100*last) + float64(r.IntN(101)-50)) / 100
	}},
	{"pages", 0.65, func(r *rand.Rand, last float64) float64 { return last + float64(4096*r.IntN(16)) }},
	{"float32", 3.6, func(r *rand.Rand, _ float64) float64 {
		return float64(float32(r.IntN(1<<20)+1<<20) / (1 << 20))
	}},
	{"precise", 7.8, func(r *rand.Rand, _ float64) float64 { return float64(r.Int64N(1<<52)+1<<52) / (1 << 46) }},
	{"gaps", 1.3, func(r *rand.Rand, _ float64) float64 { return []float64{1, 2, 3, math.NaN()}[r.IntN(4)] }},
	{"edges", 9.8, func(r *rand.Rand, _ float64) float64 {
		return []float64{
			0, math.Copysign(0, -1), math.Inf(1), 1 << 53, -1 << 53, 1<<53 + 2, 1 << 63, 5e-324, math.MaxFloat64,
		}[r.IntN(9)]
	}},
	{"zeros", 1.2, func(r *rand.Rand, _ float64) float64 { return math.Float64frombits(r.Uint64N(2) << 63) }},
	{"bits", 9.8, func(r *rand.Rand, _ float64) float64 { return math.Float64frombits(r.Uint64()) }},
}

func series(r *rand.Rand, clock, kind, count int) (s chunk.Samples) {
	value := 0.0
	for i := range count {
		value = kinds[kind].next(r, value)
		s.Add(clocks[clock](r, int64(i)), value)
	}
	return s
}

func chunksOf(e *chunk.Encoder, s chunk.Samples) (chunks [][]byte) {
	for _, data := range e.Chunks(s.Times, s.Values) {
		chunks = append(chunks, slices.Clone(data))
	}
	return chunks
}

func check(t *testing.T, chunks [][]byte, want chunk.Samples) {
	t.Helper()
	var got, part, scratch chunk.Samples
	sameBits := func(a, b float64) bool { return math.Float64bits(a) == math.Float64bits(b) }
	for _, data := range chunks {
		if err := part.Decode(data); err != nil {
			t.Fatalf("%x: %v", data, err)
		}
		if h, err := chunk.HeadOf(data); err != nil ||
			h != (chunk.Head{Count: part.Len(), First: part.Times[0], Last: part.Times[part.Len()-1]}) {
			t.Fatalf("head=%+v, %v, of %v", h, err, part.Times)
		}
		followed := append(slices.Clone(data), bytes.Repeat([]byte{0xff}, 300)...)[:len(data)]
		for _, data := range [][]byte{slices.Clip(data), followed} {
			values, err := scratch.DecodeValues(data)
			if err != nil || !slices.EqualFunc(values, part.Values, sameBits) {
				t.Fatalf("values=%v, %v, want %v", values, err, part.Values)
			}
		}
		got.Append(part)
	}
	if !slices.Equal(got.Times, want.Times) || !slices.EqualFunc(got.Values, want.Values, sameBits) {
		t.Fatalf("samples=%v, want %v", got, want)
	}
}

// TestRoundTrip encodes series whose kind of values changes, and checks that corrupt chunks cause no panic.
func TestRoundTrip(t *testing.T) {
	r := rand.New(rand.NewPCG(testseed.Get(t), 0))
	var e chunk.Encoder
	for range 2000 {
		var s chunk.Samples
		for range 1 + r.IntN(3) {
			s.Append(series(r, r.IntN(len(clocks)), r.IntN(len(kinds)), 1+r.IntN(1<<r.IntN(12))))
		}
		chunks := chunksOf(&e, s)
		check(t, chunks, s)
		damaged := chunks[0][:1+r.IntN(len(chunks[0]))]
		damaged[r.IntN(len(damaged))] ^= 1 << r.IntN(8)
		_ = s.Decode(damaged)
		_, _ = s.DecodeValues(damaged)
	}
}

func TestSizes(t *testing.T) {
	const count = 10 * chunk.SamplesMax
	for i, kind := range kinds {
		chunks := chunksOf(&chunk.Encoder{}, series(rand.New(rand.NewPCG(1, 2)), 0, i, count))
		if got := float64(len(slices.Concat(chunks...))) / count; got > kind.bytesMax {
			t.Errorf("%s: %.3f bytes a sample, want at most %v", kind.name, got, kind.bytesMax)
		}
	}
}

// TestGolden decodes chunks as they are stored in files.
func TestGolden(t *testing.T) {
	var all []chunk.Samples
	for i := range kinds {
		all = append(all, series(rand.New(rand.NewPCG(1, 2)), i%len(clocks), i, 1+i*7))
	}
	checkGolden(t, "testdata/chunks.golden", &chunk.Encoder{}, all)
}

func checkGolden(t *testing.T, file string, e *chunk.Encoder, all []chunk.Samples) {
	t.Helper()
	var want chunk.Samples
	var text strings.Builder
	for _, s := range all {
		want.Append(s)
		for _, data := range chunksOf(e, s) {
			fmt.Fprintf(&text, "%x\n", data)
		}
	}
	if *rewrite {
		if err := os.WriteFile(file, []byte(text.String()), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	stored, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	var chunks [][]byte
	for line := range strings.FieldsSeq(string(stored)) {
		data, err := hex.DecodeString(line)
		if err != nil {
			t.Fatal(err)
		}
		chunks = append(chunks, data)
	}
	check(t, chunks, want)
}

// TestWindowsKeepTheirSamples decodes chunks with random windows. Every sample in a window must be returned, and any
// other returned sample must be correct.
func TestWindowsKeepTheirSamples(t *testing.T) {
	r := rand.New(rand.NewPCG(testseed.Get(t), 1))
	e := chunk.Encoder{Records: true}
	decoded, all := 0, 0
	for range 1000 {
		s := series(r, r.IntN(len(clocks)), r.IntN(len(kinds)), 2+r.IntN(2000))
		if r.IntN(4) == 0 {
			s = randomPoints(r)
		}
		slices.Sort(s.Times)
		step := 2 + (s.Times[s.Len()-1]-s.Times[0])/(1+r.Int64N(20))
		windows := rawdata.Windows{Start: s.Times[r.IntN(s.Len())], Step: step, Width: 1 + r.Int64N(1+step/4)}
		var got chunk.Samples
		for _, data := range chunksOf(&e, s) {
			if err := got.AppendChunk(data, windows); err != nil {
				t.Fatal(err)
			}
		}
		next := 0
		for i, at := range s.Times {
			if next < got.Len() && got.Times[next] == at &&
				math.Float64bits(got.Values[next]) == math.Float64bits(s.Values[i]) {
				next++
			} else if windows.Overlap(at, at) {
				t.Fatalf("sample %d at %d is missing in %+v", i, at, windows)
			}
		}
		if next < got.Len() {
			t.Fatalf("%v at %d is no sample", got.Values[next], got.Times[next])
		}
		decoded, all = decoded+got.Len(), all+s.Len()
	}
	if 4*decoded > 3*all {
		t.Errorf("%d of %d samples were decoded, want those between the windows skipped", decoded, all)
	}
}

func FuzzDecode(f *testing.F) {
	for i := range kinds {
		f.Add(chunksOf(&chunk.Encoder{}, series(rand.New(rand.NewPCG(1, 2)), i%len(clocks), i, 40))[0])
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		var s chunk.Samples
		if s.Decode(data) != nil {
			return
		}
		for i, at := range s.Times {
			s.Times[i] = min(max(at, int64(metric.TimestampMin)), int64(metric.TimestampMax))
		}
		check(t, chunksOf(&chunk.Encoder{}, s), s)
	})
}

func BenchmarkChunks(b *testing.B) {
	const count = 1000
	for i, kind := range kinds[:8] {
		s := series(rand.New(rand.NewPCG(1, 2)), 0, i, count)
		var e chunk.Encoder
		chunks := chunksOf(&e, s)
		b.Run(kind.name+"/write", func(b *testing.B) {
			for b.Loop() {
				e.Chunks(s.Times, s.Values)(func(chunk.Head, []byte) bool { return true })
			}
			b.ReportMetric(float64(len(slices.Concat(chunks...)))/count, "B/sample")
		})
		b.Run(kind.name+"/read", func(b *testing.B) {
			var into chunk.Samples
			for b.Loop() {
				for _, data := range chunks {
					_ = into.Decode(data)
				}
			}
		})
	}
}

func TestMutatedChunks(t *testing.T) {
	var valid [][]byte
	for i := range kinds {
		valid = append(valid, chunksOf(&chunk.Encoder{}, series(rand.New(rand.NewPCG(1, 2)), i%len(clocks), i, 40))[0])
	}
	mutate.Run(t, 100, func(data []byte) { _ = new(chunk.Samples).Decode(data) }, valid...)
}

// TestOverlongVarintAnywhere also hits the base of a group, after which the fast path has nothing left to read.
func TestOverlongVarintAnywhere(t *testing.T) {
	overlong := bytes.Repeat([]byte{0x9c}, 400)
	for i := range kinds {
		data := chunksOf(&chunk.Encoder{}, series(rand.New(rand.NewPCG(1, 2)), i%len(clocks), i, 40))[0]
		for at := range data {
			var s chunk.Samples
			if err := s.Decode(append(data[:at:at], overlong...)); err != nil && !errors.Is(err, chunk.ErrMalformed) {
				t.Errorf("kind %d, byte %d: %v, want %v", i, at, err, chunk.ErrMalformed)
			}
		}
	}
}
