package promql

import (
	"slices"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// withoutUnstorable returns t, the translation of m, without names and values that no series can have, such as those
// over a limit. A selection would reject them, whereas in PromQL they simply match nothing.
func withoutUnstorable(t metric.Matcher, m *labels.Matcher) metric.Matcher {
	unstorable := func(key, value string) bool {
		_, err := metric.NewTags([]metric.Tag{{Key: key, Value: value}})
		return err != nil
	}
	if unstorable(t.Key, "any") {
		return constantMatcher(m.Matches(""))
	}
	if t.Op != metric.MatchAnyOf && t.Op != metric.MatchNoneOf {
		return t
	}
	t.Values = slices.DeleteFunc(slices.Clone(t.Values), func(value string) bool { return unstorable("any", value) })
	if len(t.Values) == 0 {
		return constantMatcher(t.Op == metric.MatchNoneOf)
	}
	return t
}

// constantMatcher returns a matcher that selects all series, or none.
func constantMatcher(all bool) metric.Matcher {
	t := metric.Matcher{Key: model.MetricNameLabel, Op: metric.MatchNotPattern, Values: []string{".*"}}
	if all {
		t.Op = metric.MatchPattern
	}
	return t
}
