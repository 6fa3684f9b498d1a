package differential

import (
	"fmt"
	"sync/atomic"
	"testing"
)

// tally counts the comparisons of a run in which a dip or a hole is a finding, unless it is excused. It is safe for
// concurrent use.
type tally struct{ compared, excused atomic.Int64 }

// count counts a comparison. One that cannot fail is excused, whatever its result.
func (t *tally) count(isExcused bool) {
	t.compared.Add(1)
	if isExcused {
		t.excused.Add(1)
	}
}

func (t *tally) String() string {
	return fmt.Sprintf("%d comparisons, of which %d were excused", t.compared.Load(), t.excused.Load())
}

// check returns an error for a run that proves too little.
func (t *tally) check() error {
	if compared := t.compared.Load(); compared == 0 || 2*t.excused.Load() > compared {
		return fmt.Errorf("%v, want some, and at most half of them excused: the machine is too busy, "+
			"or the nodes do not keep up with their scrapes", t)
	}
	return nil
}

func TestMostComparisonsMustCount(t *testing.T) {
	f := func(strict, excused int, wantFailure bool) {
		t.Helper()
		var comparisons tally
		for i := range strict + excused {
			comparisons.count(i < excused)
		}
		if err := comparisons.check(); (err != nil) != wantFailure {
			t.Errorf("%v: check()=%v, want a failure: %v", &comparisons, err, wantFailure)
		}
	}
	f(1, 0, false)
	f(5, 5, false)
	f(5, 6, true)
	f(0, 1, true)
	f(0, 0, true)
}
