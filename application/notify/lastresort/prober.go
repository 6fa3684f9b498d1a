package lastresort

import (
	"context"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/application/health"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	// checkTimeout bounds CheckWrites. It outlasts an election.
	checkTimeout = 5 * time.Second
	checkRetry   = 500 * time.Millisecond
)

// ShardWriter is the part of ingest.Recorder that a Prober needs.
type ShardWriter interface {
	// Retain raises a shard's cut-offs, and returns once that is durable on a quorum and applied.
	Retain(ctx context.Context, id shard.ID, cutoffs metric.Cutoffs) error
}

// Prober finds out whether this node can write to the shards. Only a write can tell: a leader whose disk has stalled
// still sends heartbeats and serves reads.
type Prober struct {
	Writer ShardWriter
	Shards int
	Timer  outbound.Timer
}

// probe returns the shards that do not apply a command in time. The command sets no cut-off, so it changes nothing, on
// nodes of any release.
func (p Prober) probe(ctx context.Context) (failed []shard.ID) {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	applied := make([]bool, p.Shards)
	var probes sync.WaitGroup
	for i := range applied {
		probes.Go(func() {
			for p.Writer.Retain(ctx, shard.ID(i), metric.Cutoffs{Default: metric.TimestampMin}) != nil {
				if !outbound.Sleep(ctx, p.Timer, checkRetry) {
					return
				}
			}
			applied[i] = true
		})
	}
	probes.Wait()
	for i := range applied {
		if !applied[i] {
			failed = append(failed, shard.ID(i))
		}
	}
	return failed
}

// CheckWrites implements owners.Store.
func (p Prober) CheckWrites(ctx context.Context) error {
	if failed := p.probe(ctx); len(failed) > 0 {
		return fault.New(fault.Unavailable, "shards_unavailable", "real alerts are not sent: "+unwritable(failed))
	}
	return nil
}

func unwritable(ids []shard.ID) string {
	return "writes to " + health.NameShards(ids) + " fail, for lack of a quorum or of a working disk"
}
