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
)

// Transport sends messages to the nodes that have the replicas they are addressed to.
type Transport interface {
	// Send returns at once. It owns the message from then on, and drops it when its queues are full. Pass each message
	// that arrives to Node.Receive. The message may wait so long for others to go with.
	Send(id GroupID, m *raftpb.Message, wait time.Duration)
	// PlaceOf returns the name of the node that has a replica, at once.
	PlaceOf(id GroupID, replica uint64) string
}

// SnapshotStore copies snapshots between replicas. Calls of one method for one Raft group are serial. An error of Make
// or Fetch is logged, and the call repeated when raft asks again; an error of Install ends the node.
type SnapshotStore interface {
	// Make returns a snapshot of the Raft group's state at its newest applied index or close to it.
	Make(ctx context.Context, id GroupID) (Snapshot, error)
	// Fetch copies the data of a snapshot from the node of replica from, and returns once it is durable here.
	Fetch(ctx context.Context, id GroupID, from uint64, s Snapshot) error
	// Install replaces the state by the fetched snapshot, and returns the new state once it is durable.
	Install(ctx context.Context, id GroupID, s Snapshot) (outbound.AppliedState, error)
}

// ShardConfig is one replica to run here.
type ShardConfig struct {
	Shard     shard.ID
	ReplicaID uint64
	// Founders are the replica ids that a new Raft group starts with, the same on each of them; none for a replica
	// that joins an existing one. It is ignored once the replica exists.
	Founders []uint64
	// Applied is the durable state that storage opened with.
	Applied outbound.AppliedState
}

// MetaConfig is the meta group's replica to run here; see ShardConfig.
type MetaConfig struct {
	ReplicaID uint64
	Founders  []uint64
	Applied   outbound.AppliedState
	Applier   inbound.MetaApplier
}

// Config is what a Node needs. Log, Applier, Clock, Timer and Entropy must be set.
type Config struct {
	Log     Log
	Applier inbound.Applier
	Clock   outbound.Clock
	Timer   outbound.Timer
	Entropy outbound.Entropy
	// Shards are the replicas at the start; Add and Remove change them.
	Shards []ShardConfig
	// Meta is nil on a node without a replica of the meta group.
	Meta *MetaConfig
	// Transport is nil on a node without peers.
	Transport Transport
	// Snapshots is nil on a node without peers.
	Snapshots SnapshotStore
	// LogLost is called when the log of a replica has lost entries that the replica had acknowledged. The replica has
	// stopped, also for later starts; another one must take its place, under a new id. It returns at once, and calls no method of the
	// Node. Nil means that nobody wants to know.
	LogLost func(id GroupID)
	// Apart is called, under the same rules, when a replica has committed entries that a majority has lost. It has stopped.
	Apart func(id GroupID)
	// Shortened is called, under the same rules, when a replica starts that is the only voter and whose log had lost its end.
	// It runs with what it has.
	Shortened func(id GroupID)
	// Observer may be nil.
	Observer Observer
	Logger   zerolog.Logger
	Limits   Limits
	// Workers is the number of goroutines that step Raft groups, and of those that apply entries; 0: one a processor,
	// at least 2.
	Workers int
	// MailboxEventsMax bounds the events that wait for one Raft group. Beyond it messages are dropped, and proposals
	// and reads refused; 0: 65,536.
	MailboxEventsMax int
	// LogBatchBytesMax bounds the entries merged into one write of the log; 0: 16 MiB.
	LogBatchBytesMax int
	// StopTimeout bounds the wait for proposals in flight when Run's context ends; 0: 5 s.
	StopTimeout time.Duration
}

func (c *Config) fill() error {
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
	if c.Apart == nil {
		c.Apart = func(GroupID) {}
	}
	if c.Shortened == nil {
		c.Shortened = func(GroupID) {}
	}
	if c.Observer == nil {
		c.Observer = silent{}
	}
	return c.Limits.fill()
}
