package rules_test

import (
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
)

// TestAlertsStayVisible checks the status of a group between two evaluations, after a takeover and after changes of the
// rule files.
func TestAlertsStayVisible(t *testing.T) {
	t.Parallel()
	inSite(t, time.Hour, func(s *site) {
		t := s.t
		time.Sleep(2 * time.Hour)
		last := s.evaluators[0].Local()[0].LastEvaluation
		look := func(what string, node int, name string) {
			t.Helper()
			time.Sleep(2 * time.Second)
			status := s.evaluators[node].Local()[0]
			if status.Node != name || !status.LastEvaluation.Equal(last) || len(status.Rules[0].Alerts) != 1 ||
				status.Rules[0].State != rule.Firing {
				t.Errorf("%s: the group is shown as %+v", what, status)
			}
		}
		look("evaluated", 0, "n0")
		s.registry.Set("api", []rule.Group{{File: "y", Name: "other", Interval: time.Hour}})
		look("another group was added", 0, "n0")
		if s.evaluators[0].Local()[0].Took == 0 {
			t.Error("the evaluation is forgotten")
		}
		s.lead(1)
		look("taken over", 1, "n1")
		s.registry.Set("api", []rule.Group{{File: "z", Name: "other", Interval: time.Hour}})
		look("another group was replaced", 1, "n1")
		changed := s.group
		changed.Rules = []rule.Rule{{Alert: "A", Expression: "changed"}}
		s.registry.Set("files", []rule.Group{changed})
		look("the rule was changed", 1, "n1")
	})
}

// TestExceededLimitResolvesNoAlert exceeds the limit of a group while an alert fires.
func TestExceededLimitResolvesNoAlert(t *testing.T) {
	t.Parallel()
	inSite(t, interval, func(s *site) {
		t := s.t
		limited := s.group
		limited.Limit = 1
		s.registry.Set("files", []rule.Group{limited})
		time.Sleep(5*interval + interval/2) // between two evaluations
		before := fired(s.since(time.Time{}))
		s.set(func() { s.mu.labels = append(s.mu.labels, map[string]string{"alertname": "A", "host": "b"}) })
		changed := time.Now()
		time.Sleep(5 * time.Second)
		if s.evaluators[0].Local()[0].Rules[0].Error == "" {
			t.Error("the rule has no error")
		}
		s.set(func() { s.mu.labels = s.mu.labels[:1] })
		time.Sleep(5 * time.Second)
		for _, one := range s.since(changed) {
			if at := fired([]notified{one}); !at.Equal(before) {
				t.Fatalf("the alerts are %v, want the one that fired at %v", one.alerts, before)
			}
		}
	})
}
