package parquet

import (
	"context"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// OutsideSeriesMax bounds the series that a listing keeps track of because they have samples only before or only after
// its range.
const OutsideSeriesMax = 4_000_000

// ErrTooManyOutside is returned for a listing that exceeds OutsideSeriesMax.
var ErrTooManyOutside = fault.Newf(fault.Unprocessable, "too_many_archived_series",
	"the listing has to check more than %d archived series outside its range; name a metric or filter by tags",
	OutsideSeriesMax).WithDetail("limit", OutsideSeriesMax)

// evidence is what is known of the samples of a series or metric. It is listed once both kinds are found, which may be
// on different days.
type evidence uint8

const (
	recentEnough evidence = 1 << iota // at or after the listing's Since
	oldEnough                         // before its Before
	listed       = recentEnough | oldEnough
)

// ArchiveSeries implements outbound.ArchiveReader.
func (a *Archive) ArchiveSeries(ctx context.Context, view archive.View, l metric.Listing) ([]string, error) {
	if l.IsRanking() {
		return nil, nil
	}
	if l.Kind() == metric.ListSeries && !l.Metric().IsZero() && l.After() != "" {
		return a.newReader(view).nextKeys(ctx, l)
	}
	c := &lister{
		reader: a.newReader(view), listing: l, recent: metric.AllTime, old: metric.AllTime,
		itemSet: newItemSet(l), partly: map[uint64]evidence{},
	}
	if l.Since() != 0 {
		c.recent.From = int64(l.Since())
	}
	if l.Before() != 0 {
		c.old.To = int64(l.Before()) - 1
	}
	s := c.selection(l.Metric(), l.Matchers(), metric.AllTime)
	if l.Before() == 0 {
		s.within = c.recent
	} else if l.Since() == 0 {
		s.within = c.old
	}
	var err error
	if c.view.Versions, err = c.eachMonthly(ctx, &s.within, func(m monthly) (daySet, error) {
		defer c.narrow(s)
		return c.addMonthly(ctx, m)
	}); err != nil {
		return nil, err
	}
	if l.Metric().IsZero() {
		s.metrics, err = c.metrics(ctx, s.within)
	} else if l.Kind() == metric.ListTagKeys && l.Matchers().IsZero() {
		c.view.Versions, err = c.addTagKeys(ctx, s.within)
	}
	if err != nil {
		return nil, err
	}
	c.narrow(s)
	if c.view.Versions, err = c.addDays(ctx, s); err != nil {
		return nil, err
	}
	if len(s.metrics) > 0 {
		if err := c.walk(ctx, s, backward, func(p *part, targets []target) error {
			return c.addPart(ctx, s, p, targets)
		}); err != nil {
			return nil, err
		}
	}
	return c.sorted(), nil
}

// lister collects the items of a listing.
type lister struct {
	*reader
	itemSet
	listing     metric.Listing
	recent, old metric.Interval
	partly      map[uint64]evidence // by the hash of the series' key
}

// listedMetric is what manifests say of a metric.
type listedMetric struct {
	mask
	evidence
	open bool // the listing covers it, and manifests alone have not listed it
}

// metrics returns the metrics whose series have to be read. It lists those names for which the manifests are enough.
func (c *lister) metrics(ctx context.Context, within metric.Interval) (names []string, err error) {
	all := map[string]*listedMetric{}
	err = c.eachDay(ctx, &selection{within: within}, backward, func(v archive.Version) error {
		day, err := c.manifest(ctx, v)
		if err != nil {
			return err
		}
		for _, s := range day.Metrics {
			if all[s.Name] == nil {
				name, err := metric.New(s.Name)
				if err != nil {
					return manifestObject(v).damaged(err)
				}
				all[s.Name] = &listedMetric{mask: maskOf(c.view.Hidden, name), open: c.listing.Covers(name)}
			}
			c.addSummary(all[s.Name], metric.Between(s.First, s.Last))
		}
		return nil
	})
	for name, m := range all {
		if m.open && m.evidence == listed {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names, err
}

// addSummary takes in the times of a metric's first and last sample of a day.
func (c *lister) addSummary(m *listedMetric, extent metric.Interval) {
	if !m.open {
		return
	}
	if len(m.kept.Intersect(extent.Intersect(c.recent))) > 0 {
		m.evidence |= recentEnough
	}
	if len(m.kept.Intersect(extent.Intersect(c.old))) > 0 {
		m.evidence |= oldEnough
	}
	if c.listing.Kind() != metric.ListMetrics || !c.listing.Matchers().IsZero() {
		return
	}
	if certain := c.certain(m.mask); certain.Contains(extent.From) || certain.Contains(extent.To) {
		c.add(m.name.String())
		m.open = false
	}
}

// certain returns the times at which any sample of a metric is enough to list its series.
func (c *lister) certain(m mask) metric.Intervals {
	certain := m.kept.Intersect(c.recent).Intersect(c.old)
	for _, t := range m.tombstones {
		certain = certain.Without(t.Range.Interval(), restOf(t))
	}
	return certain
}

// addTagKeys lists the tag keys of one metric from manifests, since each SQL statement asks for those of all time. It
// returns the days whose series have to be read, because not all of them may count.
func (c *lister) addTagKeys(ctx context.Context, within metric.Interval) (rest []archive.Version, err error) {
	name := c.listing.Metric()
	certain := c.certain(maskOf(c.view.Hidden, name))
	s := &selection{metrics: []string{name.String()}, within: within, manifestsOnly: true}
	err = c.eachDay(ctx, s, forward, func(v archive.Version) error {
		e, err := c.excerpt(ctx, v, name.String())
		if err != nil || !certain.Covers(metric.Between(e.First, e.Last)) {
			rest = append(rest, v)
			return err
		}
		for _, key := range e.TagKeys {
			c.add(key)
		}
		return nil
	})
	return rest, err
}

func (c *lister) addPart(ctx context.Context, s *selection, p *part, targets []target) error {
	found := map[*piece]evidence{}
	for kind, times := range map[evidence]metric.Interval{recentEnough: c.recent, oldEnough: c.old} {
		narrowed := slices.Clone(targets)
		for i := range narrowed {
			narrowed[i].spans = narrowed[i].spans.Intersect(times)
			narrowed[i].restSpans = narrowed[i].restSpans.Intersect(times)
		}
		occupied, err := c.occupied(ctx, p, narrowed)
		if err != nil {
			return err
		}
		for _, t := range occupied {
			found[t.piece] |= kind
		}
	}
	for _, t := range targets {
		hash := t.series.KeyHash()
		switch e := found[t.piece] | c.partly[hash]; {
		case e == listed:
			delete(c.partly, hash)
			t.settled = true
			c.addSeries(t.series)
		case len(c.partly) >= OutsideSeriesMax:
			return ErrTooManyOutside
		case e != 0:
			c.partly[hash] = e
		}
	}
	c.narrow(s)
	return nil
}

// narrow removes the metrics from a selection that can add nothing, and ends it if none is left.
func (c *lister) narrow(s *selection) {
	if c.listing.Kind() == metric.ListMetrics { // One series is enough to list its metric.
		s.metrics = slices.DeleteFunc(s.metrics, c.has)
	}
	if len(s.metrics) == 0 {
		s.within = metric.NoTime
	}
}

func (c *lister) addSeries(series metric.Series) {
	switch c.listing.Kind() {
	case metric.ListSeries:
		c.add(series.Key())
	case metric.ListMetrics:
		c.add(series.Name().String())
	case metric.ListTagKeys:
		for i := range series.Tags().Len() {
			c.add(series.Tags().At(i).Key)
		}
	default:
		if value, set := series.Tags().Get(c.listing.Key()); set {
			c.add(value)
		}
	}
}
