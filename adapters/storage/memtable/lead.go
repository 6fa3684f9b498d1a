package memtable

import (
	"context"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

// PastReader calls take with the sorted samples of each of ids that has samples in past. ids is sorted, and the reader
// may retain it.
type PastReader func(past *View, ids []catalog.SeriesID, take func(id catalog.SeriesID, samples []rawdata.Column)) error

// FindLeads finds, for each series with samples in the query's range, the newest sample before that range, if the query
// of v needs it (see aggregate.Query.Leads). Folds of v start with these leads. If only the newest samples count
// (Query.OnlyNewest), it finds those within the range instead, for AddLeads. For values that hold (Query.HasHolds), it
// finds the leads of series without samples in the range, too, and which series continue after it. For a rate, it
// finds their aggregate.Neighbours. read reads stored samples; nil means that all samples are in memory.
func (t *Table) FindLeads(ctx context.Context, v *View, read PastReader) error {
	if v.from > v.to {
		return nil
	}
	if read == nil {
		read = readPoints
	}
	s, q := search{table: t, view: v, read: read}, &v.query
	take := func(id catalog.SeriesID, p aggregate.Point) bool {
		isLead := q.IsLead(p.Value)
		if isLead {
			v.leads[id] = Point{At: int64(p.At), Value: p.Value}
		}
		return isLead
	}
	switch {
	case q.HasNeighbours():
		return s.findNeighbours(ctx)
	case q.OnlyNewest():
		v.leads = map[catalog.SeriesID]Point{}
		return s.backward(ctx, v, t.takeKnownLeads(v), take)
	}
	if err := s.findContinued(ctx); err != nil || !q.NeedsLead() {
		return err
	}
	active := t.notBefore(v, v.ids, int64(q.ActiveFrom()))
	v.leads = make(map[catalog.SeriesID]Point, len(active))
	return s.before(ctx, active, take)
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

// takeKnownLeads uses the catalog's newest samples as leads where possible, and returns the series of v that still have
// to be searched.
func (t *Table) takeKnownLeads(v *View) (missing []catalog.SeriesID) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	var parts catalog.Parts
	for _, id := range v.ids {
		at, value, ok := t.newestOfLocked(&v.selection, id, &parts)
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
	var parts catalog.Parts
	for _, id := range ids {
		if newest, _, ok := t.newestOfLocked(&v.selection, id, &parts); ok && newest >= at ||
			!ok && !t.mu.catalog.Series().Has(id) {
			newer = append(newer, id)
		}
	}
	return newer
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
