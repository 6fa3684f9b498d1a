package phase

import (
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
)

// sourceAt returns a source that is evaluated each second, and has reached this one.
func sourceAt(last int) *Source {
	return &Source{Group: &rule.Group{Interval: time.Second}, Last: second(last)}
}

func TestOnlyEarlierEvaluationsAreAwaited(t *testing.T) {
	f := func(name string, s *Source, at, now int, want bool) {
		t.Helper()
		if got := Awaited([]*Source{s}, second(at), second(now), time.Time{}) != nil; got != want {
			t.Errorf("%s: awaited=%v, want %v", name, got, want)
		}
	}
	pushed := sourceAt(-2)
	pushed.IsPushed = true
	f("behind", sourceAt(-100), -98, 0, true)
	f("next at the same time", sourceAt(-100), -99, 0, false)
	f("never evaluated", &Source{Group: pushed.Group, IsPushed: true}, 0, 0, false)
	f("on schedule", sourceAt(-2), 0, 0, false)
	f("on schedule, but it may wait for clients", pushed, 0, 0, true)
	if never := (Source{Group: pushed.Group}); never.IsOverdue(second(0)) {
		t.Error("a group that was never evaluated is overdue")
	}
}

func TestSourcesAreAwaitedWhileTheyGain(t *testing.T) {
	// Each source advances by its speed in each second. It returns the second in which the wait ends.
	end := func(deadline int, speeds map[*Source]int) int {
		var sources []*Source
		for s := range speeds {
			sources = append(sources, s)
		}
		now := 0
		for ; now < 1000 && Awaited(sources, second(0), second(now), second(deadline)) != nil; now++ {
			for s, speed := range speeds {
				s.Last = s.Last.Add(time.Duration(speed) * time.Second)
			}
		}
		return now
	}
	f := func(name string, got, want int) {
		t.Helper()
		if got != want {
			t.Errorf("%s: the wait ends after %d s, want %d", name, got, want)
		}
	}
	pushed := sourceAt(-1000)
	pushed.IsPushed = true
	f("catching up", end(0, map[*Source]int{sourceAt(-1000): 2}), 500)
	f("stuck", end(120, map[*Source]int{sourceAt(-1000): 0}), 60)
	f("no faster than the clock", end(0, map[*Source]int{sourceAt(-1000): 1}), 60)
	f("waiting for clients", end(120, map[*Source]int{pushed: 0}), 179)
	f("waiting for another source", end(0, map[*Source]int{sourceAt(-1000): 0, sourceAt(-1000): 2}), 559)
	f("stuck beside one that is ahead", end(0, map[*Source]int{sourceAt(-1000): 0, sourceAt(-4): 2}), 60)
}
