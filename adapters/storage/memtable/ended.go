package memtable

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// Whether a series has ended depends only on the log. Whether it is evicted depends on this replica's flushes, and must
// never decide anything: every write first loads the evicted series that it concerns, or counts them.

// End implements outbound.ShardWriter.EndSeries for one shard.
func (t *Table) End(e outbound.Ending) int {
	t.evict()
	c := t.mu.catalog // without the lock, as in Append
	ending := c.PlanEnding(int64(e.Before), e.Limit-c.CountEnded())
	t.mu.Lock()
	defer t.mu.Unlock()
	c.End(ending, t.mu.active.last)
	if len(ending.IDs) > 0 {
		t.epoch.Store(epochs.Add(1))
		t.mu.changed = true
	}
	return len(ending.IDs)
}

// CountIdle implements outbound.ShardWriter for one shard.
func (t *Table) CountIdle(before metric.Timestamp) int {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return len(t.mu.catalog.PlanEnding(int64(before), math.MaxInt).IDs)
}

// NewestEvicted returns a time after which no evicted series has a sample.
func (t *Table) NewestEvicted() int64 {
	t.mu.RLock()
	defer t.mu.RUnlock()
	newest := int64(math.MinInt64)
	t.mu.catalog.EachEvicted(func(_ catalog.MetricID, e catalog.Evicted) { newest = max(newest, e.Newest) })
	return newest
}

// loadedMax bounds the series that rejected writes load before they are evicted again.
const loadedMax = 1 << 16

// evict drops the ended series that the index has as they are. Only the appending goroutine may change the catalog, so
// a flush leaves that to the next write.
func (t *Table) evict() {
	if t.ended == nil || !t.evictionDue.Load() && t.loaded < loadedMax {
		return
	}
	t.evictionDue.Store(false)
	t.loaded = 0
	removal := t.mu.catalog.WithoutDurable(t.Durable())
	if removal == nil {
		return
	}
	t.withTagKeys(func() { t.addTagKeys(removal) })
	var key []byte
	list := t.mu.catalog.Series()
	t.demands.keepOnly(list)
	removal.Evicted(func(id catalog.SeriesID) {
		key = list.AppendKey(key[:0], id)
		t.keys.addKey(string(key))
	})
	t.mu.Lock()
	defer t.mu.Unlock()
	t.replaceCatalogLocked(removal)
	t.mu.evictions++
}

// removeEmptyEnded removes the ended series that have just lost all samples, as if they had been evicted.
func (t *Table) removeEmptyEnded() {
	removal := t.mu.catalog.WithoutEmptyEnded()
	if removal == nil {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.replaceCatalogLocked(removal)
}

// Load brings the evicted series that columns name by their keys back into the catalog, for Append. They stay ended.
func (t *Table) Load(ctx context.Context, columns outbound.Columns) error {
	t.evict()
	return t.loadSince(ctx, columns, math.MinInt64)
}

// loadSince is Load, but may omit series whose newest sample is before a time.
func (t *Table) loadSince(ctx context.Context, columns outbound.Columns, from int64) error {
	c := t.mu.catalog // without the lock, as in Append
	if c.CountEvicted() == 0 {
		return nil
	}
	var keys []string
	for i, key := range columns.Keys {
		if columns.Numbers != nil && columns.Numbers[i] > 0 {
			continue
		}
		if _, known := c.Find(key); !known && c.MayHaveEvicted(key, from) {
			keys = append(keys, key)
		}
	}
	keys = t.filterKeys(keys)
	if len(keys) == 0 {
		return nil
	}
	filter := allEnded()
	filter.Keys = keys
	if err := t.load(ctx, filter, func(catalog.SeriesID) bool { return true }); err != nil {
		return err
	}
	for _, key := range keys {
		if _, loaded := c.Find(key); !loaded {
			t.keys.addMiss(key)
		}
	}
	return nil
}

// load loads the evicted series that filter selects and that are wanted.
func (t *Table) load(ctx context.Context, filter EndedFilter, wanted func(catalog.SeriesID) bool) error {
	var rows []catalog.Row
	filter.ForWrite, filter.WithKeys = true, true
	err := t.scan(ctx, t.evictedState(), filter, func(row catalog.Row) error {
		if wanted(row.ID) {
			rows = append(rows, row)
		}
		return nil
	})
	if err != nil || len(rows) == 0 {
		return err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if err := t.mu.catalog.Load(rows); err != nil {
		return errIndex(err)
	}
	t.loaded += len(rows)
	t.relaidLocked()
	return nil
}

// errIndex is the error for rows of the EndedIndex that cannot be right.
func errIndex(cause error) error {
	return fault.Wrap(cause, fault.Corrupt, "shard_corrupt", "the shard's index of ended series is corrupt")
}

// planEvicted loads the evicted series that lose their newest sample by r and may keep an older one. It adds the other
// selected ones to r.
func (t *Table) planEvicted(ctx context.Context, r *Removal) error {
	c := t.mu.catalog // without the lock, as in Append
	filter, mayKeep := allEnded(), false
	filter.LastFrom, filter.LastTo, filter.ForWrite = r.from, r.to, true
	for id := range r.metrics {
		// A tombstone for a whole metric needs no list of series, and so none of those that keep their newest sample.
		if e := c.Evicted(id); e.Reaches(r.from) && (e.Oldest <= r.to || !r.matchers.IsZero()) {
			filter.Metrics, mayKeep = append(filter.Metrics, id), mayKeep || r.from > c.Cutoff(id)
		}
	}
	if len(filter.Metrics) == 0 {
		return nil
	}
	if mayKeep {
		if err := t.loadBegun(ctx, filter, r.matchers, r.from); err != nil {
			return fmt.Errorf("load ended series: %w", err)
		}
	}
	if !r.matchers.IsZero() {
		filter.LastTo = math.MaxInt64
	}
	return t.scanSelected(ctx, filter, r.matchers, func(row catalog.Row) {
		m := r.metrics[row.Metric]
		if row.Last <= r.to {
			m.emptied++
		}
		if !r.matchers.IsZero() {
			m.series = append(m.series, row.ID)
		}
	})
}

// scanSelected calls use for the evicted series that filter and matchers select. Without matchers it reads no keys.
func (t *Table) scanSelected(
	ctx context.Context, filter EndedFilter, matchers metric.Matchers, use func(catalog.Row),
) error {
	if matchers.IsZero() {
		return t.scan(ctx, t.evictedState(), filter, func(row catalog.Row) error {
			use(row)
			return nil
		})
	}
	return t.scanMatching(ctx, t.evictedState(), filter, matchers, func(row catalog.Row, _ []metric.Tag) error {
		use(row)
		return nil
	})
}

// loadBegun loads the evicted series that filter and matchers select and that have a stored sample before a time.
// Row.First is only a bound, so the samples decide.
func (t *Table) loadBegun(ctx context.Context, filter EndedFilter, matchers metric.Matchers, before int64) error {
	filter.FirstTo = before - 1
	var candidates []SeriesRef
	err := t.scanSelected(ctx, filter, matchers, func(row catalog.Row) {
		candidates = append(candidates, SeriesRef{Metric: row.Metric, Series: row.ID})
	})
	if err != nil {
		return err
	}
	var begun []catalog.SeriesID
	for batch := range slices.Chunk(candidates, undecidedMax) {
		some, err := t.ended.BegunBefore(ctx, batch, before)
		if err != nil {
			return err
		}
		begun = slices.AppendSeq(begun, maps.Keys(some))
	}
	if len(begun) == 0 {
		return nil
	}
	slices.Sort(begun)
	filter.IDFrom, filter.IDTo = begun[0], begun[len(begun)-1]
	return t.load(ctx, filter, func(id catalog.SeriesID) bool {
		_, found := slices.BinarySearch(begun, id)
		return found
	})
}

// expiry is the new cut-off of a metric, and the number of evicted series that it empties.
type expiry struct {
	cutoff int64
	series int
}

// countExpired returns the effect of new cut-offs on the metrics that may lose evicted series.
func (t *Table) countExpired(ctx context.Context, next Retention) (map[catalog.MetricID]*expiry, error) {
	expired, state := map[catalog.MetricID]*expiry{}, t.evictedState()
	byCutoff := map[int64][]catalog.MetricID{} // there are few different cut-offs, one per rule
	t.mu.catalog.EachEvicted(func(id catalog.MetricID, e catalog.Evicted) {
		if cutoff := int64(next.Of(state.list.Name(id))); cutoff > e.Oldest {
			expired[id], byCutoff[cutoff] = &expiry{cutoff: cutoff}, append(byCutoff[cutoff], id)
		}
	})
	for cutoff, metrics := range byCutoff {
		filter := allEnded()
		filter.Metrics, filter.LastTo, filter.ForWrite = metrics, cutoff-1, true
		err := t.scan(ctx, state, filter, func(row catalog.Row) error {
			expired[row.Metric].series++
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	return expired, nil
}
