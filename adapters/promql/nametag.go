package promql

import (
	"slices"
	"strings"

	"github.com/prometheus/common/model"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// The label __name__ is the metric, so a tag with that key gets the prefix that Prometheus gives to conflicting labels.
// So does a tag that has the resulting key, and each label stands for one tag.
const exportedPrefix = "exported_"

// isNameTag reports whether a key is __name__ after any number of prefixes.
func isNameTag(key string) bool {
	prefixes, found := strings.CutSuffix(key, model.MetricNameLabel)
	return found && strings.ReplaceAll(prefixes, exportedPrefix, "") == ""
}

// labelOfTag returns the name of the label for a tag.
func labelOfTag(key string) string {
	if isNameTag(key) {
		return exportedPrefix + key
	}
	return key
}

// TagOfLabel returns the key of the tag for a label other than __name__.
func TagOfLabel(name string) string {
	if isNameTag(name) {
		return strings.TrimPrefix(name, exportedPrefix)
	}
	return name
}

// tagsOfLabels returns the keys of the tags for some labels.
func tagsOfLabels(names []string) (keys []string) {
	for _, name := range names {
		if name != model.MetricNameLabel {
			keys = append(keys, TagOfLabel(name))
		}
	}
	return keys
}

// asLabels returns tags with the names of their labels, in the same order.
func asLabels(tags []metric.Tag) []metric.Tag {
	if !slices.ContainsFunc(tags, func(t metric.Tag) bool { return isNameTag(t.Key) }) {
		return tags
	}
	renamed := slices.Clone(tags)
	for i := range renamed {
		renamed[i].Key = labelOfTag(renamed[i].Key)
	}
	return renamed
}
