package rawdata

import (
	"math"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// Difference compares imported samples with stored ones. The unit is a series and timestamp, or a whole millisecond if
// it has a payload, since the parts of two payloads must not be mixed.
type Difference struct {
	// Write has the units that are missing, or stored only in part. Replacing samples with them loses nothing.
	Write   []metric.Observation
	Missing int // samples in Write
	Present int // samples that are stored
	// Conflicts counts the samples in whose unit something else is stored. Conflict is the first of them.
	Conflicts int
	Conflict  metric.Sample
}

// Add compares two runs of a series, which have whole milliseconds and valid timestamps.
func (d *Difference) Add(imported, stored Run) {
	for len(imported.Times) > 0 {
		start := metric.Timestamp(imported.Times[0]).MillisecondStart()
		want := take(&imported, start, start+metric.Millisecond)
		have := take(&stored, start, start+metric.Millisecond)
		if want.hasPayload() || have.hasPayload() {
			d.addUnit(want, have)
			continue
		}
		for len(want.Times) > 0 {
			at := metric.Timestamp(want.Times[0])
			d.addUnit(take(&want, at, at+1), take(&have, at, at+1))
		}
	}
}

func (d *Difference) addUnit(want, have Run) {
	switch {
	case have.includes(want):
		d.Present += want.Samples()
	case want.includes(have):
		d.Missing += want.Samples()
		for i := range want.Times {
			d.Write = append(d.Write, want.observation(i))
		}
	default:
		if d.Conflicts == 0 {
			d.Conflict = want.observation(0).At(0)
		}
		d.Conflicts += want.Samples()
	}
}

// take advances r to end, and returns its values from start on.
func take(r *Run, start, end metric.Timestamp) (taken Run) {
	taken, *r = r.Cut(end)
	_, taken = taken.Cut(start)
	return taken
}

func (r Run) observation(i int) metric.Observation {
	o, _ := metric.NewRawObservationAt(r.Series, metric.Timestamp(r.Times[i]), r.Values[i]) // valid, see Add
	return o
}

func (r Run) hasPayload() bool {
	for i, at := range r.Times {
		if r.row(i).at != at {
			return true
		}
	}
	return false
}

// row identifies a value within a unit.
type row struct {
	at   int64 // of its record; its own microsecond may depend on the order in which deltas arrived
	bits uint64
}

func (r Run) row(i int) row {
	return row{RecordTime(r.Times[i], r.Values[i]), math.Float64bits(r.Values[i])}
}

// includes reports whether r has each row of o, and at least as often.
func (r Run) includes(o Run) bool {
	if len(o.Times) == 0 || len(o.Times) > len(r.Times) {
		return len(o.Times) == 0
	}
	left := make(map[row]int, len(r.Times))
	for i := range r.Times {
		left[r.row(i)]++
	}
	for i := range o.Times {
		key := o.row(i)
		if left[key]--; left[key] < 0 {
			return false
		}
	}
	return true
}
