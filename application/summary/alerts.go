package summary

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/routing"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/alerting/silence"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// silencesWaitMax bounds the wait for a quorum, which reading the silences needs.
const silencesWaitMax = time.Second

// firingAlerts has each alert once, by the key of the labels that its rule or its client gave it.
type firingAlerts map[string]firingAlert

type firingAlert struct {
	name, severity, summary string
	suppressed              bool
}

// Alerts implements inbound.Summaries. It joins the routed alerts with the alerts of the rules, since
// alert_relabel_configs can drop or merge alerts.
func (s Service) Alerts(ctx context.Context) (inbound.AlertSummary, error) {
	rules, err := s.Rules.Groups(ctx)
	if err != nil && fault.KindOf(err) != fault.Forbidden { // a token with a selector sees only routed alerts
		return inbound.AlertSummary{}, err
	}
	routed, err := s.Routing.AlertGroups(ctx)
	if err != nil {
		return inbound.AlertSummary{}, err
	}
	all := routedAlerts(routed.Groups)
	if unrouted := all.lacking(rules.Groups); len(unrouted) > 0 {
		isSilenced := s.silencer(ctx)
		for key, a := range unrouted {
			all[key] = firingAlert{
				name: a.Labels["alertname"], severity: a.Labels["severity"], summary: a.Annotations["summary"],
				suppressed: isSilenced(a.Labels),
			}
		}
	}
	return inbound.AlertSummary{Counts: all.count(), MissingGroups: routed.MissingSources}, nil
}

// routedAlerts merges the groups. An alert is in one for each of its routes, and active unless all of them suppress it.
func routedAlerts(groups []routing.Group) firingAlerts {
	alerts := firingAlerts{}
	for _, g := range groups {
		for _, a := range g.Alerts {
			own := a.SeriesLabels()
			key, suppressed := rule.LabelsKey(own), len(a.SilencedBy)+len(a.InhibitedBy)+len(g.MutedBy) > 0
			if _, found := alerts[key]; found && suppressed {
				continue
			}
			alerts[key] = firingAlert{
				name: own["alertname"], severity: cmp.Or(a.Labels["severity"], own["severity"]),
				summary: a.Annotations["summary"], suppressed: suppressed,
			}
		}
	}
	return alerts
}

// lacking returns, by key, the firing alerts of groups that f does not have.
func (f firingAlerts) lacking(groups []rule.GroupStatus) map[string]rule.Alert {
	alerts := map[string]rule.Alert{}
	for _, g := range groups {
		for _, status := range g.Rules {
			for _, a := range status.Alerts {
				key := rule.LabelsKey(a.Labels)
				if _, found := f[key]; !found && a.State == rule.Firing {
					alerts[key] = a
				}
			}
		}
	}
	return alerts
}

// silencer returns a test against the active silences. Without a quorum they cannot be read, and it matches nothing:
// that is when the count of alerts must not fail, or be too low.
func (s Service) silencer(ctx context.Context) func(labels map[string]string) bool {
	ctx, cancel := context.WithTimeout(ctx, silencesWaitMax)
	defer cancel()
	silences, _ := s.Notifications.Silences(ctx)
	var tests []func(map[string]string) bool
	for _, one := range silences {
		if one.State(s.Clock.Now()) != silence.Active {
			continue
		}
		if test, err := one.Compile(); err == nil {
			tests = append(tests, test)
		}
	}
	return func(labels map[string]string) bool {
		return slices.ContainsFunc(tests, func(test func(map[string]string) bool) bool { return test(labels) })
	}
}

// count counts the alerts by name and severity.
func (f firingAlerts) count() []inbound.AlertCount {
	counts := map[[2]string]inbound.AlertCount{}
	for _, a := range f {
		key := [2]string{a.name, a.severity}
		count := counts[key]
		count.Name, count.Severity = a.name, a.severity
		if a.suppressed {
			count.Suppressed++
		} else {
			count.Active++
			// The first summary in sort order that is not empty, so that it stays the same between polls.
			count.Summary = cmp.Or(min(count.Summary, a.summary), max(count.Summary, a.summary))
		}
		counts[key] = count
	}
	return slices.SortedFunc(maps.Values(counts), func(a, b inbound.AlertCount) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Severity, b.Severity))
	})
}
