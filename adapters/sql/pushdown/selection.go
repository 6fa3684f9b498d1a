package pushdown

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/sql/tree"
	"github.com/raftmetrics/raftmetrics/adapters/sql/wire"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// Selection is a set of a metric's samples. The zero value is empty.
type Selection struct {
	periods metric.Intervals
	tags    []wire.Match
}

// Everything selects all samples.
var Everything = Selection{periods: metric.Intervals{metric.AllTime}}

// Each period costs a query, so a union includes its short gaps, and more if it has too many periods.
const (
	periodsMax = 16
	gapMin     = tree.Minute
)

// during selects at least the samples of some periods.
func during(periods ...metric.Interval) (s Selection) {
	for gap := uint64(gapMin); ; gap *= 2 {
		s.periods = metric.Coalesce(periods, gap)
		if len(s.periods) <= periodsMax {
			return s
		}
	}
}

// and selects at least the samples that are in both selections. Its times are exact.
func (s Selection) and(other Selection) Selection {
	both := Selection{periods: s.periods.Intersect(other.periods...), tags: slices.Clone(s.tags)}
	for _, m := range other.tags {
		known := slices.ContainsFunc(both.tags, func(o wire.Match) bool { return reflect.DeepEqual(m, o) })
		if !known && len(both.tags) < metric.MatchersMax-metric.PartMatchersMax {
			both.tags = append(both.tags, m)
		}
	}
	return both
}

// or selects at least the samples that are in either selection.
func (s Selection) or(other Selection) Selection {
	switch {
	case len(s.periods) == 0:
		return other
	case len(other.periods) == 0:
		return s
	}
	either := during(slices.Concat(s.periods, other.periods)...)
	for _, m := range s.tags {
		i := slices.IndexFunc(other.tags, func(o wire.Match) bool { return o.Key == m.Key && o.Pattern == m.Pattern })
		if i >= 0 && len(m.Values)+len(other.tags[i].Values) <= matchedValuesMax {
			m.Values = slices.Compact(slices.Concat(m.Values, other.tags[i].Values))
			either.tags = append(either.tags, m)
		}
	}
	return either
}

// lacksLowerBound also holds for a bound that comes from shifting the beginning of all time.
func (s Selection) lacksLowerBound() bool {
	return len(s.periods) > 0 && s.periods[0].From < metric.AllTime.From/2
}

// Reads returns what to request of a metric.
func (s Selection) Reads(name string) (reads []wire.Select) {
	for _, p := range s.periods {
		reads = append(reads, wire.Select{Metric: name, From: p.From, To: p.To, Tags: s.tags})
	}
	return reads
}

// Describe returns what EXPLAIN says of the selection of a metric.
func (s Selection) Describe(name string) string {
	if len(s.periods) == 0 {
		return name + " in an empty range"
	}
	parts := []string{name}
	for _, tag := range s.tags {
		if tag.Pattern != "" {
			parts = append(parts, fmt.Sprintf("with %s matching %q", tag.Key, tag.Pattern))
		} else {
			parts = append(parts, fmt.Sprintf("with %s in %q", tag.Key, tag.Values))
		}
	}
	for i, p := range s.periods {
		if i > 0 {
			parts = append(parts, "and")
		}
		if p.From > metric.AllTime.From {
			parts = append(parts, "from "+p.First().String())
		}
		if p.To < metric.AllTime.To {
			parts = append(parts, "to "+p.Last().String())
		}
	}
	return strings.Join(parts, " ")
}
