package inbound

import (
	"context"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// DeletionSelectorsMax bounds the selectors of a SeriesDeletion.
const DeletionSelectorsMax = 100

// SeriesDeletion selects the samples in Range of the series that any of Selectors selects, and their exemplars.
type SeriesDeletion struct {
	Selectors []metric.Selector
	Range     aggregate.TimeRange // not zero
	// Event, unless zero, restricts the deletion to the samples with this ID. It needs one selector with a metric.
	Event metric.EventID
	// AllowClusterState lets a selector name a metric of the cluster's own state.
	AllowClusterState bool
}

// DeletionPreview is what one selector of a SeriesDeletion would delete.
type DeletionPreview struct {
	Metrics []MetricPreview // those with selected series, ascending by name
	Exact   bool            // otherwise there are more metrics, series or samples
}

// MetricPreview is the part of a DeletionPreview for one metric.
type MetricPreview struct {
	Name    metric.Metric
	Series  int    // that begin before the range ends, and end after it begins
	Samples uint64 // without stale markers
}

// Deletions deletes series by their tags.
//
// Both methods return Forbidden (series_not_allowed) for a metric of the cluster's own state, and Conflict
// (upgrade_needed) if the cluster does not have cluster.DeleteByLabel and a selector is more than a metric's name.
type Deletions interface {
	// Delete is Recorder.Delete for each selector. It checks all of them before it deletes anything. It returns
	// NotFound (metric_not_found) only if every selector names a metric without series.
	Delete(ctx context.Context, d SeriesDeletion) (DeleteReply, error)
	// Preview counts what Delete would delete now, for each selector.
	Preview(ctx context.Context, d SeriesDeletion) ([]DeletionPreview, error)
}
