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
	// stepsBusy is how many show that a series without a schedule will soon have another sample.
	stepsBusy = 10
	// slowHistoryMax bounds the search for the last sample of slow series, in a rule's range.
	slowHistoryMax = 24 * time.Hour
	// selectedMetricsMax bounds the metrics that are read for a selector without a name.
	selectedMetricsMax = 100
)

// presence says whether a series has returned after an outage. Worse values are greater.
type presence uint8

const (
	present presence = iota // it owes no sample, or had ended before
	resumed                 // it is back, but the range lacks the samples of the outage
	quiet                   // it has not returned, but its samples are too rare to expect one
	away
)

// history summarizes the samples of a series around an outage.
type history struct {
	tags             metric.Tags
	last             time.Time
	isStale          bool
	steps            int
	evenSteps        int           // those about as long as the one before
	step             time.Duration // the last one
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
		if (step - s.step).Abs() <= step/10 {
			s.evenSteps++
		}
		s.step = step
		s.steps++
	}
	s.last = at
	s.isStale = metric.IsStale(value)
}

// hasEnded reports whether the series did not report just before a time, or was marked stale.
func (s *history) hasEnded(by time.Time) bool {
	return s.isStale || (s.steps >= stepsMin && by.Sub(s.last) > s.stepMax+deliveryMax)
}

// isFrequent reports whether the series keeps to a schedule, or has many events.
func (s *history) isFrequent() bool {
	return s.steps >= stepsBusy || (s.steps >= stepsMin && 2*s.evenSteps >= s.steps-1)
}

// intervalIn returns the time after which the next sample is due, for a rule that reads a range of some length.
func (s *history) intervalIn(length time.Duration) time.Duration {
	switch {
	case s.steps == 0: // There may be none, so it is missed only once the rule no longer sees this one.
		return cmp.Or(length, historyLength)
	case s.steps < stepsMin:
		return max(s.stepMin, deliveryMax)
	}
	return s.stepMin
}

// presenceIn returns the presence of the series in a range that ends at a time.
func (s *history) presenceIn(length time.Duration, end time.Time, o outage) presence {
	next := s.last.Add(s.intervalIn(length))
	wasDue := next.Before(o.until) || (s.steps == 0 && s.last.Before(o.until))
	switch isMissing := wasDue && !next.After(end); {
	case isMissing && s.isFrequent():
		return away
	case isMissing:
		return quiet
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
		start, end := h.timesOf(in)
		for _, name := range slices.DeleteFunc(names, func(name metric.Metric) bool { return recorded[name.String()] }) {
			histories, err := h.histories(ctx, name, in)
			if err != nil {
				return nil, err
			}
			var list []seriesPresence
			for _, s := range histories {
				if _, isScraped := targets[target.IdentityOf(s.tags)]; isScraped || s.hasEnded(start) {
					pushed.addTags(s.tags)
					continue
				}
				state := s.presenceIn(in.Range, end, h.outage)
				isBack := state < quiet && (s.isFrequent() || s.last.After(h.outage.until))
				list = append(list, seriesPresence{tags: s.tags, presence: state, isBack: isBack})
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

// timesOf returns the times that an input read in the last evaluation before the outage, and reads in this one.
func (h *holder) timesOf(in rule.Input) (start, end time.Time) {
	return h.outage.from.Add(-h.group.QueryOffset - in.Offset), h.at.Add(-in.Offset)
}

// histories reads an input's series of one metric around both of these times. They are indexed by key.
func (h *holder) histories(ctx context.Context, name metric.Metric, in rule.Input) (map[string]*history, error) {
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
	start, end := h.timesOf(in)
	recent := start.Add(-historyLength).UnixMicro()
	began := start.Add(min(h.group.Interval, historyLength)).UnixMicro() // at the latest
	for i, period := range [][2]int64{
		{start.Add(-min(in.Range, slowHistoryMax)).UnixMicro(), recent - 1},
		{recent, min(began, end.UnixMicro())},
		{max(began+1, end.Add(-historyLength).UnixMicro()), end.UnixMicro()},
	} {
		selector := rawdata.Selector{Metric: name, Matchers: in.Tags, Newest: i == 0}
		from, to := metric.Timestamp(period[0]), metric.Timestamp(period[1])
		if from > to {
			continue
		}
		var err error
		if selector.Range, err = calendar.NewTimeRange(&from, &to); err != nil {
			return nil, err
		}
		if selector.Newest {
			err = h.selectSeries(ctx, []rawdata.Selector{selector}, func(_ int, s rawdata.Series) { add(&s) })
		} else {
			err = inbound.Drain(ctx, h.config.Queries.Scan(inbound.ScanRequest{Selector: selector}), add)
		}
		if err != nil {
			return nil, err
		}
	}
	return all, nil
}
