package catalog

import (
	"encoding/binary"
	"hash/maphash"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// find returns the series with a key.
func (c *Catalog) find(key string) (SeriesID, bool) {
	n, ok := c.ids.find(maphash.String(c.seed, key), func(n uint32) bool { return c.content.hasKey(SeriesID(n), key) })
	return SeriesID(n), ok
}

// add adds a new series. It copies its strings.
func (c *Catalog) add(series metric.Series) {
	id := SeriesID(c.Len())
	m := c.internMetric(series.Name())
	c.content.series.Add(entry{metric: m, set: c.internSet(series.Tags())})
	c.ids.add(maphash.String(c.seed, series.Key()), uint32(id))
	c.newest.Add(newest{at: noSample})
	c.content.stored++
	entry := c.metric(m)
	entry.series = append(entry.series, id)
	c.largest.offer(m, len(entry.series))
	c.bytes += int64(seriesBytes + seriesTagBytes*series.Tags().Len())
}

// internMetric returns the ID of a metric, adding the metric if it is new.
func (c *Catalog) internMetric(name metric.Metric) MetricID {
	if id, _, ok := c.Metric(name); ok {
		return id
	}
	n := uint32(c.byMetric.Len())
	c.content.names.Add(name.Clone())
	c.metrics.add(maphash.String(c.seed, name.String()), n)
	c.byMetric.Add(metricEntry{index: &Index{}, cutoff: c.newCutoff(name)})
	c.bytes += int64(metricBytes + len(name.String()))
	return MetricID(n)
}

// internSet returns the offset of a tag set in content.sets, adding the set if it is new.
func (c *Catalog) internSet(tags metric.Tags) uint32 {
	run, text := append(c.scratch.run[:0], uint32(tags.Len())), c.scratch.text[:0]
	for i := range tags.Len() {
		n := c.internTag(tags.Checked(i))
		run, text = append(run, n), binary.LittleEndian.AppendUint32(text, n)
	}
	c.scratch.run, c.scratch.text = run, text
	hash := maphash.Bytes(c.seed, text)
	at, ok := c.sets.find(hash, func(at uint32) bool { return slices.Equal(c.content.set(at), run[1:]) })
	if !ok {
		at = c.content.sets.addSlice(run)
		c.sets.add(hash, at)
		c.bytes += int64(setBytes + setTagBytes*tags.Len())
	}
	return at
}

// internTag returns the ID of a tag, adding the tag if it is new.
func (c *Catalog) internTag(checked metric.CheckedTag) uint32 {
	tag := checked.Tag()
	n, hash, ok := c.findTag(tag)
	if ok {
		return n
	}
	key, known := c.tagKeys[tag.Key]
	if !known {
		key = &tagKey{text: c.arena.clone(tag.Key)}
		c.tagKeys[key.text] = key
		c.bytes += int64(len(key.text))
	}
	key.values++
	n = uint32(c.content.tags.Len())
	c.content.tags.Add(checked.Interned(key.text, c.arena.clone(tag.Value)))
	c.tags.add(hash, n)
	c.bytes += int64(tagBytes + len(tag.Value))
	return n
}

// findTag returns the number and the hash of a tag.
func (c *Catalog) findTag(tag metric.Tag) (n uint32, hash uint64, ok bool) {
	hash = hashTag(c.seed, tag.Key, tag.Value)
	n, ok = c.tags.find(hash, func(n uint32) bool { return c.content.tags.At(n).Tag() == tag })
	return n, hash, ok
}
