package outbound

import "context"

// ShardDeleter deletes samples through the logs of the shards. It knows nothing of the archive, so only the cluster's
// own state is deleted by it alone; it is one step of inbound.Deletions.
type ShardDeleter interface {
	// Delete deletes every selected sample that was acknowledged before the call. When it returns, the deletion is
	// durable on a majority of replicas and visible to all reads. It is idempotent, so callers retry it after an error
	// of kind Unavailable.
	//
	// It returns NotFound (metric_not_found) if none of the metrics has a series, matching or not. Callers never set Keys.
	Delete(ctx context.Context, d Deletion) (Deleted, error)
}

// Deleted is what a deletion has removed.
type Deleted struct {
	Samples uint64 // without those whose values are not finite
	Counted bool   // Samples is exact; otherwise a shard did not say how many it deleted
}
