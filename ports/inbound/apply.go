package inbound

import (
	"context"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// Entry is one committed entry of a Raft group's log.
type Entry struct {
	Index uint64
	Term  uint64
	// LogTime is the replicated clock of the log: elapsed time that only leaders advance. It never decreases along
	// the log and is unrelated to any wall clock.
	LogTime time.Duration
	// Membership is the new voter configuration in replication's own encoding, or nil if the entry does not change
	// it. The applier stores it with the applied state and returns it after a restart.
	Membership []byte
	// Commands were proposed together and must be applied in this order. An entry without commands only advances
	// the index. The applier must not keep or change the slices.
	Commands [][]byte
}

// Applier is the state machine that all replicas of a shard run.
type Applier interface {
	// Apply applies committed entries of one shard. It returns one outcome for each command of each entry, in order.
	// Replication passes an outcome unread to the caller that proposed the command. Entries come in log order with
	// rising Index. Calls for one shard are serial, calls for different shards are concurrent.
	//
	// Equal entries give equal outcomes and equal state on every replica. A command that cannot be applied is rejected
	// in its outcome. An error therefore never concerns a command's content: it means that storage failed and that this
	// replica must stop serving.
	Apply(ctx context.Context, id shard.ID, entries []Entry) ([][]byte, error)
}

// MetaApplier is the state machine that all replicas of the meta group run.
type MetaApplier interface {
	// ApplyMeta applies committed entries by the rules of Applier.Apply. Their effect is durable when it
	// returns, in the state or, on a full disk, by the log.
	ApplyMeta(ctx context.Context, entries []Entry) ([][]byte, error)
}
