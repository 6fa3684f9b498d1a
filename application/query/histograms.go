package query

import (
	"context"
	"slices"

	"github.com/raftmetrics/raftmetrics/application/query/cursor"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/consistency"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/query/reads"
)

// staleProbes bounds how often rejectHistograms looks before the stale marker of a series.
const staleProbes = 3

// rejectHistograms returns an error if a query that has found no number selects native histograms. It looks at the
// newest sample of each series in the range. If all are stale markers, it looks before one of them.
func (s *Service) rejectHistograms(ctx context.Context, q aggregate.Query, need consistency.Requirement) error {
	selector := rawdata.Selector{Metric: q.Metric(), Matchers: q.Matchers(), Range: q.Range(), Newest: true}
	for range staleProbes {
		newest, err := rawdata.NewQuery(selector)
		if err != nil {
			return err
		}
		found, err := read(ctx, s, need, reads.Samples{Query: newest.WithMemoryBudget(q.MemoryBudget())})
		if cursor.IsTooLarge(err) && !q.Where().IsZero() { // The condition explains the empty result.
			return nil
		}
		if err != nil {
			return err
		}
		series := slices.Concat(found...)
		if rawdata.CountMarked(series).Histograms > 0 {
			return fault.Newf(
				fault.Unprocessable,
				"native_histograms",
				"metric %q has native histograms, which are no "+
					"numbers; query it in PromQL, with histogram_count, histogram_sum or histogram_quantile",
				q.Metric(),
			)
		}
		i := slices.IndexFunc(series, endsStale)
		if i < 0 {
			return nil
		}
		marker := metric.Timestamp(series[i].Summary().Last)
		if marker <= q.Range().From() {
			return nil
		}
		selector.Range, selector.Keys = calendar.Between(q.Range().From(), marker-1), []string{series[i].Series.Key()}
	}
	return nil
}

func endsStale(s rawdata.Series) bool {
	values := s.Run().Values
	return len(values) > 0 && metric.IsStale(values[len(values)-1])
}
