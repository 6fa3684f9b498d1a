package apply

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// slotReadSamplesMax bounds the samples of a read that covers several slots.
const slotReadSamplesMax = 1 << 18

// storedSlots returns the occupied slots that deltas fall into. The newest sample of a series decides for a later delta
// and for a retry of the latest one; only for others are samples read.
func (m *machine) storedSlots(
	ctx context.Context, columns outbound.Columns, deltas []pendingDelta,
) (map[marker]*deltaSlot, error) {
	earliest := slices.MinFunc(deltas, func(a, b pendingDelta) int { return cmp.Compare(a.position.at, b.position.at) })
	stored, err := m.writer.NewestSince(ctx, m.id, columns, earliest.position.at)
	if err != nil {
		return nil, err
	}
	newest := make(map[uint32]outbound.SeriesSample, len(stored))
	for _, s := range stored {
		newest[s.Key] = s
	}
	slots := make(map[marker]*deltaSlot, len(deltas))
	late := map[metric.Metric][]outbound.SeriesSample{}
	for _, d := range deltas {
		s, found := newest[d.position.key]
		if !found || s.At < d.position.at {
			continue
		}
		if id, ok := metric.DeltaIDOf(s.Value); ok && id == d.id && s.At <= d.position.at+tailOffset {
			slots[d.position] = &deltaSlot{ids: map[metric.DeltaID]bool{id: true}}
			continue
		}
		s.At = d.position.at
		late[s.Series.Name()] = append(late[s.Series.Name()], s)
	}
	for _, wanted := range late {
		order := func(a, b outbound.SeriesSample) int {
			return cmp.Or(cmp.Compare(a.At, b.At), cmp.Compare(a.Key, b.Key))
		}
		slices.SortFunc(wanted, order)
		wanted = slices.CompactFunc(wanted, func(a, b outbound.SeriesSample) bool { return order(a, b) == 0 })
		if err := m.readSlots(ctx, wanted, slots); err != nil {
			return nil, err
		}
	}
	return slots, nil
}

// readSlots reads slots of one metric, which are sorted by time. It halves a read that has too many samples.
func (m *machine) readSlots(ctx context.Context, wanted []outbound.SeriesSample, slots map[marker]*deltaSlot) error {
	span, err := aggregate.NewTimeRange(&wanted[0].At, new(wanted[len(wanted)-1].At+tailOffset))
	if err != nil {
		return err
	}
	bySeries := map[string][]marker{}
	for _, s := range wanted {
		bySeries[s.Series.Key()] = append(bySeries[s.Series.Key()], marker{s.Key, s.At})
	}
	q, err := rawdata.NewQuery(rawdata.Selector{
		Metric: wanted[0].Series.Name(), Range: span, Keys: slices.Sorted(maps.Keys(bySeries)),
	})
	if err != nil {
		return err
	}
	half := len(wanted) / 2
	if half > 0 {
		q = q.Deferring(slotReadSamplesMax)
	}
	result, err := m.read(ctx, q)
	isDeferred := func(s rawdata.Series) bool { return s.IsDeferred() }
	tooMany := errors.Is(err, rawdata.ErrTooMany) || (err == nil && slices.ContainsFunc(result[0], isDeferred))
	switch {
	case tooMany && half == 0: // on all replicas alike; the delta is stored
		slots[marker{wanted[0].Key, wanted[0].At}] = &deltaSlot{ids: map[metric.DeltaID]bool{}}
		return nil
	case tooMany:
		if err := m.readSlots(ctx, wanted[:half], slots); err != nil {
			return err
		}
		return m.readSlots(ctx, wanted[half:], slots)
	case err != nil:
		return err
	}
	for _, found := range result[0] {
		for _, position := range bySeries[found.Series.Key()] {
			slots[position] = slotAt(found.Columns, int64(position.at))
		}
	}
	return nil
}

// slotAt returns the slot that begins at a time, or nil if it has nothing but stale markers.
func slotAt(columns []rawdata.Column, at int64) (slot *deltaSlot) {
	for _, c := range columns {
		for i := c.From(0, at); i < c.Len() && c.At(i) <= at+tailOffset; i++ {
			value := c.Values()[i]
			if metric.IsStale(value) {
				continue
			}
			if slot == nil {
				slot = &deltaSlot{ids: map[metric.DeltaID]bool{}}
			}
			offset := int(c.At(i) - at)
			if id, ok := metric.DeltaIDOf(value); ok {
				slot.ids[id] = true
				if offset < tailOffset {
					slot.first = nil
				}
			} else if offset == len(slot.first) {
				slot.first = append(slot.first, value)
			}
		}
	}
	return slot
}
