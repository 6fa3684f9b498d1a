package memtable

import (
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// PreviewRemoval returns lookups that include those of PlanRemoval for d, and reads the same ended series. Unlike
// PlanRemoval, it may run concurrently with writes. It covers the whole last millisecond, as a record may.
func (t *Table) PreviewRemoval(ctx context.Context, d outbound.Deletion) (lookups []Lookup, err error) {
	byMetric, evicted, list := t.previewCatalog(d)
	matching := catalog.NewMatchingTags(d.Matchers)
	for _, l := range byMetric {
		if l.Series, err = matching.Append(ctx, nil, list, l.Series); err != nil {
			return nil, fmt.Errorf("select series: %w", err)
		}
	}
	if len(evicted) > 0 {
		err = t.previewEvicted(ctx, d, evicted, byMetric)
	}
	for _, l := range byMetric {
		if l.From <= l.To && len(l.Series) > 0 {
			slices.Sort(l.Series)
			l.Series = slices.Compact(l.Series)
			lookups = append(lookups, *l)
		}
	}
	return lookups, err
}

// previewCatalog returns a lookup for each metric of d, with the series of the catalog whose newest sample is in its
// range, and the metrics whose evicted series reach that range.
func (t *Table) previewCatalog(
	d outbound.Deletion,
) (byMetric map[catalog.MetricID]*Lookup, evicted []catalog.MetricID, list catalog.List) {
	from, to := int64(d.Range.From()), int64(d.Range.To().MillisecondEnd())
	byMetric = map[catalog.MetricID]*Lookup{}
	t.mu.RLock()
	defer t.mu.RUnlock()
	c := t.mu.catalog
	for _, name := range d.Metrics() {
		id, series, known := c.Metric(name)
		if !known {
			continue
		}
		l := &Lookup{Metric: id, From: c.Cutoff(id), To: from - 1, Tombstones: tombstonesOf(t.mu.deletions, id)}
		for _, s := range series {
			if at, _, ok := c.Newest(s); ok && at >= from && at <= to {
				l.Series = append(l.Series, s)
			}
		}
		byMetric[id] = l
		if e := c.Evicted(id); e.Reaches(from) {
			evicted = append(evicted, id)
		}
	}
	return byMetric, evicted, c.Series()
}

// previewEvicted adds the evicted series of metrics that planEvicted would load to their lookups.
func (t *Table) previewEvicted(
	ctx context.Context, d outbound.Deletion, metrics []catalog.MetricID, byMetric map[catalog.MetricID]*Lookup,
) error {
	from, to := int64(d.Range.From()), int64(d.Range.To().MillisecondEnd())
	filter := allEnded()
	filter.Metrics, filter.LastFrom, filter.LastTo = metrics, from, to
	if !d.Matchers.IsZero() {
		filter.LastTo = math.MaxInt64
	}
	var candidates []SeriesRef
	err := t.scanSelected(ctx, filter, d.Matchers, func(row catalog.Row) {
		if l := byMetric[row.Metric]; l.From <= l.To && row.First < from && row.Last <= to {
			candidates = append(candidates, SeriesRef{Metric: row.Metric, Series: row.ID})
		}
	})
	if err != nil {
		return err
	}
	for batch := range slices.Chunk(candidates, undecidedMax) {
		begun, err := t.ended.BegunBefore(ctx, batch, from)
		if err != nil {
			return err
		}
		for _, s := range batch {
			if _, found := begun[s.Series]; found {
				byMetric[s.Metric].Series = append(byMetric[s.Metric].Series, s.Series)
			}
		}
	}
	return nil
}

// MayReplace returns the metric of a sample of columns, if its series may have a sample at that time or later. It may
// run concurrently with writes.
func (t *Table) MayReplace(columns outbound.Columns, sample int) (catalog.MetricID, bool) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	c, key, at := t.mu.catalog, columns.Series[sample], columns.Timestamps[sample]
	id, known := c.Find(columns.Keys[key])
	if columns.Numbers != nil && columns.Numbers[key] > 0 {
		id = catalog.SeriesID(columns.Numbers[key] - 1)
		known = c.Series().Has(id)
	}
	if known {
		newest, _, ok := c.Newest(id)
		return c.Series().MetricOf(id), ok && at <= newest
	}
	series, err := metric.ParseSeriesKey(columns.Keys[key])
	if err != nil {
		return 0, false
	}
	of, _, known := c.Metric(series.Name())
	if !known {
		return 0, false
	}
	evicted := c.Evicted(of)
	return of, evicted.Reaches(at)
}
