package metric_test

import (
	"math"
	"math/big"
	"math/bits"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/tests/support/property"
)

// instants are the times of the model: runs of neighbours at both extremes and around zero. Generated intervals do not
// end where a run meets the void between runs, so every result ends at one of the instants.
var instants = []int64{
	math.MinInt64, math.MinInt64 + 1, math.MinInt64 + 2, math.MinInt64 + 3,
	-5, -4, -3, -2, -1, 0, 1, 2, 3, 4, 5,
	math.MaxInt64 - 3, math.MaxInt64 - 2, math.MaxInt64 - 1, math.MaxInt64,
}

// timeSet is the model of a set of times, with a bit for each of instants.
type timeSet uint32

func setOf(intervals ...metric.Interval) (set timeSet) {
	for bit, at := range instants {
		for _, i := range intervals {
			if i.From <= at && at <= i.To {
				set |= 1 << bit
			}
		}
	}
	return set
}

func (s timeSet) hull() metric.Interval {
	if s == 0 {
		return metric.NoTime
	}
	return metric.Interval{From: instants[bits.TrailingZeros32(uint32(s))], To: instants[bits.Len32(uint32(s))-1]}
}

// anyInterval generates intervals, of which many are empty.
var anyInterval = rapid.Custom(func(t *rapid.T) metric.Interval {
	ends := rapid.SampledFrom(slices.DeleteFunc(slices.Clone(instants), func(at int64) bool {
		return at == math.MinInt64+3 || at == -5 || at == 5 || at == math.MaxInt64-3
	}))
	return metric.Interval{From: ends.Draw(t, "from"), To: ends.Draw(t, "to")}
})

var someIntervals = rapid.SliceOfN(anyInterval, 0, 5)

func expect[T comparable](t *rapid.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Fatalf("%s=%v, want %v", what, got, want)
	}
}

// expectSet checks the times and the invariant of a result.
func expectSet(t *rapid.T, what string, got metric.Intervals, want timeSet) {
	t.Helper()
	for n, i := range got {
		if i.From > i.To || (n > 0 && got[n-1].To >= i.From) {
			t.Fatalf("%s=%v, want ascending and disjoint intervals that are not empty", what, got)
		}
	}
	expect(t, what, setOf(got...), want)
}

func TestIntervalAgreesWithModel(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		a, b := anyInterval.Draw(t, "a"), anyInterval.Draw(t, "b")
		inA, inB := setOf(a), setOf(b)
		expect(t, "IsEmpty", a.IsEmpty(), inA == 0)
		expect(t, "Intersect", setOf(a.Intersect(b)), inA&inB)
		expect(t, "Overlaps", a.Overlaps(b), inA&inB != 0)
		for bit, at := range instants {
			expect(t, "Contains", a.Contains(at), inA&(1<<bit) != 0)
		}
		if inB != 0 {
			expect(t, "Covers", a.Covers(b), inB&^inA == 0)
			expect(t, "Hull of NoTime", metric.NoTime.Hull(b), b)
		}
		if inA != 0 && inB != 0 {
			expect(t, "Hull", a.Hull(b), (inA | inB).hull())
		}
		expect(t, "Compare", a.Compare(b), slices.Compare([]int64{a.From, a.To}, []int64{b.From, b.To}))
	})
}

func TestIntervalsAgreeWithModel(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		given, others := someIntervals.Draw(t, "given"), someIntervals.Draw(t, "others")
		inS, inOthers := setOf(given...), setOf(others...)
		s := metric.Coalesce(given, 0)
		expectSet(t, "Coalesce", s, inS)
		expectSet(t, "Without", s.Without(others...), inS&^inOthers)
		expectSet(t, "Intersect", s.Intersect(metric.Coalesce(others, 0)...), inS&inOthers)
		expect(t, "Hull", s.Hull(), inS.hull())
		for bit, at := range instants {
			expect(t, "Contains", s.Contains(at), inS&(1<<bit) != 0)
		}
		for _, o := range others {
			expect(t, "Overlaps", s.Overlaps(o), inS&setOf(o) != 0)
			if !o.IsEmpty() {
				covers := func(i metric.Interval) bool { return setOf(o)&^setOf(i) == 0 }
				expect(t, "Covers", s.Covers(o), slices.ContainsFunc(s, covers))
			}
		}
		expectSet(t, "the receiver", s, inS)
	})
}

func TestCoalesceClosesExactlyTheShortGaps(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		given := someIntervals.Draw(t, "given")
		gap := rapid.SampledFrom([]uint64{0, 1, 2, 3, math.MaxInt64, math.MaxUint64}).Draw(t, "gap")
		isShort := func(from, to int64) bool {
			return new(big.Int).Sub(big.NewInt(to), big.NewInt(from)).Cmp(new(big.Int).SetUint64(gap)) <= 0
		}
		want := setOf(given...)
		for _, a := range given {
			for _, b := range given {
				if !a.IsEmpty() && !b.IsEmpty() && isShort(a.To, b.From) {
					want |= setOf(metric.Interval{From: a.To, To: b.From})
				}
			}
		}
		got := metric.Coalesce(given, gap)
		expectSet(t, "Coalesce", got, want)
		for n := 1; n < len(got); n++ {
			expect(t, "a short gap remains", isShort(got[n-1].To, got[n].From), false)
		}
	})
}
