package parquet

import (
	"context"
	"fmt"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// selectLabelValues lists the values of the tag $3 on the days $4, in the metrics $2.
const selectLabelValues = "SELECT DISTINCT value" + fromFile +
	" WHERE label = $3 AND days & $4 <> 0 AND classify($2, metric) >= 0"

// addMonthly lists the days of which every sample counts, and returns them.
func (c *lister) addMonthly(ctx context.Context, m monthly) (daySet, error) {
	entries, days, err := c.monthlyMetrics(m)
	if err != nil || len(entries) == 0 {
		return days, err
	}
	var metrics metricSet
	for _, e := range entries {
		metrics = append(metrics, e.Name)
	}
	switch kind := c.listing.Kind(); {
	case kind == metric.ListSeries || !c.listing.Matchers().IsZero():
		files := m.files(metrics, func(p monthPart) object { return p.Series })
		err = c.addItems(ctx, c.selectItems(files, metrics, "days & $7 <> 0", int64(days)))
	case kind == metric.ListTagValues:
		err = c.addItems(ctx, statement{
			text: selectLabelValues, files: m.files(metrics, func(p monthPart) object { return p.Labels }),
			args: []any{metrics, c.listing.Key(), int64(days)},
		})
	case kind == metric.ListMetrics:
		for _, name := range metrics {
			c.add(name)
		}
	default:
		for _, e := range entries {
			for key, present := range e.TagKeys {
				if present&days != 0 {
					c.add(key)
				}
			}
		}
	}
	return days, err
}

// monthlyMetrics returns the days of which every sample counts, and the metrics that may add items on these.
func (c *lister) monthlyMetrics(m monthly) (entries []monthMetric, days daySet, _ error) {
	days = m.covered & m.days.where(c.spansWhole)
	all := m.Metrics
	if name := c.listing.Metric(); !name.IsZero() {
		all = []monthMetric{m.metric(name.String())}
	}
	for _, e := range all {
		if c.listing.Kind() == metric.ListTagValues {
			e.Days = e.TagKeys[c.listing.Key()]
		}
		if e.Days&days == 0 || (c.listing.Kind() == metric.ListMetrics && c.has(e.Name)) {
			continue
		}
		name, err := metric.New(e.Name)
		if err != nil {
			return nil, 0, err
		}
		if c.listing.Covers(name) {
			days &^= e.Days & m.days.where(maskOf(c.view.Hidden, name).touches)
			entries = append(entries, e)
		}
	}
	return slices.DeleteFunc(entries, func(e monthMetric) bool { return e.Days&days == 0 }), days, nil
}

// spansWhole reports whether a day lies within the listing's times.
func (c *lister) spansWhole(day archive.Day) bool {
	return c.recent.Intersect(c.old).Covers(spanOf(day))
}

// addDays lists from the series files of the days in which nothing is hidden. It returns the days that need a walk.
func (c *lister) addDays(ctx context.Context, s *selection) ([]archive.Version, error) {
	all := c.view.Versions
	if len(all) == 0 || (c.listing.Kind() == metric.ListMetrics && s.only() != "") { // A walk ends at the first match.
		return all, nil
	}
	// If there are samples on both sides of the listing's times, those of different days may list a series together.
	twoSided := !c.recent.Covers(spanOf(all[0].Day)) && !c.old.Covers(spanOf(all[len(all)-1].Day))
	return c.eachMonth(&s.within, func(days month) (daySet, error) {
		defer c.narrow(s)
		hiding, err := c.hiding(ctx, s, days)
		if err != nil {
			return 0, err
		}
		// Whole days get a statement of their own, whose result stays valid while the times move.
		settled := days.where(c.spansWhole) &^ hiding
		err = c.addPieces(ctx, s, days.only(settled), metric.AllTime)
		if err == nil && !twoSided {
			err = c.addPieces(ctx, s, days.only(^(settled | hiding)), c.recent.Intersect(c.old))
			settled = ^hiding
		}
		if isOutOfMemory(err) {
			return 0, nil
		}
		return settled, err
	})
}

// hiding returns the days that may have hidden samples of the selected metrics.
func (c *lister) hiding(ctx context.Context, s *selection, days month) (set daySet, _ error) {
	for _, text := range s.metrics {
		name, err := metric.New(text)
		if err != nil {
			return 0, err
		}
		touched := days.only(days.where(maskOf(c.view.Hidden, name).touches) &^ set)
		excerpts, err := concurrently(
			len(touched),
			func(i int) (excerpt, error) { return c.excerpt(ctx, touched[i], text) },
		)
		if err != nil {
			return 0, err
		}
		for i, e := range excerpts {
			if len(e.parts) > 0 {
				set |= 1 << (touched[i].Day - days.first())
			}
		}
	}
	return set, nil
}

// addPieces lists the pieces of some days that neither end before times nor begin after them.
func (c *lister) addPieces(ctx context.Context, s *selection, days month, times metric.Interval) error {
	files, err := c.dayFiles(ctx, days, s, func(p *part) object { return p.Series })
	if err != nil || len(days) == 0 {
		return err
	}
	return c.addItems(ctx, c.selectItems(slices.Concat(files...), s.metrics,
		"epoch_us(last_time) >= $7 AND epoch_us(first_time) <= $8", times.From, times.To))
}

// selectItems returns the statement that lists the rows of series files that meet a condition, whose parameters begin
// with $7.
func (c *lister) selectItems(files []object, metrics metricSet, condition string, more ...any) statement {
	args := append(selecting(metrics, &grouper{matchers: c.listing.Matchers()}, metrics), more...)
	var item string
	switch c.listing.Kind() {
	case metric.ListSeries:
		item = "key" // DISTINCT would hold them all.
	case metric.ListMetrics:
		item = "DISTINCT metric"
	case metric.ListTagKeys:
		item = "DISTINCT unnest(json_keys(tags))"
	default:
		args = append(args, tagPointer(c.listing.Key()))
		item = fmt.Sprintf("DISTINCT coalesce(json_extract_string(tags, $%d::VARCHAR), '')", len(args)+1)
	}
	text := "SELECT " + item + fromSelected("classify($6, metric) >= 0 AND "+condition)
	return statement{text: text, files: files, args: args}
}

// addItems adds the result of a statement.
func (c *lister) addItems(ctx context.Context, st statement) error {
	key := st.key()
	key.rows.to = int64(c.itemsMax)
	items, err := remember(c.memo, key, func() (items []string, bytes int, _ error) {
		found, err := reduce(ctx, c.reader, st, newItemSet(c.listing), itemSet.addColumn)
		if err != nil {
			return nil, 0, err
		}
		items = slices.Clone(found.sorted())
		for _, item := range items {
			bytes += stringBytes + len(item)
		}
		return items, bytes, nil
	})
	for _, item := range items {
		c.add(item)
	}
	return err
}
