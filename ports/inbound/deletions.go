package inbound

import (
	"context"

	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// DeletionSelectorsMax bounds the selectors of a SeriesDeletion.
const DeletionSelectorsMax = 100

// SeriesDeletion selects the samples in Range of the series that any of Selectors selects, and their exemplars.
type SeriesDeletion struct {
	Selectors []metric.Selector
	Range     calendar.TimeRange // not zero
	// Event, unless zero, restricts the deletion to the samples with this ID. It needs one selector with a metric.
	Event metric.EventID
	// AllowClusterState lets a selector name a metric of the cluster's own state.
	AllowClusterState bool
}

// DeleteReply is the result of a deletion.
type DeleteReply struct {
	Samples uint64 // that this call deleted, without those whose values are not finite
	Counted bool   // Samples is exact; otherwise a shard did not say how many it deleted
	// ArchivePending is set if the archive's store is not known to have recorded the deletion.
	ArchivePending bool
	// Unrecorded is set if the samples may return from an archive, see archive.State.Unrecorded.
	Unrecorded bool
	// NamesUnknown is set if a selector without a name reaches days whose metrics cannot be listed.
	NamesUnknown bool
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

// Deletions deletes samples for clients, in the shards and in the archive.
//
// Both methods return Forbidden (series_not_allowed) for a metric of the cluster's own state.
type Deletions interface {
	// Delete deletes every selected sample that was acknowledged before the call. When it returns, the deletion is
	// durable on a majority of replicas and visible to all reads. It checks all selectors before it deletes anything,
	// and returns NotFound (metric_not_found) only if each names a metric without series. It is idempotent, so callers
	// retry it after an error of kind Unavailable.
	Delete(ctx context.Context, d SeriesDeletion) (DeleteReply, error)
	// Preview counts what Delete would delete now, for each selector.
	Preview(ctx context.Context, d SeriesDeletion) ([]DeletionPreview, error)
}
