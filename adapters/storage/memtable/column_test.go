package memtable

import (
	"math/rand/v2"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/raftmetrics/raftmetrics/tests/support/property"
)

// TestReadsSkipByTime appends overtaken, tied and replacing samples one by one. A read of a few timestamps must equal
// that of a plain list, and look at little of the column.
func TestReadsSkipByTime(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		const samples, perTimestamp = 6000, 4
		random := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 0))
		firstMark := rapid.IntRange(0, 2*samples).Draw(t, "first mark")
		from := random.Int64N(samples / perTimestamp)
		to := from + 40
		var c column
		var got, want seriesBuffer
		for i := range samples {
			p, effect := Point{At: int64(i/perTimestamp) - random.Int64N(3), Value: random.Float64()}, Adds
			if i >= firstMark && random.IntN(2) == 0 {
				effect = Replaces
				c.mark(effect)
			} else if c.shouldEncode(1) {
				c.encodeTail()
			}
			c.append(p)
			if from <= p.At && p.At <= to {
				want.point(p, effect)
			}
		}
		got.add(&c, from, to, nil)
		got.resolve(false)
		want.resolve(false)
		if !slices.Equal(got.points, want.points) || !slices.Equal(got.effects, want.effects) {
			t.Fatalf("got %v, %v; want %v, %v", got.points, got.effects, want.points, want.effects)
		}
		read := 0
		for piece := range c.piecesIn(from, to) {
			read += len(piece)
		}
		if read > 5*blockPoints {
			t.Fatalf("the read looks at %d points, want at most %d", read, 5*blockPoints)
		}
	})
}
