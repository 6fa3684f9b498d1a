package rawdata

import (
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// Marked counts what series hold besides finite values, stale markers and the IDs of deltas.
type Marked struct {
	NonFinite  int // NaNs and infinities
	Histograms int
	Records    int // exemplars, metadata and other payloads that stand alone
	Starts     int // start timestamps of counters
	Intervals  int // of deltas
}

// Samples returns the number of samples that aggregations skip. Starts and intervals are parts of other samples.
func (m *Marked) Samples() int { return m.NonFinite + m.Histograms + m.Records }

// CountMarked counts the marked samples of the series that are not deferred.
func CountMarked(found []Series) Marked { return CountMarkedIn(found, calendar.AllTime()) }

// CountMarkedIn is CountMarked for the records of a range. The series must include the rest of its last millisecond.
func CountMarkedIn(found []Series, span calendar.TimeRange) (m Marked) {
	hasAny := func(c Column) bool {
		return slices.ContainsFunc(c.values, func(value float64) bool { return !metric.IsFinite(value) })
	}
	var r Records
	for i := range found {
		if !slices.ContainsFunc(found[i].Columns, hasAny) {
			continue
		}
		for r.Reset(found[i].Columns); r.Next(); {
			if span.Contains(r.At) {
				m.add(&r.Record)
			}
		}
	}
	return m
}

func (m *Marked) add(r *Record) {
	if r.HasNumber && !metric.IsFinite(r.Number) && !metric.IsStale(r.Number) {
		m.NonFinite++
	}
	if len(r.Payload) == 0 {
		return
	}
	switch r.Payload[0] {
	case metric.PayloadHistogram:
		m.Histograms++
	case metric.PayloadStart:
		m.Starts++
	case metric.PayloadInterval:
		m.Intervals++
	default:
		m.Records++
	}
}

// HasEventIDs reports whether a sample of the series has one.
func HasEventIDs(found []Series) bool {
	for i := range found {
		for _, c := range found[i].Columns {
			if slices.ContainsFunc(c.values, metric.IsEventIDPart) {
				return true
			}
		}
	}
	return false
}
