package catalog

import (
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// Removal is a planned removal of series: empty ones, which are gone for good, or ended ones, which are evicted.
type Removal struct {
	gone     []goneSeries
	series   StableList[entry]
	newest   StableList[newest]
	ids      idTable
	byMetric StableList[metricEntry]
	changed  []changedMetric
	names    StableList[metric.Metric]
	metrics  idTable
	bytes    int64
	tags     *liveTags // nil if tags are collected later
}

// goneSeries is a series that leaves the catalog.
type goneSeries struct {
	id     SeriesID
	metric MetricID
	newest newest
}

// changedMetric holds the series that remain in a metric.
type changedMetric struct {
	id     uint32
	series []SeriesID
}

// Removed returns the number of series that are removed.
func (r *Removal) Removed() int { return len(r.gone) }

// Evicted calls use for each series that is evicted.
func (r *Removal) Evicted(use func(id SeriesID)) {
	for i := range r.gone {
		if r.gone[i].newest.isSet() {
			use(r.gone[i].id)
		}
	}
}

// WithoutEmpty plans to remove the series without samples, and the metrics that have no others. It changes nothing, and
// needs no lock if nothing else changes the catalog until Replace. It returns nil if there are none.
//
// It takes some 50 ns of CPU time for each series that stays.
func (c *Catalog) WithoutEmpty() *Removal {
	if c.live == c.content.stored {
		return nil
	}
	return c.without(func(_ SeriesID, n *newest) bool { return n.isSet() })
}

// WithoutEmptyEnded is WithoutEmpty for the ended series only. It also removes metrics that have lost their last
// evicted series.
func (c *Catalog) WithoutEmptyEnded() *Removal {
	some := false
	for id := range c.ended.resident {
		some = some || !c.newest.At(uint32(id)).isSet()
	}
	c.byMetric.All(func(m *metricEntry) { some = some || len(m.series) == 0 && m.evicted.Count == 0 })
	if !some {
		return nil
	}
	return c.without(func(id SeriesID, n *newest) bool { return n.isSet() || !c.IsEnded(id) })
}

// WithoutDurable is WithoutEmpty for the ended series that have not changed after a generation. They are evicted.
func (c *Catalog) WithoutDurable(generation uint64) *Removal {
	some := false
	for _, changed := range c.ended.resident {
		some = some || changed <= generation
	}
	if !some {
		return nil
	}
	return c.without(func(id SeriesID, _ *newest) bool { return !c.IsEnded(id) || c.ended.resident[id] > generation })
}

func (c *Catalog) without(keep func(SeriesID, *newest) bool) *Removal {
	r := &Removal{bytes: c.bytes}
	r.series = c.content.series.without(func(id uint32, e *entry) bool {
		n := c.newest.At(id)
		if keep(SeriesID(id), n) {
			return true
		}
		r.gone = append(r.gone, goneSeries{id: SeriesID(id), metric: e.metric, newest: *n})
		r.bytes -= int64(seriesBytes + seriesTagBytes*len(c.content.set(e.set)))
		return false
	}, func(*entry) {})
	left := c.content.stored - len(r.gone)
	r.newest = c.newest.without(func(id uint32, _ *newest) bool { return r.series.Has(id) }, func(*newest) {})
	r.ids = c.ids.without(left, r.series.Has)
	c.removeMetrics(r)
	if c.gcWanted || c.removedSinceGC+len(r.gone) > left/tagGCDivisor {
		r.tags = c.collectTags(r)
	}
	return r
}

// Unused tags and sets are collected once the series removed since the last collection exceed 1/tagGCDivisor of those
// that remain.
const tagGCDivisor = 8

// CollectTagsNext makes the removals of series collect unused tags until no series is empty, however few they remove.
// RankTags then no longer counts the values of series that were deleted.
func (c *Catalog) CollectTagsNext() { c.gcWanted = true }

// removeMetrics plans the lists of metrics.
func (c *Catalog) removeMetrics(r *Removal) {
	lost := map[uint32]int{}
	for i := range r.gone {
		lost[uint32(r.gone[i].metric)]++
	}
	left := func(id uint32) bool {
		return c.Live(MetricID(id)) > 0 || len(c.byMetric.At(id).series) > lost[id]
	}
	count := 0
	r.byMetric = c.byMetric.without(func(id uint32, _ *metricEntry) bool {
		if left(id) {
			count++
			return true
		}
		r.bytes -= int64(metricBytes + len(c.content.name(MetricID(id)).String()))
		return false
	}, func(*metricEntry) {})
	r.names = c.content.names.without(func(id uint32, _ *metric.Metric) bool {
		return r.byMetric.Has(id)
	}, func(*metric.Metric) {})
	r.metrics = c.metrics.without(count, r.byMetric.Has)
	r.byMetric.Each(func(id uint32, m *metricEntry) {
		if lost[id] == 0 {
			return
		}
		series := make([]SeriesID, 0, len(m.series)-lost[id])
		for _, id := range m.series {
			if r.series.Has(uint32(id)) {
				series = append(series, id)
			}
		}
		r.changed = append(r.changed, changedMetric{id, series})
	})
}

// liveTags holds the tags and tag sets that are still in use.
type liveTags struct {
	tags        StableList[metric.CheckedTag]
	sets        StableList[uint32]
	tagNumbers  idTable
	setNumbers  idTable
	keys        map[string]*tagKey
	stringArena stringArena
}

// collectTags finds the tags and tag sets that the series of r use, and recomputes r.bytes.
func (c *Catalog) collectTags(r *Removal) *liveTags {
	usedSets, usedTags := newSet(c.content.sets.Len(), false), newSet(c.content.tags.Len(), false)
	sets, tags := 0, 0
	r.bytes = 0
	r.series.Each(func(_ uint32, e *entry) {
		own := c.content.set(e.set)
		r.bytes += int64(seriesBytes + seriesTagBytes*len(own))
		if usedSets.has(e.set) {
			return
		}
		usedSets.addOne(e.set)
		sets++
		r.bytes += int64(setBytes + setTagBytes*len(own))
		for _, tag := range own {
			if !usedTags.has(tag) {
				usedTags.addOne(tag)
				tags++
			}
		}
	})
	r.names.All(func(name *metric.Metric) { r.bytes += int64(metricBytes + len(name.String())) })
	s := &liveTags{
		keys: map[string]*tagKey{}, setNumbers: c.sets.without(sets, usedSets.has),
		tagNumbers: c.tags.without(tags, usedTags.has),
	}
	end := uint32(0) // end of the last used set
	s.sets = c.content.sets.without(func(at uint32, count *uint32) bool {
		if at >= end && usedSets.has(at) {
			end = at + 1 + *count
		}
		return at < end
	}, func(*uint32) {})
	s.tags = c.content.tags.without(func(n uint32, t *metric.CheckedTag) bool {
		if !usedTags.has(n) {
			return false
		}
		tag := t.Tag()
		key := s.keys[tag.Key]
		if key == nil {
			key = &tagKey{text: tag.Key}
			s.keys[key.text] = key
			r.bytes += int64(len(tag.Key))
		}
		key.values++
		r.bytes += int64(tagBytes + len(tag.Value))
		return true
	}, func(t *metric.CheckedTag) {
		tag := t.Tag() // The old string would pin its whole arena block.
		*t = t.Interned(s.keys[tag.Key].text, s.stringArena.clone(tag.Value))
	})
	return s
}

// Replace removes what r has planned. The catalog must not have changed since then.
func (c *Catalog) Replace(r *Removal) {
	c.content.series, c.newest, c.ids = r.series, r.newest, r.ids
	c.byMetric, c.content.names, c.metrics = r.byMetric, r.names, r.metrics
	for _, m := range r.changed {
		c.byMetric.At(m.id).series = m.series
	}
	for _, g := range r.gone {
		c.countGone(g)
	}
	if len(c.ended.resident) == 0 {
		c.ended.resident = nil // A map does not shrink.
	}
	c.findLargest()
	c.content.stored -= len(r.gone)
	c.removedSinceGC += len(r.gone)
	c.scratch.key.numbers = nil
	c.bytes = r.bytes
	if t := r.tags; t != nil {
		c.content.tags, c.content.sets, c.tags, c.sets = t.tags, t.sets, t.tagNumbers, t.setNumbers
		c.tagKeys, c.arena, c.removedSinceGC = t.keys, t.stringArena, 0
		c.gcWanted = c.gcWanted && c.live < c.content.stored
	}
	c.refreshList()
}

// countGone updates the counts for a series that has left the catalog.
func (c *Catalog) countGone(g goneSeries) {
	_, ended := c.ended.resident[g.id]
	delete(c.ended.resident, g.id)
	if !ended || !c.byMetric.Has(uint32(g.metric)) {
		return
	}
	m := c.metric(g.metric)
	m.ended--
	if g.newest.isSet() {
		m.live--
		c.live--
		m.evicted.add(g.newest.at)
		c.ended.evicted++
	}
}
