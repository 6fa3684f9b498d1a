package archive

import (
	"errors"
	"reflect"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

func applied(t *testing.T, s State, changes ...Change) State {
	t.Helper()
	for _, c := range changes {
		if c.Step != nil {
			c.Step.After = s.Step
		}
		var err error
		if s, _, err = s.Apply(c); err != nil {
			t.Fatalf("%+v: %v", c, err)
		}
	}
	return s
}

// closedBefore returns the state of a writer that has closed the days before one.
func closedBefore(t *testing.T, day Day) State {
	t.Helper()
	return applied(t, State{},
		Change{Configure: &Configure{To: Settings{URL: "/a", After: AfterDefault, KeepLocal: KeepLocalDefault}}},
		Change{Step: &Step{Write: 1}}, Change{Step: &Step{Closing: &day}}, Change{Step: &Step{Closed: &day}})
}

func TestIndexKeepsTheState(t *testing.T) {
	name, errName := metric.New("cpu")
	matchers, errMatchers := metric.NewMatchers([]metric.Tag{{Key: "host", Value: `a"b`}})
	if err := errors.Join(errName, errMatchers); err != nil {
		t.Fatal(err)
	}
	s := applied(t, closedBefore(t, 100),
		Change{Step: &Step{Commit: &Version{Day: -3, Attempt: "a", Checksum: "c"}}},
		Change{Delete: &Deletion{Metrics: []metric.Metric{name}, Matchers: matchers, Range: calendar.AllTime()}},
		expiry(metric.Cutoffs{Epoch: 7, Default: 5, Rules: []metric.CutoffRule{{Pattern: "x*", Before: 1 << 55}}}))
	if end := Day(100).Start(); s.Deletions[0].Range.To() != end-1 || s.Cutoffs[0].Rules[0].Before != end {
		t.Errorf("%+v hides more than the closed days", s)
	}
	data, err := Index{At: 9, State: s}.Encode()
	if err != nil {
		t.Fatal(err)
	}
	if got, err := DecodeIndex(data); err != nil || !reflect.DeepEqual(got, Index{At: 9, State: s}) {
		t.Errorf("%s decodes to %+v, %v; want %+v", data, got, err, s)
	}
	for _, text := range []string{"", "{}", `{"format":2}`, `{"format":1,"dropped_before":"2026-01-01"}`} {
		if _, err := DecodeIndex([]byte(text)); err == nil {
			t.Errorf("%q is accepted", text)
		}
	}
	if epoch := s.Detached().Cutoffs[0].Epoch; epoch != 0 || s.Cutoffs[0].Epoch != 7 {
		t.Errorf("a restored cluster may take cut-offs of epoch %d for those of its own policy", epoch)
	}
}

func TestRejectedChanges(t *testing.T) {
	f := func(s State, c Change, want error) {
		t.Helper()
		if got, changed, err := s.Apply(c); !errors.Is(err, want) || changed || !reflect.DeepEqual(got, s) {
			t.Errorf("%+v: changed=%v, %v; want %v", c, changed, err, want)
		}
	}
	s, day := closedBefore(t, DaysMax+1), Day(DaysMax)
	f(State{}, Change{Step: &Step{Write: 1}}, ErrNone)
	f(s, Change{Step: &Step{After: s.Step - 1, Written: &day}}, ErrChanged)
	f(s, Change{Step: &Step{After: s.Step, Dropped: &day}}, ErrChanged) // not written
	f(s, Change{Step: &Step{After: s.Step, Commit: &Version{Day: day + 1}}}, ErrChanged)
	f(s, Change{Configure: &Configure{To: Settings{URL: "/b"}}}, ErrChanged)
	f(s.Detached(), Change{Step: &Step{After: s.Step, Written: &day}}, ErrReadOnly)
	for epoch := range uint64(PoliciesMax) {
		s = applied(t, s, expiry(metric.Cutoffs{Epoch: epoch, Default: 5}))
	}
	f(s, expiry(metric.Cutoffs{Default: 4}), nil) // Cut-offs only rise.
	f(s, expiry(metric.Cutoffs{Epoch: PoliciesMax, Default: 5}), ErrBacklog)
	for d := range day {
		s.Versions = append(s.Versions, Version{Day: d})
	}
	f(s, Change{Step: &Step{After: s.Step, Commit: &Version{Day: day}}}, ErrFull)
}

func expiry(c metric.Cutoffs) Change { return Change{Expire: &Cutoffs{Cutoffs: c}} }
