package memtable

import (
	"context"
	"math"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// Tombstone hides samples of a metric: those from From to To, both included, in generations up to Generation.
type Tombstone struct {
	Series     []catalog.SeriesID // ascending; nil: all series of the metric
	From, To   int64
	Generation uint64
}

// appliesTo reports whether the tombstone hides samples of a series of its metric.
func (t *Tombstone) appliesTo(id catalog.SeriesID) bool {
	_, listed := slices.BinarySearch(t.Series, id)
	return listed || t.Series == nil
}

// deletion ends a generation. It either has the Tombstone of each of some metrics, or records that cut-offs were
// lowered. In the latter case, existing samples before the old cut-offs stay hidden, while later writes with such
// timestamps count.
type deletion struct {
	generation uint64
	from, to   int64
	// series has Tombstone.Series by metric. They are nil for every metric or for none.
	series map[catalog.MetricID][]catalog.SeriesID
	before []int64 // for lowered cut-offs: the old ones by metric, else TimestampMin
	// isOfState is set if all its metrics hold the cluster's own state. They may be removed before the flush.
	isOfState bool
}

// of returns the tombstone of a metric, if the deletion affects it.
func (d *deletion) of(id catalog.MetricID) (Tombstone, bool) {
	if d.before == nil {
		series, affected := d.series[id]
		return Tombstone{Series: series, From: d.from, To: d.to, Generation: d.generation}, affected
	}
	if int(id) >= len(d.before) || d.before[id] == int64(metric.TimestampMin) {
		return Tombstone{}, false
	}
	return Tombstone{From: int64(metric.TimestampMin), To: d.before[id] - 1, Generation: d.generation}, true
}

// tombstoneBytes is the size of a deletion in Usage.Active. It reflects the cost for flushes and queries, not memory,
// so that a shard with very many deletions wants a cut.
const tombstoneBytes = 256 << 10

// isDeleted reports whether any of dead covers at. The caller has selected them by series and generation.
func isDeleted(dead []Tombstone, at int64) bool {
	for i := range dead {
		if at >= dead[i].From && at <= dead[i].To {
			return true
		}
	}
	return false
}

// appendApplying appends to own those of a metric's tombstones that apply to one of its series.
func appendApplying(own, tombstones []Tombstone, id catalog.SeriesID) []Tombstone {
	for i := range tombstones {
		if tombstones[i].appliesTo(id) {
			own = append(own, tombstones[i])
		}
	}
	return own
}

// hides reports whether any of a metric's tombstones covers a time of one of its series.
func hides(tombstones []Tombstone, id catalog.SeriesID, at int64) bool {
	return slices.ContainsFunc(tombstones, func(t Tombstone) bool {
		return at >= t.From && at <= t.To && t.appliesTo(id)
	})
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

// deleteLocked ends the active generation with d.
func (t *Table) deleteLocked(d deletion) {
	d.generation = t.mu.active.last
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

// HaveUsersDeletion reports whether a user has deleted samples during generations.
func HaveUsersDeletion(generations []*Generation) bool {
	return slices.ContainsFunc(
		deletionsOf(generations),
		func(d deletion) bool { return d.before == nil && !d.isOfState },
	)
}

// Erasure says which samples a flush deletes from a file: those of Metrics from From to To, both included.
type Erasure struct {
	Metrics  []catalog.MetricID // ascending; at least one
	Series   []catalog.SeriesID // ascending; nil: all series of Metrics
	From, To int64
	// IsOfState is set if the cluster has deleted its own state. Such samples need not leave the disk.
	IsOfState bool
}

// Erasures returns the samples that a flush of generations must delete from the file, in no particular order.
// EachSeries and EachResolved apply the same deletions to the generations themselves.
func Erasures(generations []*Generation) (all []Erasure) {
	for _, d := range deletionsOf(generations) {
		if d.before == nil {
			all = d.addTo(all)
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
			all[at].Metrics = append(all[at].Metrics, catalog.MetricID(id))
		}
	}
	for i := range all {
		x := &all[i]
		slices.Sort(x.Metrics)
		slices.Sort(x.Series)
		x.Metrics, x.Series = slices.Compact(x.Metrics), slices.Compact(x.Series)
	}
	return all
}

// addTo adds the deletion, unsorted, to erasures. Deletions of listed series share an erasure if their times are equal,
// since each erasure scans the rows of its metrics.
func (d *deletion) addTo(all []Erasure) []Erasure {
	x := Erasure{From: d.from, To: d.to, IsOfState: d.isOfState}
	for id, series := range d.series {
		x.Metrics, x.Series = append(x.Metrics, id), append(x.Series, series...)
	}
	at := slices.IndexFunc(all, func(o Erasure) bool {
		return o.Series != nil && o.From == x.From && o.To == x.To && o.IsOfState == x.IsOfState
	})
	if x.Series == nil || at < 0 {
		return append(all, x)
	}
	all[at].Metrics, all[at].Series = append(all[at].Metrics, x.Metrics...), append(all[at].Series, x.Series...)
	return all
}

// Retain sets cut-offs as outbound.ShardWriter describes. Samples before them are no longer read. If a cut-off is
// lowered, a deletion keeps the samples before the old one hidden. Only an EndedIndex can fail; then nothing has
// changed.
func (t *Table) Retain(ctx context.Context, cutoffs metric.Cutoffs) error {
	return t.retain(ctx, t.mu.retention.With(cutoffs)) // without the lock, as in Append
}

// Bound moves the boundary of the archive as outbound.ShardWriter describes. It fails like Retain.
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
