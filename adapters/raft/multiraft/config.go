package multiraft

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"time"

	"github.com/rs/zerolog"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/ports/progress"
)

// Transport sends messages to the nodes that have the replicas they are addressed to.
type Transport interface {
	// Send does not block. It takes ownership of the message and drops it when its queues are full. It may delay the
	// message by up to wait, to batch it with others. Pass each incoming message to Node.Receive.
	Send(id GroupID, m *raftpb.Message, wait time.Duration)
	// NodeOf returns the name of the node that hosts a replica. It does not block.
	NodeOf(id GroupID, replica uint64) string
}

// SnapshotStore copies snapshots between replicas. Calls of one method for one Raft group are serial. An error from
// Make or Fetch is logged, and the call is retried when raft repeats its request; an error from Install stops the node.
type SnapshotStore interface {
	// Make returns a snapshot of the Raft group's state at its newest applied index or close to it.
	Make(ctx context.Context, id GroupID) (Snapshot, error)
	// Renew postpones the expiry of a snapshot that Make returned. It reports whether the data still exists.
	Renew(ctx context.Context, id GroupID, s Snapshot) bool
	// Fetch copies the data of a snapshot from the node of replica from, and returns once it is durable here.
	Fetch(ctx context.Context, id GroupID, from uint64, s Snapshot) error
	// Install replaces the state by the fetched snapshot, and returns the new state once it is durable.
	Install(ctx context.Context, id GroupID, s Snapshot) (outbound.AppliedState, error)
}

// ShardConfig configures a shard replica on this node.
type ShardConfig struct {
	Shard     shard.ID
	ReplicaID uint64
	// Founders are the replica ids that a new Raft group starts with, the same on each of them. It is empty for a
	// replica that joins an existing group, and ignored once the replica exists.
	Founders []uint64
	// Applied is the durable state that storage opened with.
	Applied outbound.AppliedState
}

// MetaConfig configures this node's replica of the meta group; see ShardConfig.
type MetaConfig struct {
	ReplicaID uint64
	Founders  []uint64
	Applied   outbound.AppliedState
	Applier   inbound.MetaApplier
}

// Config configures a Node. Log, Applier, Clock, Timer and Entropy must be set.
type Config struct {
	Log     Log
	Applier inbound.Applier
	Clock   outbound.Clock
	Timer   outbound.Timer
	Entropy outbound.Entropy
	// Shards are the initial replicas; Add and Remove change them.
	Shards []ShardConfig
	// Meta is nil on a node without a replica of the meta group.
	Meta *MetaConfig
	// Transport is nil on a node without peers.
	Transport Transport
	// Snapshots is nil on a node without peers.
	Snapshots SnapshotStore
	// LogLost is called when a replica's log has lost entries that the replica had acknowledged. The replica has
	// stopped for good and must be replaced under a new id. The callback must not block or call methods of the Node. It
	// may be nil.
	LogLost func(id GroupID)
	// Diverged is called, under the same rules, when a replica has committed entries that the quorum has lost. The
	// replica has stopped. The callback may take the time to record that on disk.
	Diverged func(id GroupID)
	// TailLost is called, under the same rules, when a sole voter starts with a log that has lost its tail. The replica
	// runs with the data that remains.
	TailLost func(id GroupID)
	// Corrupt is called, under the same rules, when the state machine of a shard has failed with an error of kind
	// Corrupt. The replica has been removed, as by Remove, and must be replaced under a new id.
	Corrupt func(id GroupID, err error)
	// Watchdog watches the steps of the Raft groups, and what they apply. It may be nil.
	Watchdog progress.Watchdog
	// Observer may be nil.
	Observer Observer
	Logger   zerolog.Logger
	Limits   Limits
	// RetainedBytesMax bounds the entries that stay in the logs of all shards, once storage has them on disk, for
	// replicas that are absent or catching up. Each shard gets an equal part. For a replica that catches up by a
	// snapshot, the bound is at least the size of that snapshot.
	RetainedBytesMax uint64
	// DiskShort reports, at once, whether the disk has no room for such entries. Nil means never.
	DiskShort func() bool
	// Impaired reports, without blocking, whether a replica's node has a failed disk or hangs. Nil means never.
	Impaired func(id GroupID, replica uint64) bool
	// OutOfMemory reports, without blocking, whether the node has no memory for more entries, and cannot free any. The
	// followers of shards are suspended meanwhile. Nil means never.
	OutOfMemory func() bool
	// Pace is called before a shard's follower that is catching up applies more entries. It may block, which delays no
	// other Raft group, and must return when ctx ends. It may be nil.
	Pace func(ctx context.Context)
	// Workers is the number of goroutines that step Raft groups, and also the number that apply entries. The default is
	// one per CPU, and at least 2.
	Workers int
	// MailboxEventsMax bounds the events queued for one Raft group. Beyond it, messages are dropped and proposals and
	// reads are rejected. The default is 65,536.
	MailboxEventsMax int
	// LogBatchBytesMax bounds the entries batched into one log write. The default is 16 MiB.
	LogBatchBytesMax int
	// StopTimeout bounds the wait for proposals in flight when Run's context ends. The default is 5 s.
	StopTimeout time.Duration
}

func (c *Config) validate() error {
	if c.Log == nil || c.Applier == nil || c.Clock == nil || c.Timer == nil || c.Entropy == nil {
		return errors.New("check replication config: Log, Applier, Clock, Timer and Entropy are needed")
	}
	if c.Workers < 0 || c.MailboxEventsMax < 0 || c.LogBatchBytesMax < 0 || c.StopTimeout < 0 {
		return errors.New("check replication config: a bound is negative")
	}
	seen := map[shard.ID]bool{}
	for _, s := range c.Shards {
		if s.ReplicaID == 0 || seen[s.Shard] {
			return fmt.Errorf("check replication config: shard %s occurs twice or has no replica id", s.Shard)
		}
		seen[s.Shard] = true
	}
	if c.Workers == 0 {
		c.Workers = max(2, runtime.GOMAXPROCS(0))
	}
	if c.MailboxEventsMax == 0 {
		c.MailboxEventsMax = 1 << 16
	}
	if c.LogBatchBytesMax == 0 {
		c.LogBatchBytesMax = 16 << 20
	}
	if c.StopTimeout == 0 {
		c.StopTimeout = 5 * time.Second
	}
	if c.LogLost == nil {
		c.LogLost = func(GroupID) {}
	}
	if c.Diverged == nil {
		c.Diverged = func(GroupID) {}
	}
	if c.Corrupt == nil {
		c.Corrupt = func(GroupID, error) {}
	}
	if c.TailLost == nil {
		c.TailLost = func(GroupID) {}
	}
	if c.OutOfMemory == nil {
		c.OutOfMemory = func() bool { return false }
	}
	if c.Impaired == nil {
		c.Impaired = func(GroupID, uint64) bool { return false }
	}
	if c.Observer == nil {
		c.Observer = nopObserver{}
	}
	return c.Limits.validate()
}
