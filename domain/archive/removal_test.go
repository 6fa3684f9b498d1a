package archive

import (
	"slices"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

func TestRemovals(t *testing.T) {
	s := State{Settings: Settings{URL: "store"}, Former: []Version{{Day: 0}, {Day: 1}}}
	f := func(at metric.Timestamp, want bool) {
		t.Helper()
		next, changed, err := s.Apply(Change{Removals: []Removal{{Metric: "m", From: at, To: at}}})
		if err != nil || changed != want {
			t.Errorf("a removal at %v changes the state: %v (%v), want %v", at, changed, err, want)
		}
		s = next
	}
	second := Day(1).Start()
	f(20, true)
	f(10, true)
	f(15, false)
	f(second, true)
	f(Day(2).Start(), false)
	for at, want := range map[metric.Timestamp]bool{9: false, 10: true, 20: true, 21: false, second: true} {
		if s.HasRemoval("m", at) != want || s.HasRemoval("other", at) {
			t.Errorf("%v: want %v at %v, and only for m", s.Removals, want, at)
		}
	}
	s.Former = s.Former[1:]
	if got := s.neededRemovals(); !slices.Equal(got, []Removal{{"m", second, second}}) {
		t.Errorf("%v are left, want that of the second day", got)
	}
}
