package shardfile

import (
	"testing"
)

// TestRegularSeriesShareAUnit checks that series scraped at different millisecond offsets share one unit, although
// neither of their own units divides the other.
func TestRegularSeriesShareAUnit(t *testing.T) {
	scraped := func(phase int64) []int64 {
		return []int64{phase, phase + 15_000_000, phase + 45_000_000}
	}
	w := &pointWriter{}
	first, second := scraped(5_000_000), scraped(4_563_000) // units of 5 s and 3 ms
	w.unitFor(first, 0)
	want := w.unitFor(second, 0)
	for range 3 {
		if a, b := w.unitFor(first, 0), w.unitFor(second, 0); a != want || b != want {
			t.Fatalf("units %d and %d, want %d", a, b, want)
		}
	}
}
