package memtable

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// Removal is a planned deletion. Series that lose their newest sample need the next older one. PlanRemoval finds those
// in memory. For the Unsettled series the adapter reads its file and calls Observe. Table.Remove then applies
// everything at once. Between PlanRemoval and Remove the log must not change the table otherwise; flushes may continue.
type Removal struct {
	matchers  metric.Matchers
	allSeries bool
	from, to  int64
	durable   uint64
	metrics   map[catalog.MetricID]*metricRemoval // those that have a series with samples
	affected  []affectedSeries                    // ascending by series
	unsettled []Lookup
}

// metricRemoval is the part of a Removal for one metric.
type metricRemoval struct {
	name    metric.Metric
	series  []catalog.SeriesID // unless allSeries: the selected ones with a sample from the range's start on
	emptied int                // evicted series that lose all samples
}

// affectedSeries is a series that loses its newest sample.
type affectedSeries struct {
	series  catalog.SeriesID
	left    Point // the newest remaining sample
	hasLeft bool  // a sample remains
}

// Lookup is a search of the file for the newest remaining samples of series of one metric.
type Lookup struct {
	Metric   catalog.MetricID
	Series   []catalog.SeriesID // ascending; at least one
	From, To int64              // both included
	// Tombstones are the metric's earlier deletions that are not yet applied to the file: ignore the rows they hide.
	Tombstones []Tombstone
}

// PlanRemoval prepares d without changing what the table holds. It fails only if an EndedIndex does, or ctx ends.
func (t *Table) PlanRemoval(ctx context.Context, d outbound.Deletion) (*Removal, error) {
	r := &Removal{
		matchers: d.Matchers, from: int64(d.Range.From()), to: int64(d.Range.To()),
		metrics: map[catalog.MetricID]*metricRemoval{}, allSeries: d.Matchers.IsZero() && len(d.Keys) == 0,
	}
	c := t.mu.catalog // without the lock, as in Append
	for _, name := range d.Metrics() {
		if id, _, known := c.Metric(name); known && c.Live(id) > 0 {
			r.metrics[id] = &metricRemoval{name: name}
		}
	}
	if len(d.Keys) > 0 {
		return r, t.planKeys(ctx, r, d.Keys)
	}
	if err := t.planEvicted(ctx, r); err != nil {
		return nil, err
	}
	selected := make(map[catalog.MetricID][]catalog.SeriesID, len(r.metrics))
	matching := catalog.NewMatchingTags(d.Matchers)
	for id, m := range r.metrics {
		_, all, _ := c.Metric(m.name)
		series, err := matching.Append(ctx, nil, c.Series(), all)
		if err != nil {
			return nil, fmt.Errorf("select series: %w", err)
		}
		selected[id] = slices.DeleteFunc(series, func(s catalog.SeriesID) bool {
			at, _, ok := c.Newest(s)
			return !ok || at < r.from
		})
		if !d.Matchers.IsZero() {
			slices.Sort(m.series)
			m.series = catalog.Union(selected[id], m.series)
		}
	}
	t.planAffected(r, selected)
	return r, nil
}

// planKeys plans the removal from the series with these keys.
func (t *Table) planKeys(ctx context.Context, r *Removal, keys []string) error {
	found, err := t.NewestSince(ctx, outbound.Columns{Keys: keys}, metric.Timestamp(r.from)) // loads evicted ones
	if err != nil {
		return err
	}
	selected := map[catalog.MetricID][]catalog.SeriesID{}
	for _, s := range found {
		of, _, _ := t.mu.catalog.Metric(s.Series.Name())
		id, _ := t.mu.catalog.Find(keys[s.Key])
		selected[of] = append(selected[of], id)
	}
	for id, m := range r.metrics {
		m.series = selected[id]
		slices.Sort(m.series)
	}
	t.planAffected(r, selected)
	return nil
}

// planAffected finds the series that lose their newest sample among the selected ones of the catalog.
func (t *Table) planAffected(r *Removal, selected map[catalog.MetricID][]catalog.SeriesID) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	r.durable = t.mu.durable
	for id, series := range selected {
		older := Lookup{
			Metric: id, From: t.mu.catalog.Cutoff(id), To: r.from - 1, Tombstones: tombstonesOf(t.mu.deletions, id),
		}
		for _, s := range series {
			if at, _, _ := t.mu.catalog.Newest(s); at > r.to {
				continue
			}
			l := affectedSeries{series: s}
			if older.From <= older.To {
				l.left, l.hasLeft = t.newestInLocked(s, &older)
				older.Series = append(older.Series, s)
			}
			r.affected = append(r.affected, l)
		}
		if r.durable > 0 && len(older.Series) > 0 {
			r.unsettled = append(r.unsettled, older)
		}
	}
	slices.SortFunc(r.affected, func(a, b affectedSeries) int { return cmp.Compare(a.series, b.series) })
}

// newestInLocked returns a series' newest sample in memory among those that a lookup searches for.
func (t *Table) newestInLocked(s catalog.SeriesID, in *Lookup) (best Point, ok bool) {
	own := appendApplying(nil, in.Tombstones, s)
	look := func(g *Generation) {
		c := g.column(s)
		if c == nil || c.oldest > in.To {
			return
		}
		dead := tombstonesFrom(own, g.last)
		for piece := range c.piecesIn(in.From, in.To) {
			for _, p := range piece {
				if p.At <= in.To && p.At >= in.From && (!ok || p.At >= best.At) && !isDeleted(dead, p.At) {
					best, ok = p, true
				}
			}
		}
	}
	for _, g := range t.mu.sealed {
		look(g)
	}
	look(t.mu.active)
	return best, ok
}

// Existed reports whether one of the metrics has a series with samples. Otherwise the removal does nothing.
func (r *Removal) Existed() bool { return len(r.metrics) > 0 }

// Unsettled returns the series that lose their newest sample and may have an older one in the file, by metric. Callers
// must not change them.
func (r *Removal) Unsettled() []Lookup { return r.unsettled }

// Durable returns the last generation to read from the file. Later ones are in memory.
func (r *Removal) Durable() uint64 { return r.durable }

// Observe sets the newest remaining row of one of Unsettled. Of several with one timestamp it must be the last in the
// log.
func (r *Removal) Observe(id catalog.SeriesID, stored Point) {
	i, ok := slices.BinarySearchFunc(r.affected, id, func(l affectedSeries, id catalog.SeriesID) int {
		return cmp.Compare(l.series, id)
	})
	if !ok {
		return
	}
	if l := &r.affected[i]; !l.hasLeft || stored.At > l.left.At {
		l.left, l.hasLeft = stored, true
	}
}

// Remove applies a planned deletion atomically.
func (t *Table) Remove(r *Removal) {
	d := deletion{from: r.from, to: r.to, series: map[catalog.MetricID][]catalog.SeriesID{}}
	for id, m := range r.metrics {
		if r.allSeries || len(m.series) > 0 {
			d.series[id] = m.series
		}
	}
	if len(d.series) == 0 {
		return
	}
	defer t.removeEmptyEnded()
	t.mu.Lock()
	defer t.mu.Unlock()
	c := t.mu.catalog
	d.isOfState = true
	for id, series := range d.series {
		d.isOfState = d.isOfState && c.Series().Name(id).IsClusterState()
		if series == nil {
			c.DeleteEvicted(id, r.from, r.to, r.metrics[id].emptied)
		} else {
			c.DeleteSomeEvicted(id, r.metrics[id].emptied)
		}
	}
	for _, l := range r.affected {
		c.Forget(l.series)
		if l.hasLeft {
			c.Observe(l.series, l.left.At, l.left.Value)
		} else {
			c.CollectTagsNext()
		}
		if c.IsEnded(l.series) {
			c.MarkEnded(l.series, t.mu.active.last)
			t.mu.active.reopened = append(t.mu.active.reopened, l.series)
		}
	}
	t.deleteLocked(d)
}
