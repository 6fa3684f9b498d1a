package memtable

import (
	"context"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

// findContinued finds the series of v that have a finite sample after its range, if the query needs that. It reads
// samples only of those whose newest sample is not finite, such as a stale marker, in spans that grow as for leads.
func (t *Table) findContinued(ctx context.Context, v *View, read PastReader) error {
	after, needed := v.query.Later()
	if !needed {
		return nil
	}
	v.continued = map[catalog.SeriesID]bool{}
	unknown := t.takeKnownContinued(v)
	if len(unknown) == 0 {
		return nil
	}
	later, err := t.viewBeside(ctx, v, after)
	if err != nil {
		return err
	}
	take := func(id catalog.SeriesID, samples []rawdata.Column) {
		if slices.ContainsFunc(samples, hasFinite) {
			v.continued[id] = true
		}
	}
	from, newest := later.from, later.to
	for span := int64(leadSpan); len(unknown) > 0 && from <= newest; span *= leadGrowth {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		later.from, later.to = from, min(newest, from+span)
		if err := read(later, unknown, take); err != nil {
			return err
		}
		unknown = t.mayContinue(v, unknown, later.to)
		from = later.to + 1
	}
	return nil
}

func hasFinite(c rawdata.Column) bool { return slices.ContainsFunc(c.Values(), metric.IsFinite) }

// takeKnownContinued records the series whose newest sample shows that they continue, and returns those that still have
// to be searched.
func (t *Table) takeKnownContinued(v *View) (unknown []catalog.SeriesID) {
	t.mu.RLock()
	for _, id := range v.ids {
		if at, value, ok := t.newestOfLocked(&v.selection, id); ok && at > v.to && metric.IsFinite(value) {
			v.continued[id] = true
		}
	}
	t.mu.RUnlock()
	return t.mayContinue(v, v.ids, v.to)
}

// mayContinue returns those of ids that are not known to continue, and may have a sample after a time.
func (t *Table) mayContinue(v *View, ids []catalog.SeriesID, after int64) []catalog.SeriesID {
	return slices.DeleteFunc(t.notBefore(v, ids, after+1), func(id catalog.SeriesID) bool { return v.continued[id] })
}

// CountsWithoutSamples reports whether a series needs a fold even if it has no sample in the range, because its value
// may hold there.
func (v *View) CountsWithoutSamples(id catalog.SeriesID) bool {
	if !v.query.HasHolds() {
		return false
	}
	_, isLed := v.leads[id]
	return isLed || (v.continued[id] && v.query.NeedsEdges())
}

// addWithoutSamples folds the series that count although the view has no samples of them, except those in but.
func (v *View) addWithoutSamples(b *aggregate.Builder, but []catalog.SeriesID) error {
	if !v.query.HasHolds() {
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
