package appender

import (
	"fmt"
	"math/rand/v2"
	"testing"
)

// TestCachedSeriesInAnyOrder looks up encoded labels in varying orders, through a cache that evicts some of them.
func TestCachedSeriesInAnyOrder(t *testing.T) {
	known, err := NewCache()
	if err != nil {
		t.Fatal(err)
	}
	b := NewBatch(known)
	const count = 300_000 // more than the cache holds
	seed := rand.Uint64()
	random := rand.New(rand.NewPCG(seed, 1))
	found := 0
	for range count {
		i := random.IntN(100)
		if random.IntN(3) == 0 {
			i = random.IntN(count)
		}
		name := fmt.Sprint("m", i)
		series, ok := b.CachedSeries([]byte(name))
		if ok {
			if found++; series.Name().String() != name {
				t.Fatalf("CachedSeries(%s) is %s (seed %d)", name, series.Key(), seed)
			}
			continue
		}
		if series, err = b.Series(AppendLabel(nil, "__name__", name)); err != nil {
			t.Fatal(err)
		}
		b.CacheSeries([]byte(name), series)
	}
	if found < count/2 {
		t.Errorf("%d of %d label sets were cached (seed %d)", found, count, seed)
	}
	if _, ok := b.CachedSeries(nil); ok {
		t.Error("an empty key has a series")
	}
}

// TestEachHalfOfADigestSeesEachBit covers the lengths at which Go's runtime hash switches algorithms.
func TestEachHalfOfADigestSeesEachBit(t *testing.T) {
	seen := map[[8]byte]bool{}
	for _, length := range []int{1, 15, 16, 17, 32, 33, 64, 65, 128, 129, 256, 700} {
		for bit := range 8 * length {
			bytes := make([]byte, length)
			bytes[bit/8] = 1 << (bit % 8)
			d := digestOf(bytes)
			for _, half := range [][8]byte{[8]byte(d[:8]), [8]byte(d[8:])} {
				if seen[half] {
					t.Fatalf("bit %d of %d bytes has the digest %x, of which a half is known", bit, length, d)
				}
				seen[half] = true
			}
		}
	}
}
