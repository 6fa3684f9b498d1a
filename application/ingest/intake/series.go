package intake

import (
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// extended is the Check for extended series. Its error is Invalid, as on older nodes, so that agents do not retry.
func (f *Filter) extended(outbound.Times) Rule {
	if f.config.Features.Enabled(cluster.ExtendedSeries) {
		return Rule{}
	}
	var last metric.Series
	isExtended := false
	return Rule{
		Rejects: func(_ metric.Timestamp, series metric.Series) bool {
			if series != last {
				last, isExtended = series, series.IsExtended()
			}
			return isExtended
		},
		Why: func(r Rejected) error { return errExtended("tags", "of a series of "+r.show()[0].Metric+" need") },
	}
}

func errExtended(field, subject string) error {
	return fault.Field(field, subject+" format level 4",
		metric.BasicLimits+"; or send POST /cluster/upgrade once all nodes run this version")
}

// ErrExtendedName rejects a request for a metric whose name older nodes could not decode.
var ErrExtendedName = errExtended("metric_name", "needs")

// ClusterState rejects samples of the metrics that hold the cluster's monitoring state.
func ClusterState(outbound.Times) Rule {
	return Rule{
		Rejects: func(_ metric.Timestamp, series metric.Series) bool { return series.IsClusterState() },
		Why:     func(r Rejected) error { return r.Observations[r.Indexes[0]].Series().Name().CheckWritable() },
	}
}
