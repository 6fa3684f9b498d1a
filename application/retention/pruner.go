package retention

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	// A round comes at least pruneIntervalMin after the one before, and up to pruneJitter later, so that nodes do not all work at once.
	pruneIntervalMin = time.Minute
	pruneJitter      = 15 * time.Second
	// pruneProposalTimeout bounds one shard's proposal.
	pruneProposalTimeout = 10 * time.Second
)

// PruneProposer removes the empty series of a shard through its leader.
type PruneProposer interface {
	// RemoveEmptySeries returns once it is durable on a quorum and applied. Repeating it is harmless.
	RemoveEmptySeries(ctx context.Context, id shard.ID) error
}

// PrunerConfig is what a Pruner needs.
type PrunerConfig struct {
	Replicas      outbound.ReplicaStatus
	Series        outbound.ShardWriter
	PruneProposer PruneProposer
	Timer         outbound.Timer
	Entropy       outbound.Entropy
	Observer      outbound.TaskObserver
}

// Pruner removes series whose samples were all deleted or have expired, from the shards that this node leads.
// Run it on every node.
type Pruner struct{ config PrunerConfig }

// NewPruner returns a pruner; Run does its work.
func NewPruner(c PrunerConfig) *Pruner { return &Pruner{config: c} }

// Run works until ctx ends.
func (c *Pruner) Run(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-c.config.Timer.After(pruneIntervalMin + time.Duration(c.config.Entropy.Uint64()%uint64(pruneJitter))):
		}
		if err := c.Round(ctx); err != nil && ctx.Err() == nil {
			c.config.Observer.TaskFailed("remove series without samples", err)
		}
	}
}

// Round checks each shard once.
func (c *Pruner) Round(ctx context.Context) error {
	var errs []error
	for _, s := range c.config.Replicas.Shards() {
		if !s.Leader || c.config.Series.CountSeries(s.Shard).Empty == 0 {
			continue
		}
		if err := c.remove(ctx, s.Shard); err != nil {
			errs = append(errs, fmt.Errorf("shard %v: %w", s.Shard, err))
		}
	}
	return errors.Join(errs...)
}

func (c *Pruner) remove(ctx context.Context, id shard.ID) error {
	ctx, cancel := context.WithTimeout(ctx, pruneProposalTimeout)
	defer cancel()
	return c.config.PruneProposer.RemoveEmptySeries(ctx, id)
}
