package rule

import (
	"slices"
	"time"
)

const (
	// ResendInterval is how often Alertmanagers get the same alert.
	ResendInterval = time.Minute
	// resendsMissed is how many resends may be lost before an Alertmanager resolves an alert.
	resendsMissed = 4
)

// HasAlerts reports whether g has an alerting rule.
func (g *Group) HasAlerts() bool {
	return slices.ContainsFunc(g.Rules, func(r Rule) bool { return r.Alert != "" })
}

// ValidUntil returns the endsAt of the alerts that fire at an evaluation, as Prometheus computes it.
func (g *Group) ValidUntil(at time.Time) time.Time {
	return at.Add(resendsMissed * max(g.Interval, ResendInterval))
}

// ExpressionOf returns the expression of an alert's rule. Of rules with the same name, that is the one that shares the
// most static labels with the alert.
func (g *Group) ExpressionOf(a Alert) (expression string) {
	most := -1
	for _, r := range g.Rules {
		if r.Alert == "" || r.Alert != a.Labels["alertname"] {
			continue
		}
		equal := 0
		for name, value := range r.Labels {
			if a.Labels[name] == value {
				equal++
			}
		}
		if equal > most {
			most, expression = equal, r.Expression
		}
	}
	return expression
}
