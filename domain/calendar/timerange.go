// Package calendar parses the times that people type, and divides time into ranges and windows, in UTC or in a time
// zone.
package calendar

import (
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// TimeRange is the interval that a request names, checked not to be empty. Open ends are TimestampMin and TimestampMax.
// The zero TimeRange means that none was given.
type TimeRange struct {
	times metric.Interval
	given bool // distinguishes the instant 0 from the zero Range
}

// NewTimeRange builds a range; nil ends are open; from must not be after to.
func NewTimeRange(from, to *metric.Timestamp) (TimeRange, error) {
	times := metric.AllTime
	if from != nil {
		times.From = int64(*from)
	}
	if to != nil {
		times.To = int64(*to)
	}
	return TimeRangeOf(times)
}

// TimeRangeOf builds a range from an interval, which must not be empty.
func TimeRangeOf(times metric.Interval) (TimeRange, error) {
	if times.IsEmpty() {
		return TimeRange{}, fault.Field("from", "is after to", "a start time that is not later than the end time")
	}
	return TimeRange{times: times, given: true}, nil
}

// Between returns the range from first to last, for callers that know it not to be empty.
func Between(first, last metric.Timestamp) TimeRange {
	return TimeRange{times: metric.Between(first, last), given: true}
}

// AllTime returns the range that is open at both ends.
func AllTime() TimeRange { return TimeRange{times: metric.AllTime, given: true} }

// Interval returns the times inside, or all time if no range was given.
func (r TimeRange) Interval() metric.Interval {
	if r == (TimeRange{}) {
		return metric.AllTime
	}
	return r.times
}

// From returns the first instant inside.
func (r TimeRange) From() metric.Timestamp { return r.times.First() }

// To returns the last instant inside.
func (r TimeRange) To() metric.Timestamp { return r.times.Last() }

// Since returns the part of r from a time on, and whether there is one.
func (r TimeRange) Since(from metric.Timestamp) (TimeRange, bool) {
	r.times.From = max(r.times.From, int64(from))
	return r, !r.times.IsEmpty()
}

// Contains reports whether t lies inside.
func (r TimeRange) Contains(t metric.Timestamp) bool { return r.times.Contains(int64(t)) }
