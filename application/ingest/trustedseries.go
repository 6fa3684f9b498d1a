package ingest

import (
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// TrustedSeries is this node's storage as its gateway must see it. A replica that is not known to share the leader's
// history may have given its numbers to other series, so it counts as absent.
type TrustedSeries struct {
	outbound.ShardWriter

	Replicas outbound.ReplicaStatus
}

// SeriesEpoch implements outbound.ShardWriter.
func (s TrustedSeries) SeriesEpoch(id shard.ID) uint32 {
	if status, _ := s.Replicas.Shard(id); !status.SharesHistory {
		return 0
	}
	return s.ShardWriter.SeriesEpoch(id)
}
