package rules_test

import (
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// TestTakeoverRestoresAllOrNothing fails the queries of a node that takes over a group whose alert resolves meanwhile.
func TestTakeoverRestoresAllOrNothing(t *testing.T) {
	f := func(what string, kind fault.Kind, failures int, annotated bool) {
		t.Helper()
		inSite(t, 10*time.Second, func(s *site) {
			t := s.t
			last, now := s.evaluators[0].Local()[0].LastEvaluation, time.Now()
			s.lead()
			s.set(func() {
				s.mu.ends = last.Add(time.Second)
				s.mu.fail = func(request any) error {
					if at, ok := request.(time.Time); !ok || failures == 0 || at.After(last) {
						return nil
					}
					failures--
					return fault.New(kind, "test", "fails")
				}
			})
			s.lead(1)
			time.Sleep(20 * time.Second)
			list := s.since(now)
			if len(list) == 0 {
				t.Fatalf("%s: no notification", what)
			}
			for _, a := range list[len(list)-1].alerts {
				if a.State != rule.Inactive || (a.Annotations["summary"] != "") != annotated {
					t.Errorf("%s: the alert is %s with the annotations %v", what, a.State, a.Annotations)
				}
			}
		})
	}
	f("a query fails", fault.Unavailable, 1, true)
	f("the rule needs too much", fault.Exhausted, 1000, false)
}

// TestNewOwnerNotifiesImmediately moves a group between two evaluations that are an hour apart, as happens when its
// owner cannot reach the webhook.
func TestNewOwnerNotifiesImmediately(t *testing.T) {
	inSite(t, time.Hour, func(s *site) {
		time.Sleep(time.Until(s.group.Next(time.Now()).Add(time.Minute)))
		moved := time.Now()
		s.lead(1)
		time.Sleep(time.Second)
		list := s.since(moved)
		if len(list) != 1 || len(list[0].alerts) != 1 || list[0].alerts[0].Annotations["summary"] != "text" {
			s.t.Errorf("the new owner passed on %+v, want the firing alert once, with its annotations", list)
		}
	})
}

// TestAlertOnAlerts has an alert with the label that ALERTS adds.
func TestAlertOnAlerts(t *testing.T) {
	t.Parallel()
	inSite(t, interval, func(s *site) {
		t := s.t
		s.set(func() { s.mu.labels = []map[string]string{{"alertname": "A", "alertstate": "pending"}} })
		time.Sleep(3 * time.Second)
		if status := s.evaluators[0].Local()[0].Rules[0]; status.Error != "" || status.State != rule.Firing {
			t.Errorf("the rule is %s, error %q", status.State, status.Error)
		}
		s.Lock()
		defer s.Unlock()
		found := false
		for _, series := range s.series {
			state, _ := series.Tags().Get("alertstate")
			found = found || series.Name().String() == "ALERTS_FOR_STATE" && state == "pending"
		}
		if !found {
			t.Error("the labels of the alert were not stored")
		}
	})
}

func TestFailingRuleRevivesNoEndedAlert(t *testing.T) {
	f := func(newest float64, want int) {
		inRig(t, func(r *rig) {
			g := groupOf(rule.Rule{Alert: "A"})
			last := time.Now()
			r.acceptWrites()
			r.engine.Alert(anything, anything, anything, anything).DoAndReturn(active)
			r.evaluate(g, nil)
			for _, o := range r.writes[0].Observations {
				r.store(o.Series().Key(), last, float64(last.UnixMicro()))
			}
			r.store(`ALERTS_FOR_STATE{alertname="A"}`, last.Add(g.Interval), newest)
			time.Sleep(time.Hour)
			r.engine.Alert(anything, anything, anything, last).Return(nil, errTooSlow).AnyTimes()
			state, err := r.Resume(r.t.Context(), g, last)
			if err != nil {
				r.t.Fatal(err)
			}
			r.engine.Alert(anything, anything, anything, anything).Return(nil, errPermanent)
			if _, status := r.evaluate(g, state); len(status[0].Alerts) != want {
				r.t.Errorf("after the sample %v the alerts are %v, want %d", newest, status[0].Alerts, want)
			}
		})
	}
	f(1, 1)
	f(metric.StaleMarker, 0)
}
