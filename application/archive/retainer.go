package archive

import (
	"context"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// ShardRetainer sets the cut-offs of a shard, see retention.Proposer.
type ShardRetainer interface {
	Retain(ctx context.Context, id shard.ID, cutoffs metric.Cutoffs) error
}

// Retainer extends the cut-offs of shards to the archive.
type Retainer struct {
	Next    ShardRetainer
	Cluster Cluster
}

// Retain implements retention.Proposer. As with deletions, the archive follows the shard.
func (r Retainer) Retain(ctx context.Context, id shard.ID, cutoffs metric.Cutoffs) error {
	if err := r.Next.Retain(ctx, id, cutoffs); err != nil {
		return err
	}
	s, change := r.Cluster.State().Archive(), archive.Change{Expire: &archive.Cutoffs{Cutoffs: cutoffs}}
	if !s.Enabled() {
		return nil
	}
	if _, changed, err := s.Apply(change); !changed {
		return err
	}
	return r.Cluster.ChangeArchive(ctx, change)
}
