package scrape

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/storage"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/target"
)

// batchTargetsMax bounds the targets whose series one query reads.
const batchTargetsMax = 64

// resolve stores the stale markers of endings, with one query at a time, and returns those that need another attempt.
func (s *Scraper) resolve(ctx context.Context, due []*ending, sharing map[string]int) (rest []*ending, err error) {
	last, err := s.c.History.LastScrapes(ctx, s.now(), lookbackOf(due))
	if err != nil {
		return due, err
	}
	var ready []*ending
	for _, e := range due {
		switch e.judge(last[e.health], sharing[e.health] > 0) {
		case wait:
			rest = append(rest, e)
		case markRest:
			ready = append(ready, e)
		case forget:
		}
	}
	for _, batch := range batchesOf(ready, func(e *ending) time.Time { return e.at }) {
		if failed := s.markEnded(ctx, batch); failed != nil {
			err = failed
			rest = append(rest, batch...)
			continue
		}
		for _, e := range batch {
			if e.later != nil {
				rest = append(rest, e.later)
			}
		}
	}
	return rest, err
}

// batchesOf groups the endings that have the same time.
func batchesOf(all []*ending, timeOf func(*ending) time.Time) (batches [][]*ending) {
	byTime := map[int64][]*ending{}
	for _, e := range all {
		at := timeOf(e).UnixMilli()
		byTime[at] = append(byTime[at], e)
	}
	for _, some := range byTime {
		batches = slices.AppendSeq(batches, slices.Chunk(some, batchTargetsMax))
	}
	return batches
}

// markEnded marks the series of simultaneous endings stale, except those that any node has continued. As in a scrape,
// up is stored last. Only the store decides: RejectOutOfOrder would count samples that were rolled back.
func (s *Scraper) markEnded(ctx context.Context, batch []*ending) error {
	err := s.readSeries(ctx, batch)
	all := seriesSet{}
	for _, e := range batch {
		maps.Copy(all, e.series)
	}
	if err != nil || len(all) == 0 {
		return err
	}
	continued, err := s.findContinued(ctx, all, batch[0].at)
	if err != nil {
		return err
	}
	for _, ls := range continued {
		delete(all, ls.Hash())
	}
	last := slices.MaxFunc(batch, func(a, b *ending) int { return a.markAt.Compare(b.markAt) })
	var lookback time.Duration
	for _, e := range batch {
		lookback = max(lookback, e.sampleLookback())
	}
	s.dropAbsent(ctx, all, last.markAt, lookback)
	for _, ofHealth := range []bool{false, true} {
		to := s.c.Storage.Appender(ctx, target.Slot{})
		for _, e := range batch {
			for hash, ls := range e.series {
				if _, ended := all[hash]; ended && (ls.Get(model.MetricNameLabel) == target.HealthMetric) == ofHealth {
					markStale(to, ls, e.markAt.UnixMilli(), storage.AOptions{})
				}
			}
		}
		if err := to.Commit(); err != nil && !errors.As(err, new(*target.RejectedError)) {
			return err
		}
	}
	return nil
}

// findContinued returns at least those of some series that have a sample after a time. If that query exceeds a limit,
// it reads one metric at a time. A metric that is still too large counts as continued, since a missing stale marker
// does less harm than a false one.
func (s *Scraper) findContinued(ctx context.Context, series seriesSet, after time.Time) ([]labels.Labels, error) {
	continued, err := s.c.History.SeriesIn(ctx, selectorOf(series), after, s.now())
	if err == nil || fault.IsTransient(err) {
		return continued, err
	}
	byMetric := map[string]seriesSet{}
	for hash, ls := range series {
		name := ls.Get(model.MetricNameLabel)
		if byMetric[name] == nil {
			byMetric[name] = seriesSet{}
		}
		byMetric[name][hash] = ls
	}
	for name, some := range byMetric {
		selector := selectorOf(some, model.MetricNameLabel)
		found, err := s.c.History.SeriesIn(ctx, selector, after, s.now())
		if fault.IsTransient(err) {
			return nil, err
		}
		if err != nil {
			s.c.Logger.Warn("ended series get no stale markers", "metric", name, "err", err)
			found = slices.Collect(maps.Values(some))
		}
		continued = append(continued, found...)
	}
	return continued, nil
}

// dropAbsent removes the series that the store lacks at a time, because a marker would create a series that was deleted
// or rejected at a limit. The reports stay, since their markers also end the target in the scrape log. So does
// everything if the query fails.
func (s *Scraper) dropAbsent(ctx context.Context, series seriesSet, at time.Time, lookback time.Duration) {
	exposed := slices.DeleteFunc(slices.Collect(maps.Values(series)), isReport)
	if len(exposed) == 0 {
		return
	}
	_ = s.contain("absent series", func() error {
		absent, err := s.c.History.Absent(ctx, exposed, at, lookback)
		for _, ls := range absent {
			delete(series, ls.Hash())
		}
		return err
	})
}

// markStale appends a stale marker for a series that the scrape at a time lacks. Another target may write it now, even
// with the same timestamp, so the marker is placed a millisecond earlier, where it neither replaces nor hides that
// sample.
func markStale(to storage.AppenderV2, ls labels.Labels, at int64, options storage.AOptions) {
	_, _ = to.Append(0, ls, 0, at-1, staleValue, nil, nil, options)
}

// readSeries gives simultaneous endings of other nodes' loops the series of their last scrape.
func (s *Scraper) readSeries(ctx context.Context, batch []*ending) error {
	unknown := slices.DeleteFunc(slices.Clone(batch), func(e *ending) bool { return e.cause == stopped })
	if len(unknown) == 0 {
		return nil
	}
	last, err := s.c.History.LastScrapes(ctx, batch[0].at, lookbackOf(unknown))
	if err != nil {
		return err
	}
	scrapedAt := func(e *ending) time.Time { return last[e.health].At }
	unknown = slices.DeleteFunc(unknown, func(e *ending) bool { return scrapedAt(e).IsZero() })
	for _, some := range batchesOf(unknown, scrapedAt) {
		targets := seriesSet{}
		for _, e := range some {
			targets[e.hash] = e.target.Labels(labels.NewBuilder(labels.EmptyLabels()))
		}
		samples, err := s.c.History.SamplesAt(ctx, selectorOf(targets), scrapedAt(some[0]))
		if err != nil {
			return err
		}
		byInstance := map[string]promql.Vector{}
		for _, sample := range samples {
			instance := sample.Metric.Get(model.InstanceLabel)
			byInstance[instance] = append(byInstance[instance], sample)
		}
		for _, e := range some {
			e.noteLastScrape(scrapedAt(e))
			maps.Copy(e.series, e.ownSeries(byInstance[e.target.GetValue(model.InstanceLabel)]))
		}
	}
	return nil
}

// ownSeries returns the series that a scrape has stored, given the samples with its timestamp: those that have all
// labels of the target. If they are more than the scrape has reported, another writer shares labels and timestamp.
// Then it returns only the reports, since a missing stale marker does less harm than a false one.
func (f *activeTarget) ownSeries(samples promql.Vector) seriesSet {
	own, exposed, reported := seriesSet{}, seriesSet{}, 0
	self := reportSeries(f, len(reports)) // The previous owner may have had extra_scrape_metrics.
	for _, sample := range samples {
		matches := true
		f.target.LabelsRange(func(l labels.Label) { matches = matches && sample.Metric.Get(l.Name) == l.Value })
		hash := sample.Metric.Hash()
		switch i := slices.IndexFunc(self, func(k cacheEntry) bool { return k.hash == hash }); {
		case i >= 0:
			own[hash] = sample.Metric
			if reports[i].name == reportKept {
				reported = int(sample.F)
			}
		case matches:
			exposed[hash] = sample.Metric
		}
	}
	if len(exposed) <= reported {
		maps.Copy(own, exposed)
	}
	return own
}
