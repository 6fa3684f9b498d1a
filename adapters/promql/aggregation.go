package promql

import (
	"math"
	"slices"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/rangefunc"
)

// aggregated computes one of pushdownAggregations as the nodes do. Like them, it leaves NaNs and infinite results to
// the engine, and returns nil then.
func aggregated(n *parser.AggregateExpr, of *seriesSet) *seriesSet {
	aggregation := pushdownAggregations[n.Op]
	set := &seriesSet{fetched: true, next: -1, warnings: of.warnings}
	for _, members := range groupsOf(of.series, signatureOf(!n.Without, n.Grouping, reserved...)) {
		var group rangefunc.Group
		for _, s := range members {
			r := s.row()
			if slices.ContainsFunc(r.values, func(v float64) bool { return math.IsNaN(v) && !metric.IsStale(v) }) {
				return nil
			}
			group.Add(r.first, r.values, aggregation)
		}
		if len(group.Counts) == 0 {
			continue
		}
		values, ok := group.Values(aggregation)
		if !ok {
			return nil
		}
		b := labels.NewBuilder(members[0].labels)
		if n.Without {
			b.Del(reserved...).Del(n.Grouping...)
		} else {
			b.Keep(n.Grouping...)
		}
		set.series = append(set.series, members[0].with(b.Labels(), row{group.First, values}))
	}
	return set
}
