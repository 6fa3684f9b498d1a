package catalog

import (
	"encoding/binary"
	"fmt"
	"hash/maphash"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// find returns the series with a key.
func (c *Catalog) find(key string) (SeriesID, bool) {
	n, ok := c.ids.find(maphash.String(c.seed, key), func(n uint32) bool { return c.content.hasKey(SeriesID(n), key) })
	return SeriesID(n), ok
}

// add adds a new series, whose key has passed checkKey. It copies its strings.
func (c *Catalog) add(key string) {
	e, err := c.internKey(key)
	if err != nil {
		panic(fmt.Sprintf("catalog: the checked key %q: %v", key, err))
	}
	c.addEntry(e, maphash.String(c.seed, key))
}

// addEntry adds a new series whose key has the given hash.
func (c *Catalog) addEntry(e entry, hash uint64) {
	id := SeriesID(c.Len())
	c.content.series.Add(e)
	c.ids.add(hash, uint32(id))
	c.newest.Add(newest{at: noSample})
	c.content.stored++
	m := c.metric(e.metric)
	m.series = append(m.series, id)
	c.largest.offer(e.metric, m.active())
	c.bytes += int64(seriesBytes + seriesTagBytes*len(c.content.set(e.set)))
}

// findMetric returns the ID of the metric with a name.
func (c *Catalog) findMetric(name string) (MetricID, bool) {
	n, ok := c.metrics.find(maphash.String(c.seed, name), func(n uint32) bool {
		return c.content.names.At(n).String() == name
	})
	return MetricID(n), ok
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

// internRun returns the offset in content.sets of a tag set in that form, adding the set if it is new.
func (c *Catalog) internRun(run []uint32) uint32 {
	text := c.scratch.text[:0]
	for _, n := range run[1:] {
		text = binary.LittleEndian.AppendUint32(text, n)
	}
	c.scratch.text = text
	hash := maphash.Bytes(c.seed, text)
	at, ok := c.sets.find(hash, func(at uint32) bool { return slices.Equal(c.content.set(at), run[1:]) })
	if !ok {
		at = c.content.sets.addSlice(run)
		c.sets.add(hash, at)
		c.bytes += int64(setBytes + setTagBytes*(len(run)-1))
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
