package rules

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/target"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

const (
	// historyLength is how much of a series is read before an outage, and before an evaluation.
	historyLength = 5 * time.Minute
	// deliveryMax is how long after its timestamp a sample may arrive while the cluster is up.
	deliveryMax = time.Minute
	// stepsMin is how many steps between samples show the schedule of a series.
	stepsMin = 2
	// selectedMetricsMax bounds the metrics that are read for a selector without a name.
	selectedMetricsMax = 100
)

// presence says whether a series has returned after an outage. Worse values are greater.
type presence uint8

const (
	present presence = iota // it owes no sample, or had ended before
	resumed                 // it is back, but the range lacks the samples of the outage
	away
)

// history summarizes the samples of a series around an outage.
type history struct {
	tags             metric.Tags
	last             time.Time
	isStale          bool
	steps            int
	stepMin, stepMax time.Duration
	resumedAt        time.Time // the first sample after those that were lost in the outage
}

func (s *history) add(at time.Time, value float64, o outage) {
	// The samples of a histogram share a millisecond.
	if step := at.Sub(s.last); !s.last.IsZero() && step >= time.Millisecond {
		if s.steps >= stepsMin && step > s.stepMin*3/2 && s.last.Before(o.until) && at.After(o.from) {
			s.resumedAt = at
		}
		if s.steps == 0 || step < s.stepMin {
			s.stepMin = step
		}
		s.stepMax = max(s.stepMax, step)
		s.steps++
	}
	s.last = at
	s.isStale = metric.IsStale(value)
}

// hasEnded reports whether the series did not report just before the outage, or was marked stale.
func (s *history) hasEnded(o outage) bool {
	return s.isStale || (s.steps >= stepsMin && o.from.Sub(s.last) > s.stepMax+deliveryMax)
}

// intervalIn returns the time after which the next sample is due, for a rule that reads a range of some length.
func (s *history) intervalIn(length time.Duration) time.Duration {
	switch {
	case s.steps == 0: // There may be none, so it is missed only once the rule no longer sees this one.
		return min(cmp.Or(length, historyLength), historyLength)
	case s.steps < stepsMin:
		return max(s.stepMin, deliveryMax)
	}
	return s.stepMin
}

// presenceIn returns the presence of the series in a range that ends at a time.
func (s *history) presenceIn(length time.Duration, end time.Time, o outage) presence {
	next := s.last.Add(s.intervalIn(length))
	switch {
	case !next.After(end) && next.Before(o.until):
		return away
	case end.Sub(s.resumedAt) < min(length, recoveryMax):
		return resumed
	}
	return present
}

// pushedSeriesOf returns the series of inputs that clients push. Those of targets have the scrape log.
func (h *holder) pushedSeriesOf(ctx context.Context, inputs []rule.Input) (*pushedSeries, error) {
	targets, err := h.gapsAt(ctx, 0)
	if err != nil {
		return nil, err
	}
	recorded := h.config.Registry.OutputMetrics()
	pushed := &pushedSeries{tags: map[metric.Tag]bool{}}
	for _, in := range inputs {
		names, err := h.metricsOf(ctx, in)
		if err != nil {
			return nil, err
		}
		end := h.at.Add(-in.Offset)
		for _, name := range slices.DeleteFunc(names, func(name metric.Metric) bool { return recorded[name.String()] }) {
			histories, err := h.histories(ctx, rawdata.Selector{Metric: name, Matchers: in.Tags}, end)
			if err != nil {
				return nil, err
			}
			var list []seriesPresence
			for _, s := range histories {
				if _, isScraped := targets[target.IdentityOf(s.tags)]; isScraped || s.hasEnded(h.outage) {
					pushed.addTags(s.tags)
				} else {
					list = append(list, seriesPresence{s.tags, s.presenceIn(in.Range, end, h.outage)})
				}
			}
			pushed.addMetric(list)
		}
	}
	return pushed, nil
}

// metricsOf returns the metrics that an input selects.
func (h *holder) metricsOf(ctx context.Context, in rule.Input) ([]metric.Metric, error) {
	if !in.Metric.IsZero() {
		return []metric.Metric{in.Metric}, nil
	}
	since := metric.Timestamp(h.outage.from.Add(-historyLength).UnixMicro())
	listing, err := metric.NewListing(metric.ListingSpec{
		Kind: metric.ListMetrics, Names: in.Names, Matchers: in.Tags, Since: since, Limit: selectedMetricsMax,
	})
	if err != nil {
		return nil, err
	}
	listed, err := h.config.Queries.ListSeries(ctx,
		inbound.ListRequest{Listing: listing.Needing(since, metric.TimestampMax)})
	names := make([]metric.Metric, len(listed.Items))
	for i := 0; i < len(names) && err == nil; i++ {
		names[i], err = metric.New(listed.Items[i])
	}
	return names, err
}

// histories reads the series of a selector around the start of the outage, and before end. They are indexed by key.
func (h *holder) histories(ctx context.Context, selector rawdata.Selector, end time.Time) (map[string]*history, error) {
	all := map[string]*history{}
	add := func(s *rawdata.Series) {
		known := all[s.Series.Key()]
		if known == nil {
			known = &history{tags: s.Series.Tags()}
			all[s.Series.Key()] = known
		}
		for _, column := range s.Columns {
			for k, value := range column.Values() {
				known.add(time.UnixMicro(column.At(k)), value, h.outage)
			}
		}
	}
	began := h.outage.from.Add(min(h.group.Interval, historyLength)).UnixMicro() // at the latest
	for _, period := range [][2]int64{
		{h.outage.from.Add(-historyLength).UnixMicro(), min(began, end.UnixMicro())},
		{max(began+1, end.Add(-historyLength).UnixMicro()), end.UnixMicro()},
	} {
		from, to := metric.Timestamp(period[0]), metric.Timestamp(period[1])
		if from > to {
			continue
		}
		var err error
		if selector.Range, err = calendar.NewTimeRange(&from, &to); err != nil {
			return nil, err
		}
		if err := inbound.Drain(ctx, h.config.Queries.Scan(inbound.ScanRequest{Selector: selector}), add); err != nil {
			return nil, err
		}
	}
	return all, nil
}
