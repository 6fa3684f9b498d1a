package parquet

import (
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// span is a range of times with both ends included. It is empty if from is after to.
type span struct{ from, to int64 }

var (
	allTime = span{int64(metric.TimestampMin), int64(metric.TimestampMax)}
	never   = span{allTime.to, allTime.from}
)

func spanOf(day archive.Day) span { return span{int64(day.Start()), int64((day + 1).Start()) - 1} }

// spanOfRange takes the zero TimeRange as all time.
func spanOfRange(r aggregate.TimeRange) span {
	if r == (aggregate.TimeRange{}) {
		return allTime
	}
	return span{int64(r.From()), int64(r.To())}
}

func (s span) isEmpty() bool      { return s.from > s.to }
func (s span) and(o span) span    { return span{max(s.from, o.from), min(s.to, o.to)} }
func (s span) covers(o span) bool { return s.from <= o.from && o.to <= s.to }

// spans are ascending, disjoint and not empty. No method changes them.
type spans []span

// and returns what lies within o.
func (s spans) and(o span) (inside spans) {
	for _, one := range s {
		if one = one.and(o); !one.isEmpty() {
			inside = append(inside, one)
		}
	}
	return inside
}

// without returns what lies in none of others, which may overlap.
func (s spans) without(others []span) spans {
	for _, o := range others {
		s = append(s.and(span{allTime.from, o.from - 1}), s.and(span{o.to + 1, allTime.to})...)
	}
	return s
}

func (s spans) covers(o span) bool {
	for _, one := range s {
		if one.from <= o.from && o.from <= one.to {
			return o.to <= one.to
		}
	}
	return false
}

func (s spans) contains(at int64) bool { return s.covers(span{at, at}) }
