package catalog

import (
	"fmt"
	"hash/maphash"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// RestoreMetric defines a stored metric under its number, which must be greater than all before. Series may follow.
func (c *Catalog) RestoreMetric(id MetricID, name metric.Metric) error {
	if _, _, known := c.Metric(name); known || int(id) < c.byMetric.Len() {
		return fmt.Errorf("metric %d is defined twice", id)
	}
	c.skipMetrics(id)
	c.internMetric(name)
	return nil
}

// RestoreSeries defines a stored series under its number, which must be greater than all before. Limits do not apply.
// Call Restored after the last one.
func (c *Catalog) RestoreSeries(id SeriesID, key string) error {
	hash := maphash.String(c.seed, key)
	_, known := c.ids.find(hash, func(n uint32) bool { return c.content.hasKey(SeriesID(n), key) })
	if known || int64(id) < int64(c.Len()) {
		return fmt.Errorf("series %d is defined twice", id)
	}
	e, err := c.internKey(key)
	if err != nil {
		return fmt.Errorf("series %d: %w", id, err)
	}
	c.skipSeries(id)
	c.addEntry(e, hash)
	return nil
}

// RestoreRows is RestoreSeries for the rows of a file, of restored metrics. It returns those with a number below that
// of an earlier one, appended to late: pass them to Insert at the end.
func (c *Catalog) RestoreRows(rows, late []Row) ([]Row, error) {
	for _, row := range rows {
		if int64(row.ID) < int64(c.Len()) {
			row.Key = strings.Clone(row.Key)
			late = append(late, row)
			continue
		}
		if err := c.RestoreSeries(row.ID, row.Key); err != nil {
			return nil, err
		}
		if c.metricOf(row.ID) != row.Metric {
			return nil, fmt.Errorf("series %d has metric %d", row.ID, row.Metric)
		}
	}
	return late, nil
}

// RestoreEvicted sets the summary of a restored metric's evicted series.
func (c *Catalog) RestoreEvicted(id MetricID, e Evicted) error {
	if !c.byMetric.Has(uint32(id)) || c.metric(id).evicted.Count > 0 {
		return fmt.Errorf("metric %d of ended series is unknown or listed twice", id)
	}
	c.metric(id).evicted = e
	c.ended.evicted += e.Count
	return nil
}

// Restored completes the restore. New series and metrics are numbered from the given IDs.
func (c *Catalog) Restored(series SeriesID, metrics MetricID) {
	c.skipSeries(series)
	c.skipMetrics(metrics)
	c.findLargest()
	c.refreshList()
}

func (c *Catalog) skipSeries(next SeriesID) {
	c.content.series.skip(int(next))
	c.newest.skip(int(next))
}

func (c *Catalog) skipMetrics(next MetricID) {
	c.content.names.skip(int(next))
	c.byMetric.skip(int(next))
}
