package catalog

import (
	"fmt"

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
	series, err := metric.ParseSeriesKey(key)
	if err != nil {
		return fmt.Errorf("series %d: %w", id, err)
	}
	if _, known := c.find(key); known || int64(id) < int64(c.Len()) {
		return fmt.Errorf("series %d is defined twice", id)
	}
	c.skipSeries(id)
	c.add(series)
	return nil
}

// Restored completes the restore. New series and metrics are numbered from the given IDs.
func (c *Catalog) Restored(series SeriesID, metrics MetricID) {
	c.skipSeries(series)
	c.skipMetrics(metrics)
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
