package span

import (
	"context"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/reads"
)

// latest reads the archive only if the shards have no sample after the boundary.
func (a *attempt) latest(ctx context.Context, op reads.Latest) (best reads.Newest, err error) {
	local, err := readShards(ctx, a, op)
	if err != nil || (local.Found && local.Sample.Timestamp() >= a.boundary.Dropped) {
		return local, err
	}
	view, err := a.archived(ctx,
		selection{from: metric.TimestampMin, to: metric.TimestampMax, metrics: []metric.Metric{op.Metric}})
	if err != nil {
		return best, err
	}
	err = scan(ctx, a, a.divide(view, monthly), op, func(n reads.Newest) error {
		best = best.Or(n)
		return nil
	})
	return best, err
}

// list omits a series if it has no sample between the listing's times, and its gap is not within the shards or one
// piece.
func (a *attempt) list(ctx context.Context, l metric.Listing) ([]string, error) {
	var s selection
	s.from, s.to = l.Times()
	items, err := readShards(ctx, a, reads.List{Listing: l})
	if err != nil {
		return nil, err
	}
	if !l.Metric().IsZero() {
		if l.Kind() == metric.ListMetrics && len(items) > 0 {
			return items, nil // The archive could add only the same name.
		}
		s.metrics = []metric.Metric{l.Metric()}
	}
	view, err := a.archived(ctx, s)
	if err != nil {
		return nil, err
	}
	err = scan(ctx, a, a.divide(view, monthly), reads.List{Listing: l}, func(more []string) error {
		items = l.Merge([][]string{items, more})
		return nil
	})
	return items, err
}
