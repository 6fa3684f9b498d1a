package consistency_test

import (
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/query/consistency"
)

func TestRequirements(t *testing.T) {
	f := func(r consistency.Requirement, level consistency.Level, freshnessMax time.Duration) {
		t.Helper()
		if r.Level() != level || r.FreshnessMax() != freshnessMax {
			t.Errorf("%v within %v; want %v within %v", r.Level(), r.FreshnessMax(), level, freshnessMax)
		}
	}
	f(consistency.Requirement{}, consistency.Linearizable, 0)
	f(consistency.Of(consistency.Linearizable), consistency.Linearizable, 0)
	f(consistency.Of(consistency.None), consistency.None, 0)
	fresh, err := consistency.FreshWithin(5 * time.Second)
	if err != nil {
		t.Fatal(err)
	}
	f(fresh, consistency.None, 5*time.Second)
}

func TestFreshnessIsPositive(t *testing.T) {
	for _, d := range []time.Duration{0, -time.Second} {
		if r, err := consistency.FreshWithin(d); fault.KindOf(err) != fault.Invalid {
			t.Errorf("within %v: %v, %v, want invalid", d, r, err)
		}
	}
}
