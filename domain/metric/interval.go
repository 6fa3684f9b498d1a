package metric

import (
	"cmp"
	"math"
	"slices"
)

// Interval is a range of time in microseconds, with both ends included. It is empty if From is after To. The ends may
// lie outside the range of Timestamp: no operation overflows.
type Interval struct{ From, To int64 }

var (
	// AllTime is the interval of all valid timestamps.
	AllTime = Between(TimestampMin, TimestampMax)
	// NoTime is an empty interval. Its hull with another interval is that interval.
	NoTime = Interval{From: math.MaxInt64, To: math.MinInt64}
)

// Between returns the interval that includes both timestamps.
func Between(from, to Timestamp) Interval { return Interval{From: int64(from), To: int64(to)} }

// Instant returns the interval of one microsecond.
func Instant(at int64) Interval { return Interval{From: at, To: at} }

// First returns From as a timestamp.
func (i Interval) First() Timestamp { return Timestamp(i.From) }

// Last returns To as a timestamp.
func (i Interval) Last() Timestamp { return Timestamp(i.To) }

// IsEmpty reports whether i contains no time.
func (i Interval) IsEmpty() bool { return i.From > i.To }

// Contains reports whether a time lies in i.
func (i Interval) Contains(at int64) bool { return i.From <= at && at <= i.To }

// Covers reports whether all of o, which must not be empty, lies in i.
func (i Interval) Covers(o Interval) bool { return i.From <= o.From && o.To <= i.To }

// Overlaps reports whether some time lies in both intervals.
func (i Interval) Overlaps(o Interval) bool { return !i.Intersect(o).IsEmpty() }

// Intersect returns the times that lie in both intervals.
func (i Interval) Intersect(o Interval) Interval {
	return Interval{From: max(i.From, o.From), To: min(i.To, o.To)}
}

// Hull returns the smallest interval that covers both. Neither may be empty, unless it is NoTime.
func (i Interval) Hull(o Interval) Interval {
	return Interval{From: min(i.From, o.From), To: max(i.To, o.To)}
}

// Compare orders intervals by their starts, and then by their ends.
func (i Interval) Compare(o Interval) int {
	return cmp.Or(cmp.Compare(i.From, o.From), cmp.Compare(i.To, o.To))
}

// Intervals is a set of times. Its intervals are ascending, disjoint and not empty, but may be adjacent. No method
// changes them.
type Intervals []Interval

// Coalesce returns the union of intervals, which it sorts in place. It joins two if the later one starts at most gap
// after the end of the other, so a gap of 1 joins adjacent intervals, and a larger one also adds the times between.
func Coalesce(intervals []Interval, gap uint64) (union Intervals) {
	slices.SortFunc(intervals, Interval.Compare)
	for _, i := range intervals {
		switch last := len(union) - 1; {
		case i.IsEmpty():
		case last >= 0 && union[last].reaches(i.From, gap):
			union[last] = union[last].Hull(i)
		default:
			union = append(union, i)
		}
	}
	return union
}

// reaches reports whether a time is at most gap after the end of i. The distance may exceed an int64, but no uint64.
func (i Interval) reaches(at int64, gap uint64) bool { return at <= i.To || uint64(at-i.To) <= gap }

// Contains reports whether a time lies in s.
func (s Intervals) Contains(at int64) bool { return s.Overlaps(Instant(at)) }

// Covers reports whether all of o, which must not be empty, lies in a single interval of s.
func (s Intervals) Covers(o Interval) bool {
	next := s.since(o.From)
	return len(next) > 0 && next[0].Covers(o)
}

// Overlaps reports whether some time lies in both s and o.
func (s Intervals) Overlaps(o Interval) bool {
	next := s.since(o.From)
	return len(next) > 0 && next[0].Overlaps(o)
}

// since returns the intervals that end at or after a time.
func (s Intervals) since(at int64) Intervals {
	first, _ := slices.BinarySearchFunc(s, at, func(i Interval, at int64) int { return cmp.Compare(i.To, at) })
	return s[first:]
}

// Hull returns the smallest interval that covers s, or NoTime.
func (s Intervals) Hull() Interval {
	if len(s) == 0 {
		return NoTime
	}
	return s[0].Hull(s[len(s)-1])
}

// Intersect returns the times of s that lie in any of others, which must be ascending and disjoint.
func (s Intervals) Intersect(others ...Interval) (both Intervals) {
	for _, i := range s {
		for _, o := range others {
			if part := i.Intersect(o); !part.IsEmpty() {
				both = append(both, part)
			}
		}
	}
	return both
}

// Without returns the times of s that lie in none of holes, which may overlap and have any order. The result may share
// its memory with s.
func (s Intervals) Without(holes ...Interval) Intervals {
	for _, hole := range holes {
		if hole.IsEmpty() {
			continue
		}
		var left Intervals
		for _, i := range s {
			// These comparisons also show that the times next to the hole exist.
			if i.From < hole.From {
				left = append(left, Interval{From: i.From, To: min(i.To, hole.From-1)})
			}
			if i.To > hole.To {
				left = append(left, Interval{From: max(i.From, hole.To+1), To: i.To})
			}
		}
		s = left
	}
	return s
}
