package archive

import (
	"errors"
	"slices"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// threeDays returns a writer with versions of the days 1 to 3, of which the last is still in the shards.
func threeDays(t *testing.T) State {
	t.Helper()
	s := closedBefore(t, 4)
	for day := range Day(3) {
		s = applied(t, s, Change{Step: &Step{Commit: &Version{Day: day + 1, Attempt: "own"}}})
	}
	return applied(t, s, Change{Step: &Step{Dropped: new(Day(3))}})
}

// reopened takes threeDays through all phases for the day 2.
func reopened(t *testing.T, s State) State {
	t.Helper()
	for _, phase := range []Phase{Requested, Loading, Loaded, Opening, Opened} {
		ahead := s.Ahead()
		s = applied(t, s, Change{Step: &Step{Rewind: &Rewind{Phase: phase, Day: 2, Revision: s.Revision, Now: 1}}})
		if b := s.Boundary(); ahead.With(b) != b || b.With(ahead) != b {
			t.Fatalf("%s: %v does not replace %v", phase, b, ahead)
		}
	}
	return s
}

func TestReopening(t *testing.T) {
	deletion := Change{Delete: &Deletion{Range: calendar.AllTime()}}
	before := applied(t, threeDays(t), deletion, expiry(metric.Cutoffs{Default: metric.TimestampMax}))
	loaded := Change{Step: &Step{After: before.Step, Rewind: &Rewind{Phase: Loaded, Day: 2}}}
	if _, _, err := before.Apply(loaded); !errors.Is(err, ErrChanged) {
		t.Errorf("a load from before a deletion: %v, want %v", err, ErrChanged)
	}
	s, end := reopened(t, before), Day(2).Start()
	if s.Boundary().Closed != end || s.Deletions[0].Range.To() != end-1 || s.Cutoffs[0].Default != end {
		t.Errorf("%+v rejects or hides samples of open days", s)
	}
	if _, _, err := s.Apply(deletion); !errors.Is(err, ErrRewound) {
		t.Errorf("a late deletion: %v, want %v", err, ErrRewound)
	}
	data, errEncode := Index{State: s}.Encode()
	x, err := DecodeIndex(data)
	if errors.Join(errEncode, err) != nil || len(x.Former) != 2 || !slices.Equal(x.Needed(), before.Versions) {
		t.Errorf("%s decodes to %+v, %v; want the former versions", data, x, err)
	}
}

func TestReconciled(t *testing.T) {
	f := func(s State, shards Boundary, wantWritten Day) {
		t.Helper()
		got := s.Reconciled(shards)
		if got.Check() != nil || got.Written != wantWritten || got.Dropped.Start() > shards.Dropped ||
			got.Epoch < shards.Epoch || len(got.Needed()) != 3 {
			t.Errorf("with shards at %v: %+v, want it written before %v", shards, got, wantWritten)
		}
	}
	before := threeDays(t)
	after := reopened(t, before)
	f(before, before.Boundary(), 4)
	f(after, after.Boundary(), 2)
	f(before, after.Boundary(), 2)
	f(after, after.Boundary().Max(before.Boundary()), 3)
}

func TestTakeover(t *testing.T) {
	offered := []Version{{Day: 1, Attempt: "other"}, {Day: 2, Attempt: "other"}, {Day: 7, Attempt: "other"}}
	s := applied(t, threeDays(t), Change{Step: &Step{Write: 2, Takeover: &Takeover{Versions: offered}}})
	if got := s.Offered().Versions; s.Closing != 8 || len(got) != 4 || got[0] != offered[0] {
		t.Errorf("%+v offers %v, want the days that it has not taken yet", s, got)
	}
	s = applied(t, s, Change{Step: &Step{Commit: &offered[0], Taken: true}}, Change{Step: &Step{Forget: &Days{1, 9}}})
	if s.Takeover.Pending() || !slices.Equal(s.Versions, threeDays(t).Versions[1:]) {
		t.Errorf("%+v, want the cluster's own days 2 and 3", s)
	}
	detached := applied(t, s, Change{Step: &Step{Detach: true}})
	if detached.Enabled() || !detached.Used() || s.Ahead().With(detached.Boundary()).Cutoff() != metric.TimestampMin {
		t.Errorf("%+v, want no archive and all days open", detached)
	}
}

func TestFormerCutoffsDoNotAccumulate(t *testing.T) {
	s := closedBefore(t, 100)
	s.Former = []Version{{Day: 99, Attempt: "former"}}
	for day := range Day(PoliciesMax) {
		s = applied(t, s, expiry(metric.Cutoffs{Default: (50 + day).Start()}),
			Change{Step: &Step{Commit: &Version{Day: day, Attempt: "own"}}})
		if c := s.FormerCutoffs; len(c) != 1 || c[0].First() != day+1 || c[0].Default != (50+day).Start() {
			t.Fatalf("%+v, want only the highest, after %s", c, day)
		}
	}
}
