package ingest

import (
	"context"
	"time"

	"github.com/raftmetrics/raftmetrics/application/command"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/domain/write"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// verifyMax bounds the reads that precede a deletion.
const verifyMax = time.Minute

var errUnverified = fault.New(fault.Unavailable, "shard_unreadable",
	"the stored data that the deletion needs could not be read; try again, or delete fewer metrics at a time").
	WithRetryAfter(retryAfter)

// Damage knows the corrupt replicas of the cluster.
type Damage interface {
	// IsCorrupt reports whether a node's replica of a shard is known to be corrupt. It must not block.
	IsCorrupt(node cluster.NodeID, id shard.ID) bool
}

// DeletionGate keeps a deletion out of the log if it needs a bad block of a local replica that its shard cannot do
// without. Once in the log, it would stop that replica or its flushes. Replacing samples deletes them, too.
type DeletionGate struct {
	Self   cluster.NodeID
	View   outbound.ClusterView
	Files  outbound.BlockVerifier
	Damage Damage
}

// Admit returns an error unless d may be proposed to the shards.
func (g *DeletionGate) Admit(ctx context.Context, d outbound.Deletion, ids ...shard.ID) error {
	ctx, cancel := context.WithTimeout(ctx, verifyMax)
	defer cancel()
	for _, id := range ids {
		if err := g.admit(id, func() error { return g.Files.VerifyDeletion(ctx, id, d) }); err != nil {
			return err
		}
	}
	return nil
}

// AdmitWrite returns an error if a command would replace or compare samples in a known bad block.
func (g *DeletionGate) AdmitWrite(ctx context.Context, c outbound.ShardCommand) error {
	if !g.Files.HasBadBlocks(c.Shard) {
		return nil
	}
	var columns outbound.Columns
	if h, body, err := command.DecodeHeader(c.Command); err == nil && h.Kind == command.Write {
		_, columns, _ = new(command.Decoder).Write(h, body) // The state machine rejects a malformed command.
	}
	if columns.Rule == write.Append {
		return nil
	}
	err := g.admit(c.Shard, func() error { return g.Files.VerifyReplacement(ctx, c.Shard, columns) })
	if err != nil && fault.KindOf(err) != fault.Corrupt {
		return outbound.ErrNotProposed.WithCause(err)
	}
	return err
}

func (g *DeletionGate) admit(id shard.ID, verify func() error) error {
	p, intact := g.View.State().Shard(id), 0
	for _, r := range p.Replicas {
		if r.Node != g.Self && !g.Damage.IsCorrupt(r.Node, id) {
			intact++
		}
	}
	if p.Settled && intact > len(p.Replicas)/2 {
		return nil // If the local replica stops, the others replace it.
	}
	err := verify()
	if err == nil {
		return nil
	}
	cause := fault.From(err)
	if cause.Kind() != fault.Corrupt {
		return errUnverified.WithCause(err)
	}
	advice := "; delete these days as a whole first, and if that fails, use raftmetrics recover"
	if intact > 0 {
		advice = "; wait until the cluster has replaced the replica on node " + g.Self.String() +
			", and if it cannot, use raftmetrics recover"
	}
	return cause.WithKindAndMessage(fault.Corrupt, cause.Message()+advice)
}
