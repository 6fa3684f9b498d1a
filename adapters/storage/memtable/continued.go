package memtable

import (
	"context"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// findContinued finds the series that have a finite sample after the range, if the query needs that. It reads
// samples only of those whose newest sample is not finite, such as a stale marker.
func (s search) findContinued(ctx context.Context) error {
	v := s.view
	if _, needed := v.query.Later(); !needed {
		return nil
	}
	v.continued = map[catalog.SeriesID]bool{}
	return s.after(ctx, s.table.takeKnownContinued(v), func(id catalog.SeriesID, p aggregate.Point) bool {
		v.continued[id] = metric.IsFinite(p.Value)
		return v.continued[id]
	})
}

// takeKnownContinued records the series whose newest sample shows that they continue, and returns those that still have
// to be searched.
func (t *Table) takeKnownContinued(v *View) (unknown []catalog.SeriesID) {
	t.mu.RLock()
	var parts catalog.Parts
	for _, id := range v.ids {
		if at, value, ok := t.newestOfLocked(&v.selection, id, &parts); ok && at > v.to && metric.IsFinite(value) {
			v.continued[id] = true
		}
	}
	t.mu.RUnlock()
	return slices.DeleteFunc(t.notBefore(v, v.ids, v.to+1), func(id catalog.SeriesID) bool { return v.continued[id] })
}

// CountsWithoutSamples reports whether a series needs a fold even if it has no sample in the range, because its value
// may hold there, or a step lead across it.
func (v *View) CountsWithoutSamples(id catalog.SeriesID) bool {
	if n := v.neighbours.of(id); n != nil {
		return n.IsLed || v.query.NeedsEdges() || (n.Continues && v.endsRecently())
	}
	if !v.query.HasHolds() {
		return false
	}
	_, isLed := v.leads[id]
	return isLed || (v.continued[id] && v.query.NeedsEdges())
}

// addWithoutSamples folds the series that count although the view has no samples of them, except those in but.
func (v *View) addWithoutSamples(b *aggregate.Builder, but []catalog.SeriesID) error {
	if !v.query.HasTimeline() {
		return nil
	}
	var scratch catalog.Parts
	for _, id := range v.ids {
		if _, left := slices.BinarySearch(but, id); left || !v.CountsWithoutSamples(id) || len(v.partsOf(id)) > 0 {
			continue
		}
		if _, err := v.Fold(b, id, &scratch); err != nil {
			return err
		}
	}
	return nil
}
