package rules

import (
	"maps"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// Metrics that people see, as Prometheus writes them.
const (
	alertsName   = "ALERTS"           // 1 for each alert, with its state
	forStateName = "ALERTS_FOR_STATE" // since when it is active, in seconds since 1970
)

// IsBookkeeping reports whether evaluations write a metric to keep or show the state of groups and alerts.
func IsBookkeeping(name metric.Metric) bool {
	return slices.Contains([]string{rule.JournalName, rule.StateName, alertsName, forStateName}, name.String())
}

// Names of tags.
const (
	stateTag = "alertstate"
	fileTag  = "__file__"
	groupTag = "__group__"
	ruleTag  = "__rule__"
	// earlyTag has the group's name in place of groupTag where an alert is of no evaluation, but of a notice before it.
	earlyTag = "__early__"
)

// newSeries returns the series of a metric with labels. Those without a value do not count.
func newSeries(name string, labels map[string]string, more ...metric.Tag) (metric.Series, error) {
	of, err := metric.New(name)
	if err != nil {
		return metric.Series{}, err
	}
	tags := make([]metric.Tag, 0, len(labels)+len(more))
	for key, value := range labels {
		if value != "" {
			tags = append(tags, metric.Tag{Key: key, Value: value})
		}
	}
	set, err := metric.NewTags(append(tags, more...))
	if err != nil {
		return metric.Series{}, err
	}
	return metric.NewSeries(of, set)
}

// tagsOf returns the tags by which the series of a group are known.
func tagsOf(k rule.Key) []metric.Tag {
	return []metric.Tag{{Key: fileTag, Value: k.File}, {Key: groupTag, Value: k.Name}}
}

// earlyTagsOf is tagsOf for alerts that people were notified of before they were evaluated.
func earlyTagsOf(k rule.Key) []metric.Tag {
	return []metric.Tag{{Key: fileTag, Value: k.File}, {Key: earlyTag, Value: k.Name}}
}

// journalOf returns the series with a group's evaluations.
func journalOf(k rule.Key) (metric.Series, error) {
	return newSeries(rule.JournalName, nil, tagsOf(k)...)
}

// shownOf returns what people see of an active alert: its series of ALERTS and ALERTS_FOR_STATE.
func shownOf(a rule.Alert) ([]rule.Reading, error) {
	labels := maps.Clone(a.Labels)
	delete(labels, stateTag) // of alerts about ALERTS
	shown, err := newSeries(alertsName, labels, metric.Tag{Key: stateTag, Value: string(a.State)})
	if err != nil {
		return nil, err
	}
	since, err := newSeries(forStateName, a.Labels)
	return []rule.Reading{{Series: shown, Values: []float64{1}}, {Series: since, Values: []float64{float64(a.ActiveAt.Unix())}}}, err
}

// keptOf returns what a node needs to go on with an alert of a rule: its times, and that of State.blind.
func keptOf(a rule.Alert, blind time.Time, group []metric.Tag, key string) (rule.Reading, error) {
	series, err := newSeries(rule.StateName, a.Labels, append(group, metric.Tag{Key: ruleTag, Value: key})...)
	return rule.Reading{Series: series, Values: timesOf(a, blind)}, err
}

// alertTimes is how many samples the times of an alert take.
const alertTimes = 5

// timesOf returns ActiveAt, FiredAt, ResolvedAt, KeepFiringSince and blind in microseconds since 1970, without zeros at the end.
func timesOf(a rule.Alert, blind time.Time) []float64 {
	var values []float64
	for i, at := range [alertTimes]time.Time{a.ActiveAt, a.FiredAt, a.ResolvedAt, a.KeepFiringSince, blind} {
		if !at.IsZero() {
			for len(values) < i {
				values = append(values, 0)
			}
			values = append(values, float64(at.UnixMicro()))
		}
	}
	return values
}

// parseAlert is the inverse of keptOf.
func parseAlert(series metric.Series, values []float64) (a rule.Alert, blind time.Time, key string) {
	a.Labels = map[string]string{}
	tags := series.Tags()
	for i := range tags.Len() {
		switch tag := tags.At(i); tag.Key {
		case fileTag, groupTag, earlyTag:
		case ruleTag:
			key = tag.Value
		default:
			a.Labels[tag.Key] = tag.Value
		}
	}
	for i, at := range [alertTimes]*time.Time{&a.ActiveAt, &a.FiredAt, &a.ResolvedAt, &a.KeepFiringSince, &blind} {
		if i < len(values) && (i == 0 || values[i] != 0) { // an alert is always active since some time
			*at = time.UnixMicro(int64(values[i])).UTC()
		}
	}
	switch {
	case !a.ResolvedAt.IsZero():
		a.State = rule.Inactive
	case !a.FiredAt.IsZero():
		a.State = rule.Firing
	default:
		a.State = rule.Pending
	}
	return a, blind, key
}
