package parquet

import (
	"context"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// ArchiveLatest implements outbound.ArchiveReader.
func (a *Archive) ArchiveLatest(
	ctx context.Context, view archive.View, name metric.Metric, matchers metric.Matchers,
) (latest metric.Sample, found bool, err error) {
	r := a.newReader(view)
	s := r.selection(name, matchers, metric.AllTime)
	err = r.eachNewest(ctx, s, aggregate.Query{}, func(string) bool { return true }, func(t *target, p point) error {
		sample, err := metric.NewSample(t.series, metric.Timestamp(p.at), p.value)
		if err == nil && (!found || sample.NewerThan(latest)) {
			latest, found, s.within.From = sample, true, p.at
		}
		return err
	})
	return latest, found && err == nil, err
}

// eachNewest walks backward, and calls use for each piece whose series is still wanted, with its newest sample that can
// be a lead of q.
func (r *reader) eachNewest(
	ctx context.Context, s *selection, q aggregate.Query, wanted func(key string) bool,
	use func(*target, point) error,
) error {
	s.newestOnly = q.Where().IsZero() && !q.HasHolds()
	visit := func(p *part, targets []target) error {
		var undecided []target
		for _, t := range targets {
			switch {
			case !wanted(t.Key):
			case q.HasHolds() && t.hasOtherValues(): // One of them may be a stale marker.
				undecided = append(undecided, t)
			case t.total.Count() == 0:
			case len(t.deleted) > 0 || !t.spans.Contains(t.newest.at) || !q.IsLead(t.newest.value):
				undecided = append(undecided, t)
			default:
				if err := use(&t, t.newest); err != nil {
					return err
				}
			}
		}
		newest := map[*piece]point{}
		if err := r.samples(ctx, p, undecided, func(t *target, times []int64, values []float64) error {
			for i, v := range slices.Backward(values) {
				if q.IsLead(v) {
					newest[t.piece] = point{times[i], v}
					break
				}
			}
			return nil
		}); err != nil {
			return err
		}
		for _, t := range undecided {
			if found, ok := newest[t.piece]; ok {
				if err := use(&t, found); err != nil {
					return err
				}
			}
		}
		return nil
	}
	// Month by month, so that no monthly files are read once use has narrowed the selection.
	_, err := r.eachMonth(&s.within, func(days month) (daySet, error) {
		return ^0, r.withDays(days).walk(ctx, s, backward, visit)
	})
	return err
}
