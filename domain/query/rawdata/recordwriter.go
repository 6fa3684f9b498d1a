package rawdata

import (
	"math"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// tailOffset is the microsecond that holds the payloads and IDs of all deltas of a millisecond but the first.
const tailOffset = 999

// AppendRecord appends the values as which r is stored, in consecutive microseconds from its time on.
func AppendRecord(values []float64, r Record) []float64 {
	if r.HasNumber {
		values = append(values, r.Number)
	}
	if len(r.Payload) > 0 {
		values = metric.AppendPayload(values, r.Payload)
	}
	if r.HasID {
		values = append(values, r.ID.StoredValue())
	}
	return values
}

// PendingDelta is a delta in a write, which the shard adds to those of its millisecond unless it has its ID.
type PendingDelta struct {
	At     metric.Timestamp
	Index  int       // of the first value in the write
	Values []float64 // without the one for the ID, which follows
	ID     metric.DeltaID
}

// AppendPendingID turns the values of a record without an ID into those of a PendingDelta.
func AppendPendingID(values []float64, id metric.DeltaID) []float64 {
	return append(values, id.PendingValue())
}

// HasPendingDeltas reports whether a PendingDelta ends in values.
func HasPendingDeltas(values ...float64) bool {
	return slices.ContainsFunc(values, metric.IsPendingDelta)
}

// PendingDeltas returns the deltas in the columns of a write, in order.
func PendingDeltas[S comparable](series []S, times []int64, values []float64) (deltas []PendingDelta) {
	first := 0
	for i, value := range values {
		if times[i]%int64(metric.Millisecond) == 0 || series[i] != series[first] {
			first = i
		}
		if metric.IsPendingDelta(value) {
			id, _ := metric.DeltaIDOf(value)
			at := metric.Timestamp(times[first])
			deltas = append(deltas, PendingDelta{At: at, Index: first, Values: values[first:i:i], ID: id})
			first = i + 1
		}
	}
	return deltas
}

// EndsWith reports whether a stored value is the last one of d.
func (d PendingDelta) EndsWith(at metric.Timestamp, value float64) bool {
	id, ok := metric.DeltaIDOf(value)
	return ok && id == d.ID && at <= d.At+tailOffset
}

// Repeats reports whether d is taken for a retry of the values that release 5060d31 stored without an ID.
func (d PendingDelta) Repeats(stored []float64) bool {
	sameBits := func(a, b float64) bool { return math.Float64bits(a) == math.Float64bits(b) }
	return slices.EqualFunc(d.Values, stored[:min(len(d.Values), len(stored))], sameBits)
}

// DeltaWriter adds deltas to a slot that is not empty. Replicas of all releases must place them alike.
type DeltaWriter struct {
	ids   map[metric.DeltaID]bool
	first []float64 // the values of the first delta while it has no ID
}

// NewDeltaWriter returns the writer for a slot that has these deltas.
func NewDeltaWriter(ids ...metric.DeltaID) *DeltaWriter {
	w := &DeltaWriter{ids: map[metric.DeltaID]bool{}}
	for _, id := range ids {
		w.ids[id] = true
	}
	return w
}

// DeltaWriterOf returns the writer for the stored values of a slot, or nil if there are only stale markers.
func DeltaWriterOf(s Slot, columns []Column) (w *DeltaWriter) {
	for _, c := range columns {
		for i, value := range c.values {
			if metric.IsStale(value) {
				continue
			}
			if w == nil {
				w = NewDeltaWriter()
			}
			offset := int(c.At(i) - int64(s.From))
			if id, ok := metric.DeltaIDOf(value); ok {
				w.ids[id] = true
				if offset < tailOffset {
					w.first = nil
				}
			} else if offset == len(w.first) {
				w.first = append(w.first, value)
			}
		}
	}
	return w
}

// Add calls put with the values that d adds to the slot: none for a retry.
func (w *DeltaWriter) Add(d PendingDelta, put func(at metric.Timestamp, value float64)) {
	if w.ids[d.ID] || w.ids[metric.AnyDelta] {
		return
	}
	w.ids[d.ID] = true
	if d.Repeats(w.first) {
		w.first = nil
		put(d.At+metric.Timestamp(len(d.Values)), d.ID.StoredValue())
		return
	}
	for _, value := range d.Values {
		if metric.IsFinite(value) {
			put(d.At, value) // where aggregations expect it
		} else {
			put(d.At+tailOffset, value)
		}
	}
	put(d.At+tailOffset, d.ID.StoredValue())
}
