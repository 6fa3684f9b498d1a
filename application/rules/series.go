package rules

import (
	"maps"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// User-visible metrics, as Prometheus writes them.
const (
	alertsName   = metric.AlertsName
	forStateName = metric.AlertsForStateName
)

// IsBookkeeping reports whether evaluations write a metric to store or show the state of groups and alerts.
func IsBookkeeping(name metric.Metric) bool {
	return slices.Contains([]string{rule.JournalName, rule.StateName, alertsName, forStateName}, name.String())
}

// Tag names.
const (
	stateTag = "alertstate"
	fileTag  = "__file__"
	groupTag = "__group__"
	ruleTag  = "__rule__"
	// earlyTag replaces groupTag in the state of alerts that come from an early notification.
	earlyTag = "__early__"
	// outageTag replaces groupTag in the record of the last outage.
	outageTag = "__outage__"
	// delayTag replaces groupTag in the record of the evaluations that it has delayed.
	delayTag = "__delay__"
	// aheadTag replaces groupTag in the record of the rules that are ahead of the journal.
	aheadTag = "__ahead__"
	// timersTag replaces groupTag in the record of the timers that the next owner continues.
	timersTag = "__timers__"
)

// newSeries returns the series of a metric with labels. Labels with an empty value are omitted.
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

// tagsOf returns the tags that identify the internal series of a group.
func tagsOf(k rule.Key) []metric.Tag {
	return []metric.Tag{{Key: fileTag, Value: k.File}, {Key: groupTag, Value: k.Name}}
}

// earlyTagsOf is tagsOf for the alerts of early notifications.
func earlyTagsOf(k rule.Key) []metric.Tag {
	return []metric.Tag{{Key: fileTag, Value: k.File}, {Key: earlyTag, Value: k.Name}}
}

// outageTagsOf is tagsOf for the record of the last outage.
func outageTagsOf(k rule.Key) []metric.Tag {
	return []metric.Tag{{Key: fileTag, Value: k.File}, {Key: outageTag, Value: k.Name}}
}

// delayTagsOf is tagsOf for the record of delayed evaluations.
func delayTagsOf(k rule.Key) []metric.Tag {
	return []metric.Tag{{Key: fileTag, Value: k.File}, {Key: delayTag, Value: k.Name}}
}

// aheadTagsOf is tagsOf for the record of the rules that are ahead of the journal.
func aheadTagsOf(k rule.Key) []metric.Tag {
	return []metric.Tag{{Key: fileTag, Value: k.File}, {Key: aheadTag, Value: k.Name}}
}

// timersTagsOf is tagsOf for the record of the timers that the next owner continues.
func timersTagsOf(k rule.Key) []metric.Tag {
	return []metric.Tag{{Key: fileTag, Value: k.File}, {Key: timersTag, Value: k.Name}}
}

// journalOf returns the series that records a group's evaluations.
func journalOf(k rule.Key) (metric.Series, error) {
	return newSeries(rule.JournalName, nil, tagsOf(k)...)
}

// alertSamples returns the samples of ALERTS and ALERTS_FOR_STATE for an active alert.
func alertSamples(a rule.Alert) ([]rule.Sample, error) {
	labels := maps.Clone(a.Labels)
	delete(labels, stateTag) // present in alerts on ALERTS
	shown, err := newSeries(alertsName, labels, metric.Tag{Key: stateTag, Value: string(a.State)})
	if err != nil {
		return nil, err
	}
	since, err := newSeries(forStateName, a.Labels)
	return []rule.Sample{
		{Series: shown, Values: []float64{1}}, {Series: since, Values: []float64{float64(a.ActiveAt.Unix())}},
	}, err
}

// stateSample encodes what another node needs to continue an alert: its timestamps.
func stateSample(a rule.Alert, group []metric.Tag, key string) (rule.Sample, error) {
	series, err := newSeries(rule.StateName, a.Labels, append(group, metric.Tag{Key: ruleTag, Value: key})...)
	return rule.Sample{Series: series, Values: timesOf(a)}, err
}

// alertTimes is the number of samples that the timestamps of an alert take. Older releases may add a fifth.
const alertTimes = 4

// timesOf returns ActiveAt, FiredAt, ResolvedAt and KeepFiringSince in Unix microseconds, without trailing zeros.
func timesOf(a rule.Alert) []float64 {
	var values []float64
	for i, at := range [alertTimes]time.Time{a.ActiveAt, a.FiredAt, a.ResolvedAt, a.KeepFiringSince} {
		if !at.IsZero() {
			for len(values) < i {
				values = append(values, 0)
			}
			values = append(values, float64(at.UnixMicro()))
		}
	}
	return values
}

// parseAlert is the inverse of stateSample.
func parseAlert(series metric.Series, values []float64) (a rule.Alert, key string) {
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
	for i, at := range [alertTimes]*time.Time{&a.ActiveAt, &a.FiredAt, &a.ResolvedAt, &a.KeepFiringSince} {
		if i < len(values) && (i == 0 || values[i] != 0) { // ActiveAt is always set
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
	return a, key
}
