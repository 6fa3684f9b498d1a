package promql

import (
	"cmp"
	"slices"
	"strings"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// The label __name__ is the metric. So a tag with that key gets the prefix that Prometheus gives to conflicting labels,
// as often as it takes to find a name that its series does not have. All other tags keep their names.
const (
	exportedPrefix = "exported_"
	exportedName   = exportedPrefix + model.MetricNameLabel
)

// nameTag stands for the tag __name__ in a matcher. It is not UTF-8, so no label has this name.
const nameTag = "\xff"

// mayBeNameTag reports whether a label can be the tag __name__ of some series.
func mayBeNameTag(label string) bool {
	prefixes, found := strings.CutSuffix(label, exportedName)
	return found && len(label) <= metric.NameBytesMax && strings.ReplaceAll(prefixes, exportedPrefix, "") == ""
}

// freeLabel returns the first of the names for the tag __name__ that is not taken.
func freeLabel(isTaken func(label string) bool) string {
	label := exportedName
	for isTaken(label) {
		label = exportedPrefix + label
	}
	return label
}

// asLabels returns sorted tags with the names of their labels.
func asLabels(tags []metric.Tag) []metric.Tag {
	index := func(key string) int {
		return slices.IndexFunc(tags, func(t metric.Tag) bool { return t.Key == key })
	}
	at := index(model.MetricNameLabel)
	if at < 0 {
		return tags
	}
	renamed := slices.Clone(tags)
	renamed[at].Key = freeLabel(func(label string) bool { return index(label) >= 0 })
	slices.SortFunc(renamed, func(a, b metric.Tag) int { return cmp.Compare(a.Key, b.Key) })
	return renamed
}

// branch is a part of a selection in which each label stands for one tag.
type branch struct {
	matchers  []*labels.Matcher
	nameLabel string // the label that stands for the tag __name__, if any
}

// branchesOf splits a selection into disjoint branches. There is only one, unless the label of a matcher or one of the
// listed labels may be the tag __name__.
func branchesOf(matchers []*labels.Matcher, listed ...string) (branches []branch) {
	longest := 0
	for _, m := range matchers {
		listed = append(listed, m.Name)
	}
	for _, label := range listed {
		if mayBeNameTag(label) {
			longest = max(longest, len(label))
		}
	}
	for label := exportedName; len(label) <= longest; label = exportedPrefix + label {
		lacking := []*labels.Matcher{{Type: labels.MatchEqual, Name: label}}
		for _, m := range matchers {
			renamed := *m
			if m.Name == label {
				renamed.Name = nameTag
			}
			lacking = append(lacking, &renamed)
		}
		branches = append(branches, branch{matchers: lacking, nameLabel: label})
		matchers = havingLabel(matchers, label)
	}
	return append(branches, branch{matchers: matchers})
}

// havingLabel returns matchers that also require a label.
func havingLabel(matchers []*labels.Matcher, label string) []*labels.Matcher {
	return append(slices.Clip(matchers), &labels.Matcher{Type: labels.MatchNotEqual, Name: label})
}
