package backfill

import (
	"cmp"
	"context"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// storedResult is a sample of a recorded metric, or the first value of a histogram.
type storedResult struct {
	at    metric.Timestamp // the start of its millisecond
	value float64
}

// storedSeries has the results of a series in ascending order, without stale markers.
type storedSeries struct {
	series  metric.Series
	results []storedResult
}

// between returns the results in [from, to].
func (s storedSeries) between(from, to metric.Timestamp) []storedResult {
	byTime := func(r storedResult, at metric.Timestamp) int { return cmp.Compare(r.at, at) }
	first, _ := slices.BinarySearchFunc(s.results, from, byTime)
	count, _ := slices.BinarySearchFunc(s.results[first:], to+1, byTime)
	return s.results[first : first+count]
}

// readResults returns the results of a metric in [from, to], by the key of their series.
func (r *run) readResults(
	ctx context.Context, name string, from, to metric.Timestamp,
) (map[string]storedSeries, error) {
	stored := map[string]storedSeries{}
	err := r.eachValue(ctx, name, from, to, func(series metric.Series, at metric.Timestamp, value float64) error {
		at = at.MillisecondStart()
		results := stored[series.Key()].results
		if !metric.IsStale(value) && (len(results) == 0 || results[len(results)-1].at != at) {
			stored[series.Key()] = storedSeries{series, append(results, storedResult{at, value})}
		}
		return nil
	})
	return stored, err
}

// eachValue visits the stored values of a metric in [from, to], those of a series in order, until visit fails.
// Like oldestSample it goes on while the archive is down, since backfills write only open days.
func (r *run) eachValue(
	ctx context.Context, name string, from, to metric.Timestamp,
	visit func(metric.Series, metric.Timestamp, float64) error,
) error {
	selector, err := selectorOf(name, from, to)
	if err != nil {
		return err
	}
	cursor := r.config.Queries.Scan(inbound.ScanRequest{Selector: selector, AllowPartial: true})
	for more := true; more && err == nil; {
		more, err = cursor.Next(ctx, func(s *rawdata.Series) error {
			for _, c := range s.Columns {
				for k, value := range c.Values() {
					if err := visit(s.Series, metric.Timestamp(c.At(k)), value); err != nil {
						return err
					}
				}
			}
			return nil
		})
	}
	return err
}

// oldestSample returns the time of a metric's first sample in [from, to], or TimestampMax if there is none.
func (r *run) oldestSample(ctx context.Context, name string, from, to metric.Timestamp) (metric.Timestamp, error) {
	selector, err := selectorOf(name, from, to)
	if err != nil {
		return 0, err
	}
	page, release, err := r.config.Queries.SamplesPage(ctx,
		inbound.PageRequest{Selector: selector, Limit: 1, AsStored: true, AllowPartial: true})
	if err != nil {
		return 0, err
	}
	defer release()
	oldest := metric.TimestampMax
	for _, s := range page.Series {
		if summary := s.Summary(); summary.Samples > 0 {
			oldest = min(oldest, metric.Timestamp(summary.First))
		}
	}
	return oldest, nil
}

func selectorOf(name string, from, to metric.Timestamp) (s rawdata.Selector, err error) {
	if s.Metric, err = metric.New(name); err != nil {
		return s, err
	}
	from = max(from, metric.TimestampMin)
	to = max(to, from)
	s.Range, err = calendar.NewTimeRange(&from, &to)
	return s, err
}
