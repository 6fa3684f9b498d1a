package hold

import (
	"cmp"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// Pushed finds the pushed series that feed an alert. The zero value has none.
type Pushed struct {
	tags    map[metric.Tag]bool // of all series that the rule reads
	metrics []pushedMetric
	// HasScraped is set if the inputs also select series of targets.
	HasScraped bool
}

// pushedMetric has the series of one metric and selector.
type pushedMetric struct {
	keys     map[string]bool // of their tags
	missing  seriesIndex     // those that are not present, the worst first
	back     seriesIndex
	unbroken seriesIndex // those whose senders were on during the outage
	returned seriesIndex // those with a returnedAt, the latest first
	broken   seriesIndex // those that have ended or restarted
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
	tags       metric.Tags
	presence   presence
	isBack     bool // it shows that its client has returned
	isUnbroken bool
	isBroken   bool
	returnedAt time.Time // see Window.returnOf
}

// Add adds the series of one metric that an input selects.
func (p *Pushed) Add(w Window, series []*History) {
	var list, scraped []seriesPresence
	for _, s := range series {
		p.addTags(s.Tags)
		if s.IsScraped {
			p.HasScraped = true
			scraped = append(scraped, seriesPresence{tags: s.Tags})
		}
		if s.IsScraped || s.hasEnded(w.Start) {
			continue
		}
		state := w.presenceOf(s)
		isBack := state < quiet && (s.isFrequent() || s.last.After(w.Outage.Until))
		returnedAt := w.returnOf(s)
		list = append(list, seriesPresence{
			tags: s.Tags, presence: state, isBack: isBack, returnedAt: returnedAt,
			isUnbroken: returnedAt.IsZero() && !w.Lacks(s), isBroken: s.hasRestarted || w.Lacks(s),
		})
	}
	if len(list) > 0 { // The labels of a scraped series then exclude the pushed ones.
		p.addMetric(append(list, scraped...))
	}
}

// IsEmpty reports whether no client pushes any of the series.
func (p *Pushed) IsEmpty() bool { return len(p.metrics) == 0 }

// IsAwaited reports whether any series has not returned.
func (p *Pushed) IsAwaited() bool {
	return slices.ContainsFunc(p.metrics, func(m pushedMetric) bool { return m.missing.first(nil).presence >= quiet })
}

func (p *Pushed) addTags(tags metric.Tags) {
	if p.tags == nil {
		p.tags = map[metric.Tag]bool{}
	}
	for _, tag := range tags.All() {
		p.tags[tag] = true
	}
}

func (p *Pushed) addMetric(list []seriesPresence) {
	m := pushedMetric{keys: map[string]bool{}}
	for _, s := range list {
		for _, tag := range s.tags.All() {
			m.keys[tag.Key] = true
		}
	}
	m.back = indexOf(list, func(s seriesPresence) bool { return s.isBack })
	m.unbroken = indexOf(list, func(s seriesPresence) bool { return s.isUnbroken })
	m.broken = indexOf(list, func(s seriesPresence) bool { return s.isBroken })
	slices.SortFunc(list, func(a, b seriesPresence) int { return cmp.Compare(b.presence, a.presence) })
	m.missing = indexOf(list, func(s seriesPresence) bool { return s.presence != present })
	slices.SortFunc(list, func(a, b seriesPresence) int { return b.returnedAt.Compare(a.returnedAt) })
	m.returned = indexOf(list, func(s seriesPresence) bool { return !s.returnedAt.IsZero() })
	p.metrics = append(p.metrics, m)
}

// indexOf returns an index of the series that pass a test, in their order.
func indexOf(list []seriesPresence, test func(seriesPresence) bool) seriesIndex {
	index := seriesIndex{}
	for _, s := range list {
		if test(s) {
			for _, tag := range append(s.tags.All(), metric.Tag{}) {
				index[tag] = append(index[tag], s)
			}
		}
	}
	return index
}

// presenceOf returns the worst presence of the series that feed an alert. As in Sources.gapOf, a label that names some
// series excludes the others.
func (p *Pushed) presenceOf(labels map[string]string) presence {
	worst, isBack := present, false
	for _, m := range p.metrics {
		required := p.required(m, labels)
		worst = max(worst, m.missing.first(required).presence)
		isBack = isBack || m.back.first(required).isBack
	}
	if worst == quiet && isBack { // A rare event must not mute its host.
		return resumed
	}
	return worst
}

// returnOf returns when the last of the series that feed an alert has returned, under its old labels or new ones. It
// returns the zero time if any has samples from the outage, or if none has restarted or replaced another.
func (p *Pushed) returnOf(labels map[string]string) (last time.Time) {
	for _, m := range p.metrics {
		required := p.required(m, labels)
		if m.unbroken.first(required).isUnbroken {
			return time.Time{}
		}
		if at := m.returned.first(required).returnedAt; at.After(last) && m.broken.first(required).isBroken {
			last = at
		}
	}
	return last
}

// required returns the labels of an alert that a series of m must have to feed it.
func (p *Pushed) required(m pushedMetric, labels map[string]string) (tags []metric.Tag) {
	for key, value := range labels {
		if tag := (metric.Tag{Key: key, Value: value}); m.keys[key] && p.tags[tag] {
			tags = append(tags, tag)
		}
	}
	return tags
}

func hasAll(tags metric.Tags, required []metric.Tag) bool {
	for _, tag := range required {
		if value, _ := tags.Get(tag.Key); value != tag.Value {
			return false
		}
	}
	return true
}
