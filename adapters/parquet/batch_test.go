package parquet

import (
	"math"
	"math/rand/v2"
	"os"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/storage/chunk"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

func TestSlicesOfEncodedBatches(t *testing.T) {
	t.Parallel()
	for _, seed := range testseed.Range(t, 100) {
		r := rand.New(rand.NewPCG(seed, 0))
		var all chunk.Samples
		for range 1 + r.IntN(8) {
			at := int64(someDay.Start()) + r.Int64N(hourMicros)
			for range 1 + r.IntN(1<<r.IntN(12)) {
				at += []int64{0, 1, 15e6, 15e6}[r.IntN(4)]
				all.Add(at, []float64{1, float64(r.IntN(999)) / 10, math.Float64frombits(r.Uint64())}[r.IntN(3)])
			}
		}
		b := batchReader{buffer: new(chunk.Samples), chunks: encodeBatch(&all)}
		for lo := 0; lo < all.Len(); {
			hi := min(lo+1+r.IntN(1<<r.IntN(10)), all.Len())
			got, want := must(b.slice(lo, hi)), all.Slice(lo, hi)
			if !slices.Equal(got.Times, want.Times) || !slices.EqualFunc(got.Values, want.Values,
				func(a, b float64) bool { return math.Float64bits(a) == math.Float64bits(b) }) {
				t.Fatalf("seed %d: the rows %d to %d differ", seed, lo, hi)
			}
			lo = hi + r.IntN(1<<r.IntN(10))
		}
	}
}

// countDecodes restarts the archive, and returns the number of batches of samples that it decodes from then on.
func (f *fixture) countDecodes() *atomic.Int32 {
	f.restart()
	decodes := new(atomic.Int32)
	f.decodeSamples = func(file *columnFile, batch rows, into *chunk.Samples) {
		decodes.Add(1)
		decodeSamples(file, batch, into)
	}
	return decodes
}

func TestSamplesAreDecodedOnce(t *testing.T) {
	t.Parallel()
	f := threeParts(t, Options{})
	decodes := f.countDecodes()
	expect := func(when string, want int32) {
		t.Helper()
		f.wantSamples(t, 288)
		if got, fetched := decodes.Swap(0), f.store.reads("samples-"); got != want || fetched != 3 {
			t.Errorf(
				"%s: %d batches were decoded, and %d files fetched so far; want %d and 3",
				when,
				got,
				fetched,
				want,
			)
		}
	}
	expect("at first", 3)
	parts := must(f.newReader(f.view).manifest(t.Context(), f.view.Versions[0])).Parts
	batch := f.cache.mu.files[batchName(parts[1].Samples, rows{0, 96})].path
	content := must(os.ReadFile(batch))
	content[len(content)/2] ^= 1
	check(t, os.WriteFile(batch, content, 0o600))
	expect("from memory", 0)
	f.Reclaim()
	expect("after damage", 1)
	for _, p := range parts {
		f.cache.discard(p.Samples)
	}
	decodes = f.countDecodes()
	expect("after a restart without the samples files", 0)
}

func TestRememberedSamplesCanBeDeleted(t *testing.T) {
	t.Parallel()
	f := threeParts(t, Options{})
	f.wantSamples(t, 288)
	start := int64(someDay.Start())
	f.view.Hidden.Tombstones = []archive.Tombstone{{Metric: named("m"), Range: between(start, start+12*hourMicros-1)}}
	f.wantSamples(t, 144)

	decodes := f.countDecodes()
	check(t, f.ReadDay(t.Context(), "", f.view.Versions[0], archive.Hidden{},
		func(metric.Series, []int64, []float64) error { return nil }))
	if got := decodes.Load(); got != 3 {
		t.Errorf("copying the day decoded %d batches, want all 3 from their files", got)
	}
	rewritten, _, err := f.Rewrite(t.Context(), "", f.view.Versions[0], "second", f.view.Hidden)
	check(t, err)
	f.view = archive.View{Versions: []archive.Version{rewritten}}
	f.wantSamples(t, 144)
}

func TestBatchesLeaveRoomForIndexes(t *testing.T) {
	t.Parallel()
	const bytesMax = 100_000
	m, index := newMemo(bytesMax), memoKey{checksum: "series"}
	must(remember(m, index, func() (string, int, error) { return "pieces", bytesMax / 3, nil }))
	for i := range int64(100) {
		m.putBatch(memoKey{rows: rows{i, i + 1}}, make([]byte, bytesMax/10))
	}
	if m.get(index) == nil || m.get(memoKey{rows: rows{99, 100}}) == nil || m.bytesLocked() > bytesMax {
		t.Errorf("the memo has %d entries of %d bytes, want the index and the last batches within %d",
			len(m.mu.entries), m.bytesLocked(), bytesMax)
	}
}
