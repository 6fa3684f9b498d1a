package memtable

import (
	"cmp"
	"context"
	"math"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// Tombstone hides samples of a metric: those from From to To, both included, in generations up to Generation.
type Tombstone struct {
	Metric     catalog.MetricID
	From, To   int64
	Generation uint64
}

// deletion ends a generation. It is either a Tombstone or a record that cut-offs were lowered. In the latter case,
// existing samples before the old cut-offs stay hidden, while later writes with such timestamps count.
type deletion struct {
	Tombstone
	before []int64 // for lowered cut-offs: the old ones by metric, else TimestampMin; only Generation is also set
}

// of returns the tombstone of a metric, if the deletion affects it.
func (d *deletion) of(id catalog.MetricID) (Tombstone, bool) {
	if d.before == nil {
		return d.Tombstone, d.Metric == id
	}
	if int(id) >= len(d.before) || d.before[id] == int64(metric.TimestampMin) {
		return Tombstone{}, false
	}
	return Tombstone{Metric: id, From: int64(metric.TimestampMin), To: d.before[id] - 1, Generation: d.Generation}, true
}

// tombstoneBytes is the size of a deletion in Usage.Active. It reflects the cost for flushes and queries, not memory,
// so that a shard with very many deletions wants a cut.
const tombstoneBytes = 256 << 10

// isDeleted reports whether any of dead covers at. The caller has selected them by metric and generation.
func isDeleted(dead []Tombstone, at int64) bool {
	for i := range dead {
		if at >= dead[i].From && at <= dead[i].To {
			return true
		}
	}
	return false
}

// tombstonesFrom returns the tombstones that apply to generation last. They must be sorted by generation.
func tombstonesFrom(tombstones []Tombstone, last uint64) []Tombstone {
	for len(tombstones) > 0 && tombstones[0].Generation < last {
		tombstones = tombstones[1:]
	}
	return tombstones
}

// tombstonesOf returns the tombstones of one metric.
func tombstonesOf(deletions []deletion, id catalog.MetricID) (own []Tombstone) {
	for i := range deletions {
		if d, ok := deletions[i].of(id); ok {
			own = append(own, d)
		}
	}
	return own
}

// Removal is a planned deletion. Series that lose their newest sample need the next older one. PlanRemoval finds those
// in memory. For the Unsettled series the adapter reads its file and calls Observe. Table.Remove then applies
// everything at once. Between PlanRemoval and Remove the log must not change the table otherwise; flushes may continue.
type Removal struct {
	name       metric.Metric
	metric     catalog.MetricID
	existed    bool
	from, to   int64
	since      int64 // the metric's cut-off
	durable    uint64
	tombstones []Tombstone
	affected   []affectedSeries // ascending by series
	emptied    int              // evicted series that lose all samples
}

// affectedSeries is a series that loses its newest sample.
type affectedSeries struct {
	series  catalog.SeriesID
	left    Point // the newest remaining sample
	hasLeft bool  // a sample remains
}

// PlanRemoval prepares d without changing what the table holds. Only an EndedIndex can fail.
func (t *Table) PlanRemoval(ctx context.Context, d outbound.Deletion) (*Removal, error) {
	emptied, err := t.loadDeleted(ctx, d)
	if err != nil {
		return nil, err
	}
	r := t.planRemoval(d)
	r.emptied = emptied
	return r, nil
}

// planRemoval plans d for the series of the catalog.
func (t *Table) planRemoval(d outbound.Deletion) *Removal {
	t.mu.RLock()
	defer t.mu.RUnlock()
	id, series, known := t.mu.catalog.Metric(d.Metric)
	r := &Removal{name: d.Metric, metric: id, from: int64(d.Range.From()), to: int64(d.Range.To())}
	if !known || t.mu.catalog.Live(id) == 0 {
		return r
	}
	r.existed, r.durable, r.since = true, t.mu.durable, t.mu.catalog.Cutoff(id)
	r.tombstones = tombstonesOf(t.mu.deletions, id)
	for _, s := range series {
		at, _, ok := t.mu.catalog.Newest(s)
		if !ok || at < r.from || at > r.to {
			continue
		}
		l := affectedSeries{series: s}
		if r.from > r.since {
			l.left, l.hasLeft = t.newestBeforeLocked(s, r)
		}
		r.affected = append(r.affected, l)
	}
	return r
}

// newestBeforeLocked returns a series' newest sample in memory before the range of a removal.
func (t *Table) newestBeforeLocked(s catalog.SeriesID, r *Removal) (best Point, ok bool) {
	look := func(g *Generation) {
		c := g.column(s)
		if c == nil || c.oldest >= r.from {
			return
		}
		dead := tombstonesFrom(r.tombstones, g.last)
		for piece := range c.pieces() {
			for _, p := range piece {
				if p.At < r.from && p.At >= r.since && (!ok || p.At >= best.At) && !isDeleted(dead, p.At) {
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

// Existed reports whether the metric has a series with samples. Otherwise the removal does nothing.
func (r *Removal) Existed() bool { return r.existed }

// Metric returns the metric's number, if Existed.
func (r *Removal) Metric() catalog.MetricID { return r.metric }

// Unsettled returns the series, ascending, that lose their newest sample and may have an older one in the file.
func (r *Removal) Unsettled() []catalog.SeriesID {
	if r.durable == 0 || r.from <= r.since {
		return nil
	}
	ids := make([]catalog.SeriesID, len(r.affected))
	for i, l := range r.affected {
		ids[i] = l.series
	}
	return ids
}

// Span returns the range of times, both included, to search in the file.
func (r *Removal) Span() (from, to int64) { return r.since, r.from - 1 }

// Durable returns the last generation to read from the file. Later ones are in memory.
func (r *Removal) Durable() uint64 { return r.durable }

// Tombstones returns earlier deletions of the metric that are not yet applied to the file: ignore rows in their ranges.
// Callers must not change them.
func (r *Removal) Tombstones() []Tombstone { return r.tombstones }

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
	if !r.existed {
		return
	}
	defer t.removeEmptyEnded()
	t.mu.Lock()
	defer t.mu.Unlock()
	t.mu.catalog.DeleteEvicted(r.metric, r.from, r.to, r.emptied)
	for _, l := range r.affected {
		t.mu.catalog.Forget(l.series)
		if l.hasLeft {
			t.mu.catalog.Observe(l.series, l.left.At, l.left.Value)
		}
		if t.mu.catalog.IsEnded(l.series) {
			t.mu.catalog.MarkEnded(l.series, t.mu.active.last)
			t.mu.active.reopened = append(t.mu.active.reopened, l.series)
		}
	}
	t.deleteLocked(deletion{Tombstone: Tombstone{Metric: r.metric, From: r.from, To: r.to}})
}

// deleteLocked ends the active generation with d.
func (t *Table) deleteLocked(d deletion) {
	d.Generation = t.mu.active.last
	t.mu.active.deleted = &d
	t.sealLocked()
	t.pending.deletions++
	t.mu.deletions = append(slices.Clip(t.mu.deletions), d)
	t.storeActiveBytesLocked()
}

// deletionsOf returns the deletions in generations, in their order.
func deletionsOf(generations []*Generation) (all []deletion) {
	for _, g := range generations {
		if g.deleted != nil {
			all = append(all, *g.deleted)
		}
	}
	return all
}

// CutoffsLowered reports whether the cut-off of any metric was lowered during generations.
func CutoffsLowered(generations []*Generation) bool {
	return slices.ContainsFunc(deletionsOf(generations), func(d deletion) bool { return d.before != nil })
}

// Erasure says which samples a flush deletes from a file: those of Metrics from From to To, both included.
type Erasure struct {
	Metrics  []catalog.MetricID // at least one
	From, To int64
}

// Erasures returns the samples that a flush of generations must delete from the file. EachSeries and EachResolved apply
// the same deletions to the generations themselves.
func Erasures(generations []*Generation) (all []Erasure) {
	for _, d := range deletionsOf(generations) {
		if d.before == nil {
			all = append(all, Erasure{Metrics: []catalog.MetricID{d.Metric}, From: d.From, To: d.To})
			continue
		}
		by := map[int64]int{} // there are few different cut-offs, one per rule
		for id := range d.before {
			one, ok := d.of(catalog.MetricID(id))
			if !ok {
				continue
			}
			at, known := by[one.To]
			if !known {
				at = len(all)
				by[one.To] = at
				all = append(all, Erasure{From: one.From, To: one.To})
			}
			all[at].Metrics = append(all[at].Metrics, one.Metric)
		}
	}
	return all
}

// Retain sets cut-offs as outbound.ShardWriter describes. Samples before them are no longer read. If a cut-off is
// lowered, a deletion keeps the samples before the old one hidden. Only an EndedIndex can fail; then nothing has
// changed.
func (t *Table) Retain(ctx context.Context, cutoffs metric.Cutoffs) error {
	return t.retain(ctx, t.mu.retention.With(cutoffs)) // without the lock, as in Append
}

// Bound raises the boundary of the archive as outbound.ShardWriter describes. It fails like Retain.
func (t *Table) Bound(ctx context.Context, b archive.Boundary) error {
	return t.retain(ctx, t.mu.retention.withBoundary(b))
}

func (t *Table) retain(ctx context.Context, next Retention) error {
	if next.Equal(t.mu.retention) {
		return nil
	}
	expired, err := t.countExpired(ctx, next)
	if err != nil {
		return err
	}
	defer t.removeEmptyEnded()
	t.mu.Lock()
	defer t.mu.Unlock()
	for id, x := range expired {
		t.mu.catalog.DeleteEvicted(id, math.MinInt64+1, x.cutoff-1, x.series)
	}
	lowered := t.setRetentionLocked(next)
	if lowered != nil {
		t.deleteLocked(deletion{before: lowered})
	}
	t.mu.changed = true
	return nil
}

// RestoreRetention sets the stored cut-offs when a shard is opened, in addition to Define and Observe.
func (t *Table) RestoreRetention(r Retention) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.setRetentionLocked(r)
}

// setRetentionLocked returns the result of catalog.SetCutoffs.
func (t *Table) setRetentionLocked(r Retention) (lowered []int64) {
	t.mu.retention, t.cutoffNewest = r, int64(max(r.Newest(), r.Boundary().Closed))
	return t.mu.catalog.SetCutoffs(func(name metric.Metric) int64 { return int64(r.Of(name)) })
}

// Retention returns the cut-offs as of now.
func (t *Table) Retention() Retention {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.mu.retention
}

// allTime returns the range of all timestamps.
func allTime() (from, to int64) { return markAt + 1, math.MaxInt64 }
