package samplefile

import (
	"slices"
	"strconv"

	"github.com/raftmetrics/raftmetrics/domain/guess"
)

// findSkipped lists the filled columns that have no role.
func (c *columns) findSkipped(stats []columnStats, o Options) {
	var values, tags []string
	var durationColumns []int
	for i, k := range stats {
		name := c.names[i]
		if k.filled == 0 || slices.Contains(c.times, i) || i == c.metric || c.isValue(i) || c.isTag(i) {
			continue
		}
		if unnamed.MatchString(name) {
			c.ignored = append(c.ignored, strconv.Itoa(i+1)+" (no name)")
			continue
		}
		c.ignored = append(c.ignored, name)
		isKey := k.isID(name) || numberNames.MatchString(name) || identifierNames.MatchString(name) ||
			rowNumbers.MatchString(name)
		switch {
		case isKey && 2*len(k.distinct) <= k.filled:
			tags = append(tags, name)
		case !isKey && k.numeric == k.filled && !k.isTimed():
			values = append(values, name)
		case k.isSkippedDuration(name):
			durationColumns = append(durationColumns, i)
		}
	}
	if c.hasIDs { // Naming the tags would change which events are the same.
		return
	}
	switch used := c.used(); {
	case len(tags) > 0 && len(o.Tags) == 0:
		c.extensions.Tags = []guess.Choice{used.WithTags(tags...).Choice("to add the tags " + quoteNames(tags))}
	case len(values) > 0 && o.Metric == "" && c.metric < 0:
		all := used.WithValues(slices.Concat(used.Values, values)...)
		c.extensions.Metrics = []guess.Choice{all.Choice("to add the metrics " + quoteNames(values))}
	}
	if len(durationColumns) > 0 && o.Metric == "" && c.metric < 0 {
		c.extensions.Metrics = append(c.extensions.Metrics, c.durationChoice(o, durationColumns...))
	}
}
