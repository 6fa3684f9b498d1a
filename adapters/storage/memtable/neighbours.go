package memtable

import (
	"context"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// neighbours has the samples around the range of the series that may count for a rate.
type neighbours struct {
	ids []catalog.SeriesID // ascending
	all []aggregate.Neighbours
}

// of returns those of a series, or nil.
func (n *neighbours) of(id catalog.SeriesID) *aggregate.Neighbours {
	if i, found := slices.BinarySearch(n.ids, id); found {
		return &n.all[i]
	}
	return nil
}

func (v *View) endsRecently() bool { return v.query.Hold().IsRecent(metric.Timestamp(v.to)) }

// findNeighbours sets the neighbours of the view.
func (s search) findNeighbours(ctx context.Context) error {
	v, q := s.view, &s.view.query
	_, needsLater := q.Later()
	if !needsLater && !q.NeedsLead() {
		return nil
	}
	s.takeActive()
	if err := s.before(ctx, v.neighbours.ids, func(id catalog.SeriesID, p aggregate.Point) bool {
		return v.neighbours.of(id).AddEarlier(q, p)
	}); err != nil || !needsLater {
		return err
	}
	continuing, err := s.withoutLaterSeries(ctx, s.table.notBefore(v, v.neighbours.ids, v.to+1))
	if err != nil {
		return err
	}
	return s.after(ctx, continuing, func(id catalog.SeriesID, p aggregate.Point) bool {
		return v.neighbours.of(id).AddLater(q, p)
	})
}

// takeActive starts the neighbours with the catalog's newest samples, which show that a series continues, or that it
// has ended before the range.
func (s search) takeActive() {
	t, v, q := s.table, s.view, &s.view.query
	_, needsLater := q.Later()
	active, hold := t.notBefore(v, v.ids, int64(q.ActiveFrom())), q.Hold()
	v.neighbours = neighbours{ids: active[:0], all: make([]aggregate.Neighbours, len(active))}
	t.mu.RLock()
	defer t.mu.RUnlock()
	var parts catalog.Parts
	for _, id := range active {
		at, value, ok := t.newestOfLocked(&v.selection, id, &parts)
		if ok && at < v.from && metric.IsStale(value) && !hold.IsRecent(metric.Timestamp(at)) {
			continue
		}
		if ok && at > v.to && needsLater {
			v.neighbours.all[len(v.neighbours.ids)].AddLater(q, aggregate.Point{At: metric.Timestamp(at), Value: value})
		}
		v.neighbours.ids = append(v.neighbours.ids, id)
	}
}

// withoutLaterSeries removes the series that began after the range from ids, unless their first sample is needed. The
// search for it would read most of their samples.
func (s search) withoutLaterSeries(ctx context.Context, ids []catalog.SeriesID) ([]catalog.SeriesID, error) {
	v := s.view
	if v.endsRecently() {
		return ids, nil
	}
	var unled []catalog.SeriesID
	isLater := map[catalog.SeriesID]bool{}
	for _, id := range ids {
		if !v.neighbours.of(id).IsLed {
			unled = append(unled, id)
			isLater[id] = true
		}
	}
	err := s.backward(ctx, v, unled, func(id catalog.SeriesID, _ aggregate.Point) bool {
		delete(isLater, id)
		return true
	})
	return slices.DeleteFunc(ids, func(id catalog.SeriesID) bool { return isLater[id] }), err
}
