package memtable

import (
	"sync/atomic"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// epochs counts the epochs of all tables in the process.
var epochs atomic.Uint32

// Epoch returns the epoch of the series' numbers, unique in this process, for outbound.ShardWriter.
func (t *Table) Epoch() uint32 { return t.epoch.Load() }

// Number sets numbers[i] to one more than the number of the active series with keys[i], or to 0 if there is none. It
// returns the epoch in which they are valid.
func (t *Table) Number(keys []string, numbers []uint32) (epoch uint32) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	t.mu.catalog.Number(keys, numbers)
	return t.epoch.Load()
}

// RemoveEmpty removes all series without samples, and returns their number. In later epochs, only the IDs of the
// remaining series are valid.
func (t *Table) RemoveEmpty() int {
	removal := t.mu.catalog.WithoutEmpty() // Without the lock, as in Append.
	if removal == nil {
		return 0
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.replaceCatalogLocked(removal)
	t.epoch.Store(epochs.Add(1))
	t.mu.changed = true
	return removal.Removed()
}

// replaceCatalogLocked removes series from the catalog.
func (t *Table) replaceCatalogLocked(removal *catalog.Removal) {
	t.mu.catalog.Replace(removal)
	t.relaidLocked()
}

// relaidLocked records that series have left the catalog or come back to it.
func (t *Table) relaidLocked() {
	t.mu.layout++
	t.catalogBytes.Store(t.mu.catalog.Bytes())
	t.tagged.Lock()
	defer t.tagged.Unlock()
	t.tagged.index = nil
}

// CountSeries returns the number of series, for outbound.ShardWriter.
func (t *Table) CountSeries() outbound.SeriesCount {
	t.mu.RLock()
	defer t.mu.RUnlock()
	c := t.mu.catalog
	return outbound.SeriesCount{Stored: c.Active(), Empty: c.Stored() - c.LiveSeries(), Ended: c.CountEnded()}
}

// LargestMetric implements outbound.ShardWriter for one shard.
func (t *Table) LargestMetric() (name metric.Metric, series int) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.mu.catalog.LargestMetric()
}

// MetricsAfter implements outbound.ShardWriter for one shard.
func (t *Table) MetricsAfter(at metric.Timestamp) []metric.Metric {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.mu.catalog.MetricsAfter(int64(at))
}
