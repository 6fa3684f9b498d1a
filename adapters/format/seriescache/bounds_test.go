package seriescache_test

import (
	"math"
	"runtime/debug"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/format/seriescache"
)

// TestBoundsGrowWithMemory sets Go's memory limit, to values that no test of this package comes near.
func TestBoundsGrowWithMemory(t *testing.T) {
	before := debug.SetMemoryLimit(-1)
	defer debug.SetMemoryLimit(before)
	for _, c := range []struct{ memory, want int64 }{
		{math.MaxInt64, 0}, {1 << 30, seriescache.BytesMaxDefault}, {16 << 30, 1 << 30},
	} {
		debug.SetMemoryLimit(c.memory)
		got := seriescache.ForAllSeries()
		if got.BytesMax != c.want || c.want > 0 && got.EntriesMax < seriescache.EntriesMaxDefault {
			t.Errorf("with %d bytes: %+v, want %d bytes", c.memory, got, c.want)
		}
	}
}
