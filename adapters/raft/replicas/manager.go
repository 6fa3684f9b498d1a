// Package replicas starts and destroys the replicas of one node. It keeps the four parts of a replica consistent: its
// Raft log, its stored data, its state machine and its Raft group.
//
// New builds a Manager with the node's multiraft.Node. Start runs a replica: it opens the data, completes an
// interrupted snapshot install, restores the state machine and only then adds the replica to Raft. Destroy removes the
// log last, so that a restart finds a replica that was destroyed halfway.
//
// A replica that lost data must not continue under its id, because it may have voted or acknowledged entries that it
// no longer has. Corrupt lists such replicas until the cluster replaces them under new ids. start.go has these rules,
// snapshots.go copies state between nodes, and log.go recognises a lost log.
package replicas

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/rs/zerolog"

	"github.com/raftmetrics/raftmetrics/adapters/raft/multiraft"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// Log is the log of all Raft groups of the node.
type Log interface {
	multiraft.Log
	// Groups returns the Raft groups that have a log, with the ids of their replicas.
	Groups() (map[multiraft.GroupID]uint64, error)
}

// Storage stores the data of the shards.
type Storage interface {
	outbound.ShardKeeper
	outbound.Snapshots
	// AwaitMemory is that of outbound.ShardWriter.
	AwaitMemory(ctx context.Context, bytes int) error
}

// StateMachine applies the entries of the shards.
type StateMachine interface {
	inbound.Applier
	// Restore makes the machine continue from the shard's stored state.
	Restore(ctx context.Context, id shard.ID, state outbound.AppliedState) error
	// Cut freezes what the shard has applied, so that it can be flushed.
	Cut(id shard.ID) bool
	// Forget removes the shard. Nothing is applied to it at the same time.
	Forget(id shard.ID)
}

// MetaStore stores the state of the meta group, and which shards have diverged.
type MetaStore interface {
	outbound.StateStore
	// ForgetMeta removes what SaveMeta stored.
	ForgetMeta() error
	// SaveDiverged durably marks the replica of a shard as diverged.
	SaveDiverged(id shard.ID) error
	// Diverged returns the marked shards.
	Diverged() ([]shard.ID, error)
}

// MetaMachine applies the entries of the meta group.
type MetaMachine interface {
	inbound.MetaApplier
	// Applied returns the durable state.
	Applied() outbound.AppliedState
	// Install replaces the state, durable on return.
	Install(ctx context.Context, state outbound.AppliedState) error
}

// Config configures a Manager. All fields but the last two must be set.
type Config struct {
	// Raft configures the Raft node. New sets its Log, Applier, Snapshots, LogLost, Diverged, TailLost and Corrupt.
	Raft    multiraft.Config
	Log     Log
	Storage Storage
	Eraser  outbound.Eraser // nil if Storage has no files
	Machine StateMachine
	Meta    MetaStore
	// NewMetaMachine returns a state machine of the meta group that continues from state.
	NewMetaMachine func(state outbound.AppliedState) (MetaMachine, error)
	// Founding is the encoded cluster state that the meta group starts from.
	Founding []byte
	// Locate returns the node of a replica, false when it is unknown.
	Locate func(group multiraft.GroupID, replica uint64) (cluster.NodeID, bool)
	// Fetch copies a snapshot of a shard from another node to w, and commits or aborts w.
	Fetch  func(ctx context.Context, from cluster.NodeID, id shard.ID, manifest []byte, w outbound.SnapshotWriter) error
	Logger zerolog.Logger
	// DiskFull reports, at once, whether writes are rejected for lack of disk space. Nil means never.
	DiskFull func() bool
	// SingleNode is set when no other node has replicas. A replica that lost data cannot be replaced then.
	SingleNode bool
	// RecreateLogs gives a replica without a log a new one that continues its data. Only a single node may do so: in
	// a cluster, the lost log may have had votes that other replicas rely on.
	RecreateLogs bool
}

// Manager runs the replicas of one node. It is safe for concurrent use.
type Manager struct {
	c        Config
	raft     *multiraft.Node
	corrupt  markedReplicas
	diverged markedReplicas
	tailLost markedReplicas
	// meta is nil when the node is not a member of the meta group. It is not under mu: Raft installs snapshots through
	// it, and the holder of mu may be waiting for Raft.
	meta atomic.Pointer[MetaMachine]
	mu   struct {
		sync.Mutex // held while replicas start and stop
		running    map[cluster.RaftGroup]cluster.ReplicaID
		replayed   uint64
		// opened has the shards whose start failed after their storage was opened, for the next attempt.
		opened map[shard.ID]outbound.AppliedState
	}
}

var _ outbound.ReplicaManager = (*Manager)(nil)

// New returns a Manager without running replicas. Run the node that Raft returns.
func New(c Config) (*Manager, error) {
	m := &Manager{c: c}
	m.mu.running = map[cluster.RaftGroup]cluster.ReplicaID{}
	m.mu.opened = map[shard.ID]outbound.AppliedState{}
	c.Raft.Log, c.Raft.Applier, c.Raft.Snapshots, c.Raft.LogLost = c.Log, c.Machine, snapshots{m}, m.logLost
	c.Raft.Diverged, c.Raft.TailLost, c.Raft.Pace = m.markDiverged, m.logTailLost, m.awaitMemory
	c.Raft.Corrupt = m.applyFailed
	diverged, err := c.Meta.Diverged()
	if err != nil {
		return nil, err
	}
	for _, id := range diverged {
		m.diverged.add(cluster.ShardGroup(id), 0)
	}
	m.raft, err = multiraft.New(c.Raft)
	return m, err
}

// Raft returns the Raft node that runs the replicas.
func (m *Manager) Raft() *multiraft.Node { return m.raft }

// Replayed returns how many log entries the started replicas had to apply again, because their stored data did not
// have them yet.
func (m *Manager) Replayed() uint64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.mu.replayed
}

// Destroy implements outbound.ReplicaManager.
func (m *Manager) Destroy(ctx context.Context, group cluster.RaftGroup) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.holdsLastCopy(group) {
		return nil
	}
	return m.destroy(ctx, group)
}

// destroy stops a replica and removes its data, then its log. The log is last, because Replicas lists the replicas that
// have one: after a crash the caller finds the replica again and repeats the call.
func (m *Manager) destroy(ctx context.Context, group cluster.RaftGroup) error {
	m.raft.Remove(groupID(group))
	delete(m.mu.running, group)
	m.diverged.remove(group)
	m.tailLost.remove(group)
	if group.Meta {
		m.meta.Store(nil)
		if err := m.c.Meta.ForgetMeta(); err != nil {
			return err
		}
	} else {
		m.c.Machine.Forget(group.Shard)
		delete(m.mu.opened, group.Shard)
		dispose := m.c.Storage.Destroy
		if m.corrupt.has(group) {
			dispose = m.c.Storage.Quarantine // The other replicas may have damage that no read has met yet.
		}
		if err := dispose(ctx, group.Shard); err != nil {
			return fmt.Errorf("destroy storage: %w", err)
		}
	}
	m.corrupt.remove(group)
	if err := m.raft.DestroyLog(groupID(group)); err != nil {
		return err
	}
	m.c.Logger.Debug().Stringer("raft_group", group).Msg("replica destroyed")
	return nil
}

// Replicas implements outbound.ReplicaManager.
func (m *Manager) Replicas() map[cluster.RaftGroup]cluster.ReplicaID {
	ids, err := m.c.Log.Groups()
	if err != nil {
		m.c.Logger.Error().Err(err).Msg("cannot list the replicas in the Raft log")
	}
	hosted := map[cluster.RaftGroup]cluster.ReplicaID{}
	for g, id := range ids {
		hosted[raftGroup(g)] = cluster.ReplicaID(id)
	}
	return hosted
}

func raftGroup(g multiraft.GroupID) cluster.RaftGroup {
	if id, ok := g.Shard(); ok {
		return cluster.ShardGroup(id)
	}
	return cluster.MetaGroup()
}

func groupID(g cluster.RaftGroup) multiraft.GroupID {
	if g.Meta {
		return multiraft.MetaGroup
	}
	return multiraft.GroupOf(g.Shard)
}
