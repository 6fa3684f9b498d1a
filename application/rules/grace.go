package rules

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// recordingLagMax bounds the wait for another group to record the samples of clients that have returned.
const recordingLagMax = 2 * time.Minute

// awaitClients adds to hold the alerts that depend on series which have not returned after an outage. It returns the
// result of the rule that replaces found.
func (h *holder) awaitClients(
	ctx context.Context, r *rule.Rule, before, found rule.Alerts, hold *rule.Hold,
) (rule.Alerts, error) {
	at := h.at.Add(h.group.QueryOffset)
	isRecent := h.outage.affects(at) || h.outage.affects(at.Add(-recordingLagMax))
	if !isRecent || len(rule.Unsettled(before, found).Without(hold.Alerts)) == 0 {
		return found, nil
	}
	inputs := h.inputs(r)
	lag := h.lagOf(inputs)
	if !h.outage.affects(at) && !h.outage.affects(at.Add(-lag)) {
		return found, nil
	}
	pushed, err := h.pushedSeriesOf(ctx, inputs)
	if classOf(err) == classOutage {
		return nil, err
	}
	if err != nil { // A false alert is better than none.
		h.config.Observer.TaskFailed("look for the samples that the alert "+r.Alert+" reads", err)
		return found, nil
	}
	if len(pushed.metrics) == 0 {
		return found, nil
	}
	// The first result may lack a backlog that has arrived since, and that counts as returned.
	if found, err = h.config.Engine.Alert(ctx, h.group, r, at); err != nil {
		return nil, err
	}
	detectsAbsence := slices.ContainsFunc(inputs, func(in rule.Input) bool { return in.DetectsAbsence })
	isMonotonic := !slices.ContainsFunc(inputs, func(in rule.Input) bool { return !in.Monotonic })
	hold.Deferred = rule.Alerts{}
	for key, a := range rule.Unsettled(before, found).Without(hold.Alerts) {
		_, isFound := found[key]
		isPending := before[key].State == rule.Pending
		presence := pushed.presenceOf(a.Labels)
		if lag > 0 && !h.hadReturned(key, presence, at.Add(-lag)) {
			presence = away
		}
		switch {
		case presence == present, presence == resumed && isFound:
		case isFound && !isPending && isMonotonic: // It is true already, and a peak would not outlast the wait.
		case isPending && !detectsAbsence:
			hold.Deferred[key] = a
		default:
			hold.Alerts[key] = a
		}
	}
	return found, nil
}

// lagOf returns how much older than the evaluation the results of other groups may be that a rule reads.
func (h *holder) lagOf(inputs []rule.Input) time.Duration {
	recorded := h.config.Registry.OutputMetrics()
	readsOtherGroup, lag := false, time.Duration(0)
	for _, in := range inputs {
		isOwn := slices.ContainsFunc(h.group.Rules, func(r rule.Rule) bool { return r.Record == in.Metric.String() })
		readsOtherGroup = readsOtherGroup || (recorded[in.Metric.String()] && !isOwn)
		lag = max(lag, in.Delay)
	}
	if !readsOtherGroup {
		return 0
	}
	return min(lag, recordingLagMax)
}

// hadReturned notes the presence of an alert's series, and reports whether they had returned by a time. The store does
// not say when a backlog arrived.
func (h *holder) hadReturned(key string, now presence, by time.Time) bool {
	if now >= quiet {
		h.outage.returns.Delete(key)
		return false
	}
	since, _ := h.outage.returns.LoadOrStore(key, h.config.Clock.Now().Truncate(time.Second))
	returned, ok := since.(time.Time)
	return ok && !returned.After(by)
}

// pushedSeries finds the pushed series that feed an alert.
type pushedSeries struct {
	tags    map[metric.Tag]bool // of all series that the rule reads
	metrics []pushedMetric
}

// pushedMetric has the series of one metric and selector.
type pushedMetric struct {
	keys    map[string]bool // of their tags
	missing seriesIndex     // those that are not present, the worst first
	back    seriesIndex
}

// seriesIndex has series under each of their tags, and under the zero tag.
type seriesIndex map[metric.Tag][]seriesPresence

// first returns the first series with all of these tags, or the zero value.
func (index seriesIndex) first(required []metric.Tag) seriesPresence {
	candidates := index[metric.Tag{}]
	for _, tag := range required {
		if len(index[tag]) < len(candidates) {
			candidates = index[tag]
		}
	}
	for _, s := range candidates {
		if hasAll(s.tags, required) {
			return s
		}
	}
	return seriesPresence{}
}

type seriesPresence struct {
	tags     metric.Tags
	presence presence
	isBack   bool // it shows that its client has returned
}

func (p *pushedSeries) addTags(tags metric.Tags) {
	for _, tag := range tags.All() {
		p.tags[tag] = true
	}
}

func (p *pushedSeries) addMetric(list []seriesPresence) {
	if len(list) == 0 {
		return
	}
	slices.SortFunc(list, func(a, b seriesPresence) int { return cmp.Compare(b.presence, a.presence) })
	m := pushedMetric{keys: map[string]bool{}, missing: seriesIndex{}, back: seriesIndex{}}
	for _, s := range list {
		p.addTags(s.tags)
		for _, tag := range append(s.tags.All(), metric.Tag{}) {
			m.keys[tag.Key] = true
			if s.isBack {
				m.back[tag] = append(m.back[tag], s)
			}
			if s.presence != present {
				m.missing[tag] = append(m.missing[tag], s)
			}
		}
	}
	p.metrics = append(p.metrics, m)
}

// presenceOf returns the worst presence of the series that feed an alert. As in sources.gapOf, a label that names some
// series excludes the others.
func (p *pushedSeries) presenceOf(labels map[string]string) presence {
	worst, isBack := present, false
	for _, m := range p.metrics {
		var required []metric.Tag
		for key, value := range labels {
			if tag := (metric.Tag{Key: key, Value: value}); m.keys[key] && p.tags[tag] {
				required = append(required, tag)
			}
		}
		worst = max(worst, m.missing.first(required).presence)
		isBack = isBack || m.back.first(required).isBack
	}
	if worst == quiet && isBack { // A rare event must not mute its host.
		return resumed
	}
	return worst
}

func hasAll(tags metric.Tags, required []metric.Tag) bool {
	for _, tag := range required {
		if value, _ := tags.Get(tag.Key); value != tag.Value {
			return false
		}
	}
	return true
}
