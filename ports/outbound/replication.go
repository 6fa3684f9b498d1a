package outbound

import (
	"context"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// The errors of a Proposer. Both have kind Unavailable.
var (
	// ErrNotProposed means that the command is not in the log and never will be. It is safe to propose it again.
	ErrNotProposed = fault.New(fault.Unavailable, "no_leader",
		"the shard has no leader that takes writes now; try again")
	// ErrAmbiguous means that the command may be applied, now or later, or not at all.
	ErrAmbiguous = fault.New(fault.Unavailable, "outcome_unknown",
		"the outcome is unknown: the request may or may not take effect")
)

// Proposer takes commands and claims for any shard.
type Proposer interface {
	// Propose appends command to the shard's log. Once it is durable on a quorum and applied on this node, it
	// returns the outcome that the applier gave it. The caller must not change the slice before Propose returns,
	// and never after ErrAmbiguous or the end of ctx. Every error wraps ErrNotProposed or ErrAmbiguous. If ctx ends
	// after the command was proposed, the error is ErrAmbiguous.
	Propose(ctx context.Context, id shard.ID, command []byte) (outcome []byte, err error)
	// Claim checks with the leader of an idempotency key's registrar shard whether a request may use the key, so that
	// requests with different bodies cannot use one key. Nothing is written to a log. Its errors are those of Propose,
	// and it may be retried after each of them.
	Claim(ctx context.Context, id shard.ID, claim []byte) (outcome []byte, err error)
}

// BatchProposer is a Proposer that takes the commands of one write together.
type BatchProposer interface {
	Proposer
	// ProposeEach proposes a command to each of several shards, so that they share frames and disk writes. It calls
	// onResult, perhaps concurrently, with the index of each command and what Propose returns for it, and returns after
	// the last.
	ProposeEach(ctx context.Context, commands []ShardCommand, onResult func(i int, outcome []byte, err error))
}

// ShardCommand is a command for a shard.
type ShardCommand struct {
	Shard   shard.ID
	Command []byte
}

// ShardStatus is the Raft status of this node's replica of a shard.
type ShardStatus struct {
	Shard   shard.ID
	Leader  bool // this replica is the leader
	Learner bool // this replica receives the log but does not vote
	Serving bool // a leader is known, so reads and writes are possible
	// CaughtUp is true once this replica votes and has applied what its leader has committed, so that a quorum can rely
	// on it. It turns false again when the replica falls far behind or needs a snapshot.
	CaughtUp bool
	// SharesHistory is true while what this replica has applied is known to be in the present leader's log: it has
	// applied an entry of that leader's term, and the leader has confirmed its commit index. Other nodes do not get it.
	SharesHistory bool
	// Incarnation changes whenever the replica is started or installs a snapshot, and is never 0. Other nodes do not
	// get it.
	Incarnation uint64
	// LeaderReplica is the Raft id of the leader, which may be this replica. 0 if no leader is known.
	LeaderReplica uint64
	Term          uint64
	Commit        uint64
	Applied       uint64
}

// ReplicaStatus is the Raft status of this node's replicas of the shards.
type ReplicaStatus interface {
	// Shard returns, at once, the status of this node's replica of the shard, or false if there is none.
	Shard(id shard.ID) (ShardStatus, bool)
	// Shards returns, at once, the status of every replica on this node, ascending by shard.
	Shards() []ShardStatus
}

// Replication is Raft in this node's replicas of the shards.
type Replication interface {
	ReplicaStatus

	// Propose is that of Proposer, for a shard that this node leads.
	Propose(ctx context.Context, id shard.ID, command []byte) (outcome []byte, err error)
	// ProposeEach is that of BatchProposer, for shards that this node leads.
	ProposeEach(ctx context.Context, commands []ShardCommand, onResult func(i int, outcome []byte, err error))

	// Fence makes reads see all earlier writes. It returns once this node has applied, in each of shards, every write
	// that was acknowledged by any node before the call. It uses no clocks (Raft's ReadIndex, section 6.4 of the
	// thesis). It returns Unavailable (no_leader), with the detail shards, if some shards cannot confirm this before
	// ctx's deadline, and ctx's cause if ctx is canceled.
	Fence(ctx context.Context, shards []shard.ID) error
	// Freshness returns, at once, an upper bound for the age of what this node's replica of the shard holds. On a
	// follower that is the time since its leader last sent a commit index that the replica has applied by now; on
	// the leader, since a majority last confirmed its leadership at such an index. Both are measured on a monotonic
	// clock. known is false if that has not happened yet or there is no replica here.
	Freshness(id shard.ID) (age time.Duration, known bool)

	// Durable reports that storage has the shard's state up to and including index on disk. The part of the log that
	// recovery no longer needs may be dropped, except for entries that followers still need.
	Durable(id shard.ID, index uint64)
}

// MetaGroup is Raft in this node's replica of the meta group.
type MetaGroup interface {
	// ProposeMeta replicates a change of the cluster state, as Propose of Proposer does in shards. It returns
	// ErrNotProposed if this node does not lead the meta group.
	ProposeMeta(ctx context.Context, command []byte) (outcome []byte, err error)
	// LeadsMeta reports whether this node leads the meta group.
	LeadsMeta() bool
	// DurableMeta reports that the meta group's state up to and including index is saved. The log may be dropped up to
	// there.
	DurableMeta(index uint64)
}
