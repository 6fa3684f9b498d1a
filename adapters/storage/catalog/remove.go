package catalog

import (
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// Removal is a planned removal of all empty series.
type Removal struct {
	removed  int
	series   StableList[entry]
	newest   StableList[newest]
	ids      idTable
	byMetric StableList[metricEntry]
	changed  []changedMetric
	names    StableList[metric.Metric]
	metrics  idTable
	largest  largest
	bytes    int64
	tags     *liveTags // nil if tags are collected later
}

// changedMetric holds the series that remain in a metric.
type changedMetric struct {
	id     uint32
	series []SeriesID
}

// Removed returns the number of series that are removed.
func (r *Removal) Removed() int { return r.removed }

// WithoutEmpty plans to remove the series without samples, and the metrics that have no others. It changes nothing, and
// needs no lock if nothing else changes the catalog until Replace. It returns nil if there are none.
//
// It takes some 50 ns of CPU time for each series that stays.
func (c *Catalog) WithoutEmpty() *Removal {
	if c.live == c.content.stored {
		return nil
	}
	r := &Removal{removed: c.content.stored - c.live, bytes: c.bytes}
	live := func(id uint32) bool { return c.newest.Has(id) && c.newest.At(id).isSet() }
	r.series = c.content.series.without(func(id uint32, e *entry) bool {
		if live(id) {
			return true
		}
		r.bytes -= int64(seriesBytes + seriesTagBytes*len(c.content.set(e.set)))
		return false
	}, func(*entry) {})
	r.newest = c.newest.without(func(_ uint32, n *newest) bool { return n.isSet() }, func(*newest) {})
	r.ids = c.ids.without(c.live, live)
	c.removeMetrics(r, live)
	if c.removedSinceGC+r.removed > c.live/tagGCDivisor {
		r.tags = c.collectTags(r)
	}
	return r
}

// Unused tags and sets are collected once the series removed since the last collection exceed 1/tagGCDivisor of those
// that remain.
const tagGCDivisor = 8

// removeMetrics plans the lists of metrics.
func (c *Catalog) removeMetrics(r *Removal, live func(uint32) bool) {
	left := func(id uint32) bool { return c.byMetric.At(id).live > 0 }
	count := 0
	r.byMetric = c.byMetric.without(func(id uint32, m *metricEntry) bool {
		if m.live > 0 {
			count++
			return true
		}
		r.bytes -= int64(metricBytes + len(c.content.name(MetricID(id)).String()))
		return false
	}, func(*metricEntry) {})
	r.names = c.content.names.without(func(id uint32, _ *metric.Metric) bool { return left(id) }, func(*metric.Metric) {})
	r.metrics = c.metrics.without(count, left)
	r.byMetric.Each(func(id uint32, m *metricEntry) {
		r.largest.offer(MetricID(id), m.live)
		if m.live == len(m.series) {
			return
		}
		series := make([]SeriesID, 0, m.live)
		for _, id := range m.series {
			if live(uint32(id)) {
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
		keys: map[string]*tagKey{}, setNumbers: c.sets.without(sets, usedSets.has), tagNumbers: c.tags.without(tags, usedTags.has),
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

// Replace removes what r has planned. The catalog must not have changed since WithoutEmpty.
func (c *Catalog) Replace(r *Removal) {
	c.content.series, c.newest, c.ids = r.series, r.newest, r.ids
	c.byMetric, c.content.names, c.metrics, c.largest = r.byMetric, r.names, r.metrics, r.largest
	for _, m := range r.changed {
		c.byMetric.At(m.id).series = m.series
	}
	c.content.stored -= r.removed
	c.removedSinceGC += r.removed
	c.bytes = r.bytes
	if t := r.tags; t != nil {
		c.content.tags, c.content.sets, c.tags, c.sets = t.tags, t.sets, t.tagNumbers, t.setNumbers
		c.tagKeys, c.arena, c.removedSinceGC = t.keys, t.stringArena, 0
	}
	c.refreshList()
}
