package rules_test

import (
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

// fired returns the FiredAt of the only alert in the newest notification, or the zero time.
func fired(list []notified) time.Time {
	if len(list) > 0 && len(list[len(list)-1].alerts) == 1 && list[len(list)-1].alerts[0].State == rule.Firing {
		return list[len(list)-1].alerts[0].FiredAt
	}
	return time.Time{}
}

// TestAlertsDoNotWaitForEvaluations has alerts that start while nothing can be stored, or while no node evaluates
// rules.
func TestAlertsDoNotWaitForEvaluations(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	f := func(what string, block, restore func(s *site)) {
		t.Helper()
		t.Run(what, func(t *testing.T) {
			t.Parallel()
			inSite(t, 15*time.Second, func(s *site) {
				t := s.t
				s.set(func() { s.mu.begins = time.Now().Add(10 * time.Minute) })
				time.Sleep(time.Minute)
				block(s)
				looked := time.Now()
				time.Sleep(2 * time.Minute)
				first := fired(s.since(looked))
				if first.IsZero() {
					t.Errorf("no notification within two minutes")
				}
				restore(s)
				time.Sleep(time.Hour)
				told := false
				for _, one := range s.since(looked) {
					at := fired([]notified{one})
					told = told || !at.IsZero()
					if told && !at.Equal(first) {
						t.Errorf("the alert fired at %v, and at %v (zero: it has ended)", first, at)
						break
					}
				}
				for _, e := range s.evaluators {
					if status := e.Local()[0]; status.Node != "" && (status.Missing > 0 || status.Skipped > 0) {
						t.Errorf("%d evaluations are missing", status.Missing+status.Skipped)
					}
				}
			})
		})
	}
	f("the disk is full", func(s *site) {
		s.set(func() {
			s.mu.fail = func(request any) error {
				if _, ok := request.(inbound.RecordRequest); ok {
					return fault.New(fault.DiskFull, "test", "the disk is full")
				}
				return nil
			}
		})
		time.Sleep(9 * time.Minute)
	}, func(s *site) { s.set(func() { s.mu.fail = nil }) })
	outage := func(s *site) {
		s.lead()
		time.Sleep(4 * time.Hour)
		s.took.Store(int64(time.Second / 2))
		s.lead(0)
	}
	f("there was an outage", outage, func(*site) {})
	f("another node goes on after an outage", outage, func(s *site) { s.lead(1) })
	f("another node goes on at last", outage, func(s *site) {
		for s.evaluators[0].Local()[0].Missing > 0 {
			time.Sleep(time.Second)
		}
		s.lead(1)
	})
}

// TestAbsenceIsNotHeldDuringACatchUp has a client that falls silent after an outage, while the group is still behind.
func TestAbsenceIsNotHeldDuringACatchUp(t *testing.T) {
	t.Parallel()
	inSite(t, 15*time.Second, func(s *site) {
		const outage = 4 * time.Hour
		name, _ := metric.New("pushed")
		s.set(func() {
			s.mu.inputs = []rule.Input{{Metric: name, Range: 5 * time.Minute, DetectsAbsence: true}}
			s.mu.begins = time.Now().Add(outage + 3*time.Minute)
		})
		s.lead()
		time.Sleep(outage)
		s.took.Store(int64(2 * time.Second))
		s.lead(0)
		looked := time.Now()
		time.Sleep(5 * time.Minute)
		if s.evaluators[0].Local()[0].Missing == 0 {
			s.t.Error("the group has caught up")
		}
		if fired(s.since(looked)).IsZero() {
			s.t.Error("no notification within two minutes")
		}
	})
}

// TestNotificationIsRetried fails the read of the journal after an evaluation. The next evaluation is an hour later.
func TestNotificationIsRetried(t *testing.T) {
	t.Parallel()
	inSite(t, time.Hour, func(s *site) {
		t := s.t
		due := s.evaluators[0].Local()[0].LastEvaluation.Add(time.Hour)
		stored := false
		s.set(func() {
			s.mu.fail = func(request any) error {
				_, reads := request.(inbound.SamplesRequest)
				if !reads {
					stored = true
				} else if stored {
					s.mu.fail = nil
					return errUnavailable
				}
				return nil
			}
		})
		time.Sleep(time.Until(due.Add(10 * time.Second)))
		if list := s.since(due); len(list) != 1 || fired(list).IsZero() {
			t.Errorf("notified %v, want once", list)
		}
	})
}

// TestFutureEvaluationIsNotNotified sets the clock ahead for one evaluation, in which an alert fires.
func TestFutureEvaluationIsNotNotified(t *testing.T) {
	t.Parallel()
	inSite(t, 15*time.Second, func(s *site) {
		turn := func(offset time.Duration) {
			s.Lock()
			defer s.Unlock()
			s.nodes[0].offset = offset
		}
		looked, evaluated := time.Now(), false
		s.set(func() {
			s.mu.begins = looked.Add(time.Hour)
			s.mu.fail = func(request any) error {
				if at, ok := request.(time.Time); ok && at.After(looked.Add(time.Hour)) {
					evaluated = true
					turn(0)
				}
				return nil
			}
		})
		turn(31 * time.Hour)
		time.Sleep(5 * time.Minute)
		for _, one := range s.since(looked) {
			if one.at.After(one.when) || len(one.alerts) > 0 && one.alerts[0].State == rule.Firing {
				s.t.Errorf("notified at %v of %d alerts as of %v", one.when, len(one.alerts), one.at)
			}
		}
		if !evaluated {
			s.t.Error("the clock did not matter")
		}
	})
}
