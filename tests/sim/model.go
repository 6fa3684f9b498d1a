package sim

import (
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/target"
)

// model has the samples of the series that dependent operations change, by series key. It applies their rules to plain
// lists, one row at a time, and knows nothing of flushes, marks or the newest sample of a series.
type model map[string][]row

func (r row) isTied(o row) bool { return r.series.Key() == o.series.Key() && r.at == o.at }

// isPlainTie reports whether o is tied with r and has no event ID.
func (r row) isPlainTie(o row) bool { return r.isTied(o) && o.event.IsZero() }

func (m model) add(r row) { m[r.series.Key()] = append(m[r.series.Key()], r) }

// remove removes samples of a series, and returns them.
func (m model) remove(series metric.Series, selects func(row) bool) []row {
	removed := filter(m[series.Key()], selects)
	m[series.Key()] = slices.DeleteFunc(m[series.Key()], selects)
	return removed
}

func filter(rows []row, selects func(row) bool) []row {
	return slices.DeleteFunc(slices.Clone(rows), func(r row) bool { return !selects(r) })
}

// copiesOf counts the rows with the value of r.
func copiesOf(r row, rows []row) int {
	return len(filter(rows, func(o row) bool { return o.value == r.value }))
}

// exceeds reports whether a has more copies of some value than b.
func exceeds(a, b []row) bool {
	return slices.ContainsFunc(a, func(r row) bool { return copiesOf(r, a) > copiesOf(r, b) })
}

// merge applies the rows of a merge write, and returns their fates.
func (m model) merge(mode merge.Mode, rows []row) []merge.Fate {
	before := make([][]row, len(rows))
	for i, r := range rows {
		before[i] = filter(m[r.series.Key()], r.isPlainTie)
	}
	fates := make([]merge.Fate, len(rows))
	for i, r := range rows {
		switch {
		case mode == merge.History:
			fates[i] = m.mergeHistory(r)
		case r.event.IsZero():
			fates[i] = m.mergePlain(mode, r, filter(rows[:i], r.isPlainTie), filter(rows, r.isPlainTie), before[i])
		default:
			fates[i] = m.mergeEvent(mode, r)
		}
	}
	return fates
}

// mergePlain merges a row without an ID. The lists have the rows without IDs of its series and timestamp: those that
// precede it in the write, all of the write, and those that were stored before the write.
func (m model) mergePlain(mode merge.Mode, r row, earlier, sent, stored []row) merge.Fate {
	adds, lacks := exceeds(sent, stored), exceeds(stored, sent)
	switch {
	case mode == merge.Restore && adds && lacks:
		return merge.Conflict
	case mode == merge.Replace && (adds || lacks) && len(stored) > 0:
		if len(earlier) == 0 {
			m.remove(r.series, r.isPlainTie)
		}
		m.add(r)
		return merge.Replaced
	case mode != merge.Append && copiesOf(r, earlier) < copiesOf(r, stored):
		return merge.Present
	}
	m.add(r)
	return merge.Added
}

func (m model) mergeEvent(mode merge.Mode, r row) merge.Fate {
	isSame := func(o row) bool { return r.isTied(o) && o.event == r.event }
	stored := filter(m[r.series.Key()], isSame)
	switch {
	case len(stored) == 0 && mode == merge.Remove:
		return merge.Present
	case len(stored) == 0:
		m.add(r)
		return merge.Added
	case mode == merge.Remove:
		m.remove(r.series, isSame)
		return merge.Replaced
	case stored[0].value == r.value:
		return merge.Present
	case mode == merge.Replace:
		m.remove(r.series, isSame)
		m.add(r)
		return merge.Replaced
	}
	return merge.Conflict
}

func (m model) mergeHistory(r row) merge.Fate {
	millisecond := filter(m[r.series.Key()], func(o row) bool { return o.at.MillisecondStart() == r.at })
	if copiesOf(r, millisecond) > 0 {
		return merge.Present
	}
	replaced := m.remove(r.series, r.isPlainTie)
	m.add(r)
	if len(replaced) > 0 {
		return merge.Replaced
	}
	return merge.Added
}

// scrape keeps the first sample of a series in each slot, see target.Slot.
func (m model) scrape(slot target.Slot, r row) {
	values := filter(m[r.series.Key()], func(o row) bool { return !metric.IsStale(o.value) })
	taken := filter(values, func(o row) bool { return slot.From <= o.at && o.at < slot.Until })
	isStale := metric.IsStale(r.value)
	switch {
	case isStale && slices.ContainsFunc(values, r.isTied):
		return
	case len(taken) == 0:
	case slot.Succeeded && isStale && r.at > taken[0].at:
	case slot.Succeeded && !isStale && r.series.Name().String() == target.HealthMetric:
		r.at = taken[0].at
	default:
		return
	}
	m.remove(r.series, r.isTied)
	m.add(r)
}

// addDelta adds a delta, unless it is a retry.
func (m model) addDelta(r row) {
	if !slices.ContainsFunc(m[r.series.Key()], func(o row) bool { return r.isTied(o) && o.delta == r.delta }) {
		m.add(r)
	}
}

// deleteRange deletes the records of a series in a range, and returns how many had a finite value.
func (m model) deleteRange(series metric.Series, span calendar.TimeRange) uint64 {
	removed := m.remove(series, func(r row) bool { return span.Contains(r.at) })
	return uint64(len(filter(removed, func(r row) bool { return metric.IsFinite(r.value) })))
}
