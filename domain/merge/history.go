package merge

import (
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// history applies the rule of History to a millisecond.
func (p *planner) history(want []input, have []Row) {
	setFate(want, Present)
	record := lastRecord(want)
	if len(have) > 0 && (metric.IsStale(record[0].Value) || hasRecord(have, record)) {
		return
	}
	fate := Added
	for _, r := range have {
		if r.At > record[len(record)-1].At {
			break
		}
		p.Rewrites = true
		switch {
		case r.hasID():
			p.Write = append(p.Write, r)
		case !r.isContinuation() && !metric.IsStale(r.Value):
			fate = Replaced
			p.Overwritten++
		}
	}
	for _, r := range record {
		*r.fate = fate
		p.Write = append(p.Write, *r.Row)
	}
}

// lastRecord returns the last row of each microsecond, but prefers a value to a stale marker.
func lastRecord(want []input) []input {
	if int(want[len(want)-1].At-want[0].At) == len(want)-1 { // There is only one.
		return want
	}
	var record []input
	for _, w := range want {
		switch last := len(record) - 1; {
		case last < 0 || record[last].At != w.At:
			record = append(record, w)
		case !metric.IsStale(w.Value):
			record[last] = w
		}
	}
	return record
}

// hasRecord reports whether a millisecond has a record. A number may be any of its samples: an OpenMetrics export
// keeps only one of them, without its microsecond and ID, and must not replace the others when it comes back.
func hasRecord(have []Row, record []input) bool {
	for _, w := range record {
		i := slices.IndexFunc(have, func(r Row) bool {
			return r.content().bits == w.content().bits && (r.At == w.At || len(record) == 1)
		})
		if i < 0 {
			return false
		}
		have = have[i+1:]
	}
	return true
}
