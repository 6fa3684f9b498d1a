package memtable

import (
	"context"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

const (
	// leadSpan is the first span before a query's range that is searched for leads, in microseconds.
	leadSpan = 60_000_000
	// leadGrowth is the factor by which each further span grows. Whatever the sample interval, about as many samples
	// are read as fit into one span.
	leadGrowth = 8
	// leadSpans is the number of growing spans, which cover 30 years together. All earlier time is searched as one
	// span.
	leadSpans = 9
)

// PastReader calls take with the sorted samples of each of ids that has samples in past. ids is sorted, and the reader
// may retain it.
type PastReader func(past *View, ids []catalog.SeriesID, take func(id catalog.SeriesID, samples []rawdata.Column)) error

// FindLeads finds, for each series with samples in the query's range, the newest sample before that range, if the query
// of v needs it (see aggregate.Query.Leads). Folds of v start with these leads. If only the newest samples count
// (Query.OnlyNewest), it finds those within the range instead, for AddLeads. For values that hold (Query.HasHolds), it
// finds the leads of series without samples in the range, too, and which series continue after it. read reads stored
// samples; nil means that all samples are in memory.
func (t *Table) FindLeads(ctx context.Context, v *View, read PastReader) (err error) {
	if v.from > v.to {
		return nil
	}
	if read == nil {
		read = readPoints
	}
	if err := t.findContinued(ctx, v, read); err != nil {
		return err
	}
	var missing []catalog.SeriesID
	var past *View
	switch {
	case v.query.OnlyNewest():
		v.leads = map[catalog.SeriesID]Point{}
		missing = t.takeKnownLeads(v)
		inside := *v
		past = &inside
	case v.query.NeedsLead():
		missing = t.notBefore(v, v.ids, int64(v.query.ActiveFrom()))
		if len(missing) == 0 {
			return nil
		}
		v.leads = make(map[catalog.SeriesID]Point, len(missing))
		if past, err = t.viewBeside(ctx, v, v.query.Earlier()); err != nil {
			return err
		}
		past.from = max(past.from, int64(v.query.LeadsFrom()))
	default:
		return nil
	}
	take := func(id catalog.SeriesID, samples []rawdata.Column) {
		if p, ok := v.newestOf(samples); ok {
			v.leads[id] = p
		}
	}
	oldest, to := past.from, past.to
	for n, span := 0, int64(leadSpan); len(missing) > 0 && oldest <= to; n, span = n+1, span*leadGrowth {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		past.from, past.to = oldest, to
		if n < leadSpans {
			past.from = max(oldest, to-span)
		}
		if err := read(past, missing, take); err != nil {
			return err
		}
		missing = v.withoutLead(missing)
		to = past.from - 1
	}
	return nil
}

// viewBeside returns a view for q, which is the query of v for another time. Of the evicted series it selects only
// those of v.
func (t *Table) viewBeside(ctx context.Context, v *View, q aggregate.Query) (past *View, err error) {
	err = t.selectSeries(ctx, v.query.Metric(), v.query.Matchers(), func(s selection) {
		if v.isBatch {
			s.ids, s.all = v.ids, v.ids
		} else if s.evicted.Count > 0 {
			s.ids, s.all = catalog.Union(s.ids, v.ids), catalog.Union(s.all, v.ids)
		}
		past = t.viewLocked(q, s)
		past.isBatch = v.isBatch
		// A day that is being loaded from the archive may still lack its newest samples.
		past.from = max(past.from, int64(t.mu.retention.Boundary().Of(v.query.Metric()).Dropped))
	})
	return past, err
}

// withoutLead returns those of ids, which it does not change, whose lead is not known.
func (v *View) withoutLead(ids []catalog.SeriesID) (missing []catalog.SeriesID) {
	for _, id := range ids {
		if _, found := v.leads[id]; !found {
			missing = append(missing, id)
		}
	}
	return missing
}

// takeKnownLeads uses the catalog's newest samples as leads where possible, and returns the series of v that still have
// to be searched.
func (t *Table) takeKnownLeads(v *View) (missing []catalog.SeriesID) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	for _, id := range v.ids {
		at, value, ok := t.newestOfLocked(&v.selection, id)
		switch {
		case !ok && !t.mu.catalog.Series().Has(id): // It may have been evicted after the view was taken.
			missing = append(missing, id)
		case !ok || at < v.from:
		case at <= v.to && v.query.IsLead(value):
			v.leads[id] = Point{At: at, Value: value}
		default:
			missing = append(missing, id)
		}
	}
	return missing
}

// AddLeads adds what FindLeads has found for a query of which only newest samples count, and marks the metric as known.
func (v *View) AddLeads(b *aggregate.Builder) error {
	if v.live {
		b.MarkKnown()
	}
	var parts catalog.Parts
	for _, id := range v.ids {
		lead, ok := v.leads[id]
		if !ok {
			continue
		}
		fold, err := v.fold(b, id, &parts)
		if err == nil {
			err = fold.Add(metric.Timestamp(lead.At), lead.Value)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// notBefore returns those of some series of v whose newest sample may be at or after a time.
func (t *Table) notBefore(v *View, ids []catalog.SeriesID, at int64) (newer []catalog.SeriesID) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	for _, id := range ids {
		if newest, _, ok := t.newestOfLocked(&v.selection, id); ok && newest >= at ||
			!ok && !t.mu.catalog.Series().Has(id) {
			newer = append(newer, id)
		}
	}
	return newer
}

// newestOf returns the newest sample, of some in order, that can be a lead of the query.
func (v *View) newestOf(samples []rawdata.Column) (Point, bool) {
	for _, c := range slices.Backward(samples) {
		values := c.Values()
		for i, value := range slices.Backward(values) {
			if v.query.IsLead(value) {
				return Point{At: c.At(i), Value: value}, true
			}
		}
	}
	return Point{}, false
}

// readPoints is the PastReader of storages that have all samples in memory.
func readPoints(past *View, ids []catalog.SeriesID, take func(id catalog.SeriesID, samples []rawdata.Column)) error {
	var scratch Points
	for _, id := range ids {
		if points, _ := past.Points(id, &scratch); len(points) > 0 {
			take(id, []rawdata.Column{NewSamples(points)})
		}
	}
	return nil
}
