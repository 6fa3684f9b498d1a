package rawdata

import (
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// SlotTimes has the beginnings of some slots of a series, ascending, in microseconds. Nil stands for all time.
type SlotTimes []int64

// Narrow returns the part of span from its first to its last slot. It is empty if span overlaps none.
func (s SlotTimes) Narrow(span metric.Interval) metric.Interval {
	if s == nil || span.IsEmpty() {
		return span
	}
	tail := int64(tailOffset)
	first, _ := slices.BinarySearch(s, max(span.From, int64(metric.TimestampMin))-tail)
	if first == len(s) || s[first] > span.To {
		return metric.NoTime
	}
	count, _ := slices.BinarySearch(s[first:], min(span.To, int64(metric.TimestampMax))+1)
	return span.Intersect(metric.Interval{From: s[first], To: s[first+count-1] + tail})
}

// Overlap reports whether a slot has a time of span.
func (s SlotTimes) Overlap(span metric.Interval) bool { return !s.Narrow(span).IsEmpty() }
