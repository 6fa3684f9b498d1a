package memtable_test

import (
	"cmp"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/raftmetrics/raftmetrics/adapters/storage/memtable"
	"github.com/raftmetrics/raftmetrics/tests/support/property"
)

// event is one sample of a log.
type event struct {
	memtable.Point
	replace bool
}

// replay applies the rule of the protocols sample by sample.
func replay(log []event) (counted []memtable.Point) {
	for _, e := range log {
		if e.replace {
			counted = slices.DeleteFunc(counted, func(p memtable.Point) bool { return p.At == e.At })
		}
		counted = append(counted, e.Point)
	}
	byTime(counted)
	return counted
}

func byTime(points []memtable.Point) {
	slices.SortStableFunc(points, func(a, b memtable.Point) int { return cmp.Compare(a.At, b.At) })
}

var anyEvents = rapid.SliceOfN(rapid.Custom(func(r *rapid.T) event {
	return event{
		Point: memtable.Point{
			At: int64(rapid.IntRange(0, 3).Draw(r, "at")), Value: float64(rapid.IntRange(0, 2).Draw(r, "value")),
		},
		replace: rapid.Bool().Draw(r, "replace"),
	}
}), 0, 12)

// sorted returns events as arguments of Resolve.
func sorted(log []event) (points []memtable.Point, effects []memtable.Effect) {
	log = slices.Clone(log)
	slices.SortStableFunc(log, func(a, b event) int { return cmp.Compare(a.At, b.At) })
	for _, e := range log {
		points = append(points, e.Point)
		effect := memtable.Adds
		if e.replace {
			effect = memtable.Replaces
		}
		effects = append(effects, effect)
	}
	return points, effects
}

func TestResolveEqualsReplay(t *testing.T) {
	property.Check(t, func(r *rapid.T) {
		log := anyEvents.Draw(r, "log")
		got, effects := memtable.Resolve(sorted(log))
		if want := replay(log); !slices.Equal(got, want) {
			r.Fatalf("Resolve(%v)=%v, want %v", log, got, want)
		}
		for i, e := range effects {
			if e != memtable.Adds && i > 0 && got[i-1].At == got[i].At {
				r.Fatalf("the effect of %v is not the first of its time: %v %v", got[i], got, effects)
			}
		}
	})
}

// TestResolveInParts divides a log at any point, as a flush may: the resolved first part, overlaid with the second,
// must equal the whole.
func TestResolveInParts(t *testing.T) {
	property.Check(t, func(r *rapid.T) {
		log := anyEvents.Draw(r, "log")
		stored := []memtable.Point{}
		for rest := log; len(rest) > 0; {
			n := rapid.IntRange(1, len(rest)).Draw(r, "part")
			points, effects := memtable.Resolve(sorted(rest[:n]))
			if rapid.Bool().Draw(r, "twice") {
				points, effects = memtable.Resolve(points, effects)
			}
			stored = memtable.Overlay(nil, stored, points, effects)
			rest = rest[n:]
		}
		if want := replay(log); !slices.Equal(stored, want) {
			r.Fatalf("in parts %v of %v, want %v", stored, log, want)
		}
	})
}
