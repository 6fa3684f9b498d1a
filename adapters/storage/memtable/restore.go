package memtable

import (
	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// RestoreMetrics adds stored metrics when a shard is opened, before their series. Numbers must ascend, also over
// several calls.
func (t *Table) RestoreMetrics(ids []catalog.MetricID, names []metric.Metric) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	for i, id := range ids {
		if err := t.mu.catalog.RestoreMetric(id, names[i]); err != nil {
			return err
		}
	}
	return nil
}

// RestoreSeries adds stored series. Numbers must ascend, also over several calls. The table does not keep keys.
func (t *Table) RestoreSeries(ids []catalog.SeriesID, keys []string) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	for i, id := range ids {
		if err := t.mu.catalog.RestoreSeries(id, keys[i]); err != nil {
			return err
		}
	}
	return nil
}

// RestoreRows is catalog.Catalog.RestoreRows.
func (t *Table) RestoreRows(rows, late []catalog.Row) ([]catalog.Row, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.mu.catalog.RestoreRows(rows, late)
}

// RestoreLate adds the series that RestoreRows has returned.
func (t *Table) RestoreLate(late []catalog.Row) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.mu.catalog.Insert(late)
}

// RestoreEvicted is catalog.Catalog.RestoreEvicted.
func (t *Table) RestoreEvicted(id catalog.MetricID, e catalog.Evicted) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.indexWanted.Store(true) // for the filter of their keys
	return t.mu.catalog.RestoreEvicted(id, e)
}

// RestoreEnded marks restored series as ended, after Observe. It reports whether all of them have a sample.
func (t *Table) RestoreEnded(ids []catalog.SeriesID) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, id := range ids {
		if _, _, ok := t.mu.catalog.Newest(id); !ok {
			return false
		}
	}
	t.mu.catalog.End(catalog.Ending{IDs: ids}, 0)
	return true
}

// Restored returns what was restored, and makes it visible. New series and metrics get numbers from the given ones on.
// It must be called before the first Append.
func (t *Table) Restored(series catalog.SeriesID, metrics catalog.MetricID) catalog.List {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.mu.catalog.Restored(series, metrics)
	t.catalogBytes.Store(t.mu.catalog.Bytes())
	t.mu.seriesFrozen = t.mu.catalog.Len()
	return t.mu.catalog.Series()
}
