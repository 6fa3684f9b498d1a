package apply

import (
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/raftmetrics/raftmetrics/application/command"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	microsPerMilli = 1000
	// tailOffset is the microsecond that holds the payloads and IDs of all deltas of a millisecond but the first.
	tailOffset = microsPerMilli - 1
)

// pendingDelta is a delta in a write. Its values are in consecutive microseconds, and its ID follows them.
type pendingDelta struct {
	position marker // of the first value, which begins a millisecond
	index    int    // of the first value in the columns
	values   []float64
	id       metric.DeltaID
}

// deltaSlot is what a series has in one millisecond.
type deltaSlot struct {
	ids map[metric.DeltaID]bool
	// first has the values of the first delta while it has no ID, since an earlier release stored it.
	first []float64
}

// appendDeltas is append for columns with pending deltas. It drops retries, and stores each other delta next to those
// of its millisecond.
func (m *machine) appendDeltas(ctx context.Context, columns outbound.Columns) (command.Outcome, error) {
	deltas := pendingDeltas(columns)
	slots, err := m.storedSlots(ctx, columns, deltas)
	if err != nil {
		return command.Outcome{}, fmt.Errorf("read the stored deltas: %w", err)
	}
	replacing := outbound.Columns{Keys: columns.Keys, Numbers: columns.Numbers, Limits: columns.Limits, Replace: true}
	added := outbound.Columns{Keys: columns.Keys, Numbers: columns.Numbers, Limits: columns.Limits}
	next := 0
	keepBefore := func(end int) {
		replacing.Series = append(replacing.Series, columns.Series[next:end]...)
		replacing.Timestamps = append(replacing.Timestamps, columns.Timestamps[next:end]...)
		replacing.Values = append(replacing.Values, columns.Values[next:end]...)
	}
	for _, d := range deltas {
		end := d.index + len(d.values)
		if slot := slots[d.position]; slot != nil {
			keepBefore(d.index)
			slot.add(d, &added)
		} else {
			keepBefore(end)
			d.put(&replacing, len(d.values), d.id.Value())
			slots[d.position] = &deltaSlot{ids: map[metric.DeltaID]bool{d.id: true}}
		}
		next = end + 1
	}
	keepBefore(len(columns.Values))
	outcome, err := m.append(ctx, replacing)
	if err != nil || outcome.Verdict != command.Applied || len(added.Values) == 0 {
		return outcome, err
	}
	// If storage rejects only these, the gateway sends the others again, which changes nothing.
	return m.append(ctx, added)
}

// pendingDeltas returns the deltas in columns, in order.
func pendingDeltas(c outbound.Columns) (deltas []pendingDelta) {
	first := 0
	for i, value := range c.Values {
		if c.Timestamps[i]%microsPerMilli == 0 || c.Series[i] != c.Series[first] {
			first = i
		}
		if metric.IsPendingDelta(value) {
			id, _ := metric.DeltaIDOf(value)
			position := marker{c.Series[i], metric.Timestamp(c.Timestamps[first])}
			deltas = append(deltas, pendingDelta{position: position, index: first, values: c.Values[first:i], id: id})
			first = i + 1
		}
	}
	return deltas
}

// put appends a sample offset microseconds into the millisecond of d.
func (d pendingDelta) put(to *outbound.Columns, offset int, value float64) {
	to.Series = append(to.Series, d.position.key)
	to.Timestamps = append(to.Timestamps, int64(d.position.at)+int64(offset))
	to.Values = append(to.Values, value)
}

// add appends the samples that d adds to an occupied slot.
func (s *deltaSlot) add(d pendingDelta, to *outbound.Columns) {
	if s.ids[d.id] || s.ids[metric.AnyDelta] {
		return
	}
	s.ids[d.id] = true
	sameBits := func(a, b float64) bool { return math.Float64bits(a) == math.Float64bits(b) }
	if n := len(d.values); n <= len(s.first) && slices.EqualFunc(d.values, s.first[:n], sameBits) {
		s.first = nil
		d.put(to, n, d.id.Value())
		return
	}
	for _, value := range d.values {
		if metric.IsFinite(value) {
			d.put(to, 0, value) // where aggregations expect it
		} else {
			d.put(to, tailOffset, value)
		}
	}
	d.put(to, tailOffset, d.id.Value())
}
