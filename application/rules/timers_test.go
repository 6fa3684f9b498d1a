package rules_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/target"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

// takeTurns moves the group to the other node after each term, for a while.
func (s *site) takeTurns(term, length time.Duration) {
	for i := range int(length / term) {
		s.lead((i + 1) % 2)
		time.Sleep(term)
	}
}

// firstNotified returns how long after a time the alert was first notified in a state, or a day if it never was.
func (s *site) firstNotified(state rule.State, since time.Time) time.Duration {
	for _, one := range s.since(since) {
		if slices.ContainsFunc(one.alerts, func(a rule.Alert) bool { return a.State == state }) {
			return one.when.Sub(since)
		}
	}
	return 24 * time.Hour
}

// endAlert resolves the alert with which a site begins, and waits until it is forgotten.
func (s *site) endAlert() {
	s.set(func() { s.mu.begins = time.Now().Add(24 * time.Hour) })
	time.Sleep(20 * time.Minute)
}

func TestTakeoversMuteNoGroupThatIsBehind(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	f := func(name string, interval, took, lag, term time.Duration, resolves bool) {
		t.Helper()
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			inSite(t, interval, func(s *site) {
				s.endAlert()
				s.lead()
				time.Sleep(lag)
				s.took.Store(int64(took))
				begins := time.Now().Add(2 * time.Minute)
				ends := begins.Add(4 * time.Minute)
				s.set(func() { s.mu.begins, s.mu.ends = begins, ends })
				s.takeTurns(term, 10*time.Minute)
				if after := s.firstNotified(rule.Firing, begins); after > 3*time.Minute {
					s.t.Errorf("the alert was sent after %v, want three minutes at most", after)
				}
				if after := s.firstNotified(rule.Inactive, ends); resolves && after > 3*time.Minute {
					s.t.Errorf("its end was sent after %v, want three minutes at most", after)
				}
			})
		})
	}
	const s = time.Second
	f("slower than its interval", 2*s, 10*s, 0, 40*s, true)
	f("a little slower", 5*s, 7*s, 0, 30*s, true)
	f("always half a minute behind", 2*s, 1900*time.Millisecond, 30*s, 20*s, false)
	f("catching up on hours", 15*s, 2*s, 4*time.Hour, 20*s, false)
}

// TestTakeoversMuteNoGroupThatCannotStore has owners that never finish an evaluation.
func TestTakeoversMuteNoGroupThatCannotStore(t *testing.T) {
	t.Parallel()
	inSite(t, 15*time.Second, func(s *site) {
		s.endAlert()
		begins := time.Now()
		s.set(func() {
			s.mu.begins = begins
			s.mu.fail = func(request any) error {
				if _, writes := request.(inbound.RecordRequest); writes {
					return errDiskFull
				}
				return nil
			}
		})
		s.takeTurns(20*time.Second, 3*time.Minute)
		if after := s.firstNotified(rule.Firing, begins); after > 90*time.Second {
			s.t.Errorf("the alert was sent after %v, want 90 seconds at most", after)
		}
	})
}

// TestFasterOwnerSkipsNothing replaces an overloaded node with one that can catch up.
func TestFasterOwnerSkipsNothing(t *testing.T) {
	t.Parallel()
	inSite(t, 5*time.Second, func(s *site) {
		s.took.Store(int64(10 * time.Second))
		time.Sleep(5 * time.Minute)
		s.lead()
		time.Sleep(10 * time.Minute)
		s.took.Store(0)
		s.lead(1)
		time.Sleep(time.Minute)
		if status := s.evaluators[1].Local()[0]; status.Skipped > 0 || status.Missing > 0 {
			s.t.Errorf("%d evaluations are skipped and %d missing, want none", status.Skipped, status.Missing)
		}
	})
}

// TestCatchUpKeepsTheStartOfAnAlert has an alert that begins in an outage, and a catch-up of half a minute.
func TestCatchUpKeepsTheStartOfAnAlert(t *testing.T) {
	t.Parallel()
	inSite(t, 10*time.Second, func(s *site) {
		s.endAlert()
		s.lead()
		begins := s.group.Next(time.Now().Add(time.Minute))
		s.set(func() { s.mu.begins = begins })
		time.Sleep(5 * time.Minute)
		s.took.Store(int64(time.Second))
		s.lead(1)
		time.Sleep(time.Minute)
		if got := fired(s.since(begins)); !got.Equal(begins) {
			s.t.Errorf("the alert fired at %v, want %v", got, begins)
		}
	})
}

// TestNewOwnerRepeatsAnEarlyNotification matters because the previous owner may not have delivered it.
func TestNewOwnerRepeatsAnEarlyNotification(t *testing.T) {
	t.Parallel()
	inSite(t, 15*time.Second, func(s *site) {
		s.endAlert()
		s.lead()
		time.Sleep(4 * time.Hour)
		s.set(func() { s.mu.begins = time.Now().Add(-time.Minute) })
		s.took.Store(int64(time.Second))
		back := time.Now()
		s.lead(0)
		time.Sleep(70 * time.Second)
		first, moved := fired(s.since(back)), time.Now()
		s.lead(1)
		time.Sleep(8 * time.Second)
		if again := fired(s.since(moved)); first.IsZero() || !again.Equal(first) {
			s.t.Errorf("the owners have sent the alerts of %v and %v, want the same one", first, again)
		}
	})
}

// ListSeries implements inbound.Queries. All series are of one target, whose job and instance are both "j".
func (guarded) ListSeries(context.Context, inbound.ListRequest) (inbound.Listed, error) {
	return inbound.Listed{Items: []string{"j"}}, nil
}

// TestTakeoversExtendNoHold has a target that misses two of three scrapes for good.
func TestTakeoversExtendNoHold(t *testing.T) {
	t.Parallel()
	inSite(t, scrapeInterval, func(s *site) {
		s.endAlert()
		series, err := target.Identity{Job: "j", Instance: "j"}.LogSeries()
		if err != nil {
			s.t.Fatal(err)
		}
		name, _ := metric.New("scraped")
		begins := time.Now().Add(3 * time.Minute)
		s.set(func() {
			s.mu.inputs = []rule.Input{{Metric: name, Range: 2 * time.Minute}}
			s.mu.begins = begins
		})
		for i := range 20 {
			at := metric.Timestamp(time.Now().UnixMicro())
			entry, err := metric.NewObservationAt(series, at, scrapeInterval.Seconds())
			if err != nil {
				s.t.Fatal(err)
			}
			s.Lock()
			s.put(entry)
			s.Unlock()
			s.lead(i % 2)
			time.Sleep(3 * scrapeInterval)
		}
		if after := s.firstNotified(rule.Firing, begins); after < 5*time.Minute || after > 9*time.Minute {
			s.t.Errorf("the alert was sent after %v, want it held for five to nine minutes", after)
		}
	})
}
