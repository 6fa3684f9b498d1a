package metric

import (
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// The metrics in which rules record their alerts, as Prometheus does.
const (
	// AlertsName is 1 for each active alert, and labelled with the state of the alert.
	AlertsName = "ALERTS"
	// AlertsForStateName has the time at which each alert became active, in Unix seconds.
	AlertsForStateName = "ALERTS_FOR_STATE"
)

// alertNames is sorted, as the values of a compiled matcher must be.
var alertNames = []string{AlertsName, AlertsForStateName}

// ErrAlertsHidden rejects a read of alerts within a Part that hides them. An empty result would pass for an all-clear.
var ErrAlertsHidden = fault.New(fault.Forbidden, "missing_scope",
	"this request reads alerts, for which a token with a selector needs the scope alerts").WithDetail("scope", "alerts")

// WithoutAlerts returns p without the metrics that describe alerts. A selection that names one of those metrics fails
// with ErrAlertsHidden, and other selections omit them.
func (p Part) WithoutAlerts() Part {
	excluding := func(m Matchers, key string) Matchers {
		exclusion := compiled{Matcher: Matcher{Key: key, Op: MatchNoneOf, Values: alertNames}}
		all := Matchers{list: append(slices.Clone(m.list), exclusion)}
		all.sort()
		return all
	}
	p.names = excluding(p.names, NameKey)
	p.about = excluding(p.about, AboutTag)
	p.text = Selector{Names: p.names, Matchers: p.tags}.String()
	p.fingerprint = fingerprintOf(p.Matchers())
	p.hidesAlerts = true
	return p
}

// HidesAlerts reports whether p is a result of WithoutAlerts.
func (p Part) HidesAlerts() bool { return p.hidesAlerts }

// namesAlerts reports whether a selection names a metric that describes alerts, or the exemplars or metadata of one.
// For the zero Metric, requested has the matchers on the names of all metrics.
func namesAlerts(name Metric, requested Matchers) bool {
	isAlerts := func(text string) bool { return slices.Contains(alertNames, text) }
	var key string
	switch name.text {
	case "":
		key = NameKey
	case ExemplarsName, MetadataName:
		key = AboutTag
	default:
		return isAlerts(name.text)
	}
	return slices.ContainsFunc(requested.list, func(m compiled) bool {
		return m.Key == key && m.Op == MatchAnyOf && slices.ContainsFunc(m.Values, isAlerts)
	})
}
