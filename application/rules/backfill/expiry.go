package backfill

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

const (
	// inputMetricsMax bounds the metrics that are examined for a selector without a name.
	inputMetricsMax = 100
	// nearbySpan is how far before a slice its input is looked for first, which spares the archive's oldest days.
	nearbySpan = 24 * time.Hour
)

// findIntact sets j.intactFrom for the current slice. The present policy does not say what earlier ones have expired,
// so it goes by the oldest stored input. DESIGN.md has the reasoning.
func (r *run) findIntact(ctx context.Context, j *job) error {
	if j.fillsOnly || len(j.stored) == 0 || j.intactFrom <= j.began {
		return nil
	}
	needed := j.began - micros(j.lookback)
	starts, err := r.inputStarts(ctx, j, needed)
	if err != nil {
		return err
	}
	if len(starts) == 0 {
		j.intactFrom = metric.TimestampMin
		return nil
	}
	// Each metric may have had its own period.
	start := max(slices.Min(starts), min(slices.Max(starts), r.expiredBefore))
	outlived := false
	if start > needed {
		if outlived, err = r.hasResultBefore(ctx, j, start.MillisecondStart()); err != nil {
			return err
		}
	}
	if !outlived { // Cut-offs are whole hours.
		start = min(metric.Timestamp(start.Time().Truncate(time.Hour).UnixMicro()), r.expiredBefore)
	}
	j.intactFrom = start + micros(j.lookback)
	return nil
}

// inputStarts returns for each metric that j reads the time of its oldest sample, or of any that is not after needed.
// TimestampMax stands for metrics without samples, and for those that were not examined.
func (r *run) inputStarts(ctx context.Context, j *job, needed metric.Timestamp) ([]metric.Timestamp, error) {
	names, complete, err := r.inputMetrics(ctx, j)
	if err != nil {
		return nil, err
	}
	var starts []metric.Timestamp
	if !complete {
		starts = append(starts, metric.TimestampMax)
	}
	for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
		start, err := r.oldestSample(ctx, name, needed-micros(nearbySpan), needed)
		if err == nil && start == metric.TimestampMax {
			start, err = r.oldestSample(ctx, name, metric.TimestampMin, metric.TimestampMax)
		}
		if err != nil {
			return nil, err
		}
		starts = append(starts, start)
	}
	return starts, nil
}

// inputMetrics returns the metrics that j reads. They are incomplete if a selector matches none, or too many.
func (r *run) inputMetrics(ctx context.Context, j *job) (names []string, complete bool, _ error) {
	if j.known {
		return j.reads, true, nil
	}
	complete = true
	for _, in := range r.config.Engine.Inputs(j.rule) {
		listing, err := metric.NewListing(metric.ListingSpec{
			Kind: metric.ListMetrics, Metric: in.Metric, Names: in.Names, Matchers: in.Tags, Limit: inputMetricsMax,
		})
		if err != nil {
			return nil, false, err
		}
		listed, err := r.config.Queries.ListSeries(ctx, inbound.ListRequest{Listing: listing, AllowPartial: true})
		if err != nil {
			return nil, false, err
		}
		names = append(names, listed.Items...)
		complete = complete && len(listed.Items) > 0 && !listed.Truncated
	}
	return names, complete, nil
}

// errFound ends a search.
var errFound = errors.New("found")

// hasResultBefore reports whether j's metric has a result before a time. Zeros do not count, since `or vector(0)`
// records them without any input.
func (r *run) hasResultBefore(ctx context.Context, j *job, before metric.Timestamp) (bool, error) {
	err := r.eachValue(ctx, j.rule.Record, metric.TimestampMin, before-1,
		func(_ metric.Series, _ metric.Timestamp, value float64) error {
			if value != 0 && !metric.IsStale(value) {
				return errFound
			}
			return nil
		})
	if errors.Is(err, errFound) {
		return true, nil
	}
	return false, err
}

func micros(d time.Duration) metric.Timestamp { return metric.Timestamp(d.Microseconds()) }
