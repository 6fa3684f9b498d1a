package archive

import (
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// With returns what either hides.
func (h Hidden) With(o Hidden) Hidden {
	return Hidden{Tombstones: slices.Concat(h.Tombstones, o.Tombstones), Cutoffs: slices.Concat(h.Cutoffs, o.Cutoffs)}
}

// In returns the tombstones and cut-offs that reach into a day.
func (h Hidden) In(day Day) (in Hidden) {
	for _, t := range h.Tombstones {
		if (Deletion{Range: t.Range}).Overlaps(day) {
			in.Tombstones = append(in.Tombstones, t)
		}
	}
	for _, c := range h.Cutoffs {
		if c.Reaches(day) {
			in.Cutoffs = append(in.Cutoffs, c)
		}
	}
	return in
}

// Includes reports whether h is certain to hide all that o hides of a metric in a day.
func (h Hidden) Includes(o Hidden, name metric.Metric, day Day) bool {
	first, last := day.Start(), (day+1).Start()-1
	for _, c := range h.Cutoffs {
		if c.Reaches(day) {
			first = max(first, c.Of(name))
		}
	}
	for _, t := range o.Tombstones {
		from, to := max(first, t.Range.From()), min(last, t.Range.To())
		if t.Metric == name && from <= to && !slices.ContainsFunc(h.Tombstones, func(own Tombstone) bool {
			return own.Metric == name && own.Range.Contains(from) && own.Range.Contains(to) &&
				own.WholeRecords == t.WholeRecords && equalMatchers(own.Matchers, t.Matchers) &&
				(own.Event.IsZero() || own.Event == t.Event)
		}) {
			return false
		}
	}
	return first > last || !slices.ContainsFunc(o.Cutoffs, func(c Cutoffs) bool { return c.Hides(name, first) })
}

func equalMatchers(a, b metric.Matchers) bool {
	return slices.EqualFunc(a.List(), b.List(), func(a, b metric.Matcher) bool {
		return a.Key == b.Key && a.Op == b.Op && slices.Equal(a.Values, b.Values)
	})
}
