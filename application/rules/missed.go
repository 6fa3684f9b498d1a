package rules

import (
	"maps"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
)

const (
	// replayMax bounds how long a missed alert is notified as firing. It is Alertmanager's default group_interval.
	replayMax = 5 * time.Minute
	// missedMax bounds the missed alerts of a group.
	missedMax = 10_000
)

// missedAlerts has the alerts that fired and resolved between two notifications, as in a catch-up. Receivers ignore an
// alert that arrives resolved, so each is replayed: it is notified as firing for as long as it fired.
type missedAlerts struct {
	since  time.Time // the last evaluation that was notified, or that another node did
	alerts map[alertKey]*missedAlert
}

// alertKey identifies an alert in its group.
type alertKey struct{ rule, labels string }

type missedAlert struct {
	firing   rule.Alert
	duration time.Duration
	until    time.Time // zero until it is first notified
}

// observe notes the alerts that an evaluation has resolved before they were notified. Of several firings of one alert
// it keeps the longest.
func (m *missedAlerts) observe(done *evaluation, sent early) {
	for key, alerts := range done.before.alerts {
		for labels, a := range alerts {
			if a.State != rule.Firing || !a.FiredAt.After(m.since) || sent.alerts[key][labels].State == rule.Firing {
				continue
			}
			end := done.after.alerts[key][labels].ResolvedAt
			if end.IsZero() || len(m.alerts) >= missedMax {
				continue
			}
			id := alertKey{rule: key, labels: labels}
			duration := min(end.Sub(a.FiredAt), replayMax)
			if known := m.alerts[id]; known == nil || duration > known.duration {
				m.alerts[id] = &missedAlert{firing: a, duration: duration}
			}
		}
	}
}

// replay returns the alerts of an evaluation, by rule key, together with the missed ones.
func (m *missedAlerts) replay(current map[string]rule.Alerts, at time.Time) map[string]rule.Alerts {
	if len(m.alerts) == 0 {
		return current
	}
	all := make(map[string]rule.Alerts, len(current))
	for key, alerts := range current {
		all[key] = rule.Alerts{}
		maps.Copy(all[key], alerts)
	}
	for id, missed := range m.alerts {
		if missed.until.IsZero() {
			missed.until = at.Add(missed.duration)
		}
		alerts, ruleExists := all[id.rule]
		if ruleExists && at.Before(missed.until) && alerts[id.labels].State != rule.Firing {
			alerts[id.labels] = missed.firing
		} else {
			delete(m.alerts, id)
		}
	}
	return all
}
