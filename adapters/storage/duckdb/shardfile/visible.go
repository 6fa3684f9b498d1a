package shardfile

import (
	"iter"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/adapters/storage/memtable"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// Visible is series whose rows count at the same times.
type Visible struct {
	Series []catalog.SeriesID // ascending
	Spans  metric.Intervals   // ascending and disjoint; perhaps none
}

// VisibleIn groups series of one metric, ascending, by the times in a span that its tombstones do not hide. Usually
// there is one group, which shares ids.
func VisibleIn(within metric.Interval, ids []catalog.SeriesID, dead []memtable.Tombstone) []Visible {
	groups := []Visible{{Spans: metric.Intervals{within}}}
	for _, t := range dead {
		if t.Series == nil {
			groups[0].Spans = groups[0].Spans.Without(metric.Interval{From: t.From, To: t.To})
		}
	}
	var groupOf []int // by index in ids
	for _, t := range dead {
		moved := map[int]int{}
		for i := range common(ids, t.Series) {
			if groupOf == nil {
				groupOf = make([]int, len(ids))
			}
			to, known := moved[groupOf[i]]
			if !known {
				left := groups[groupOf[i]].Spans.Without(metric.Interval{From: t.From, To: t.To})
				groups, to = withGroup(groups, left)
				moved[groupOf[i]] = to
			}
			groupOf[i] = to
		}
	}
	if groupOf == nil {
		groups[0].Series = ids
	}
	for i, at := range groupOf {
		groups[at].Series = append(groups[at].Series, ids[i])
	}
	return slices.DeleteFunc(groups, func(g Visible) bool { return len(g.Series) == 0 })
}

// withGroup returns the index of the group with spans, which it adds if there is none.
func withGroup(groups []Visible, spans metric.Intervals) (_ []Visible, index int) {
	if at := slices.IndexFunc(groups, func(g Visible) bool { return slices.Equal(g.Spans, spans) }); at >= 0 {
		return groups, at
	}
	return append(groups, Visible{Spans: spans}), len(groups)
}

// common yields the indexes in ids of the series that others has too. Both are ascending. It walks the shorter one.
func common(ids, others []catalog.SeriesID) iter.Seq[int] {
	return func(yield func(int) bool) {
		if len(others) < len(ids) {
			for _, id := range others {
				if i, found := slices.BinarySearch(ids, id); found && !yield(i) {
					return
				}
			}
			return
		}
		for i, id := range ids {
			if _, found := slices.BinarySearch(others, id); found && !yield(i) {
				return
			}
		}
	}
}
