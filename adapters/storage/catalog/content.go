package catalog

import (
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// content stores series as numbers of a metric and a tag set, a set as numbers of tags. Equal names, tags and sets
// are stored once. Copies of content are immutable.
type content struct {
	series StableList[entry]
	stored int                           // number of series
	names  StableList[metric.Metric]     // by metric
	tags   StableList[metric.CheckedTag] // by number
	// for each set one slice: the number of its tags, then the tags' numbers in the order of keys
	sets StableList[uint32]
}

// entry is a series.
type entry struct {
	metric MetricID
	set    uint32 // index of its tags in content.sets
}

// Compile-time check that a set and its length fit into one page of content.sets.
const _ = uint(pageLen - 1 - metric.TagsMax)

// stackTags is the number of tags that stack-allocated buffers hold.
const stackTags = 8

// set returns the numbers of the tags of the set at an index.
func (c *content) set(at uint32) []uint32 {
	count := *c.sets.At(at)
	return c.sets.slice(at, int(1+count))[1:]
}

// appendTags appends the tags of a set.
func (c *content) appendTags(tags []metric.CheckedTag, set uint32) []metric.CheckedTag {
	for _, n := range c.set(set) {
		tags = append(tags, *c.tags.At(n))
	}
	return tags
}

// value returns the value of a tag of a set, and whether the set has that tag.
func (c *content) value(set uint32, key string) (string, bool) {
	for _, n := range c.set(set) {
		if tag := c.tags.At(n).Tag(); tag.Key == key {
			return tag.Value, true
		}
	}
	return "", false
}

// hasTags reports whether a set has all of these tags.
func (c *content) hasTags(set uint32, tags []uint32) bool {
	has := c.set(set)
	for _, n := range tags {
		if !slices.Contains(has, n) {
			return false
		}
	}
	return true
}

func (c *content) name(id MetricID) metric.Metric { return *c.names.At(uint32(id)) }

// appendKey appends a series' key to b.
func (c *content) appendKey(b []byte, id SeriesID) []byte {
	var buf [stackTags]metric.CheckedTag
	e := c.series.At(uint32(id))
	return metric.AppendSeriesKey(b, c.name(e.metric), metric.UncheckedTags(c.appendTags(buf[:0], e.set)))
}

// hasKey reports whether a series has this key.
func (c *content) hasKey(id SeriesID, key string) bool {
	const usualBytesMax = 256
	var buf [usualBytesMax]byte
	return string(c.appendKey(buf[:0], id)) == key
}

// compareKeys compares the keys of two series.
func (c *content) compareKeys(a, b SeriesID) int {
	ea, eb := c.series.At(uint32(a)), c.series.At(uint32(b))
	if ea.metric == eb.metric {
		return c.compareSets(ea.set, eb.set)
	}
	var bufA, bufB [stackTags]metric.CheckedTag
	return metric.CompareSeriesKeys(
		c.name(ea.metric), metric.UncheckedTags(c.appendTags(bufA[:0], ea.set)),
		c.name(eb.metric), metric.UncheckedTags(c.appendTags(bufB[:0], eb.set)))
}

// compareSets compares the tags of two series of one metric as their keys compare.
func (c *content) compareSets(a, b uint32) int {
	if a == b {
		return 0
	}
	sa, sb := c.set(a), c.set(b)
	for i := range min(len(sa), len(sb)) {
		if sa[i] != sb[i] { // The first different tag decides.
			return metric.CompareTags(c.singleTag(sa[i]), c.singleTag(sb[i]))
		}
	}
	var bufA, bufB [stackTags]metric.CheckedTag
	return metric.CompareTags(metric.UncheckedTags(c.appendTags(bufA[:0], a)),
		metric.UncheckedTags(c.appendTags(bufB[:0], b)))
}

// singleTag returns a set that contains only the given tag.
func (c *content) singleTag(tag uint32) metric.Tags {
	return metric.UncheckedTags(c.tags.slice(tag, 1))
}
