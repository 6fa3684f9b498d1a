package replicas

import (
	"maps"
	"slices"
	"sync"

	"github.com/raftmetrics/raftmetrics/adapters/raft/multiraft"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// markedReplicas is a set of Raft groups whose local replica is faulty, with the replica's id if known. It is safe for
// concurrent use.
type markedReplicas struct {
	mu struct {
		sync.Mutex
		groups map[cluster.RaftGroup]cluster.ReplicaID
	}
}

// add adds a replica; id 0 is unknown.
func (c *markedReplicas) add(g cluster.RaftGroup, id cluster.ReplicaID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.mu.groups == nil {
		c.mu.groups = map[cluster.RaftGroup]cluster.ReplicaID{}
	}
	c.mu.groups[g] = max(c.mu.groups[g], id)
}

// id returns the id of the marked replica, 0 when there is none or its id is unknown.
func (c *markedReplicas) id(g cluster.RaftGroup) cluster.ReplicaID {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.mu.groups[g]
}

func (c *markedReplicas) has(g cluster.RaftGroup) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	_, has := c.mu.groups[g]
	return has
}

func (c *markedReplicas) list() []cluster.RaftGroup {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Collect(maps.Keys(c.mu.groups))
}

func (c *markedReplicas) remove(g cluster.RaftGroup) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.mu.groups, g)
}

// MarkCorrupt adds the shard's replica to Corrupt: storage found its data corrupt. It does not wait for Host or
// Destroy, so storage may call it from within them.
func (m *Manager) MarkCorrupt(id shard.ID) { m.corrupt.add(cluster.ShardGroup(id), 0) }

// logLost adds a replica to Corrupt: its log lost entries that it had acknowledged. It is called by the Raft node.
func (m *Manager) logLost(id multiraft.GroupID) {
	group := raftGroup(id)
	m.c.Logger.Error().Stringer("raft_group", group).
		Msg("the Raft log has lost its newest entries, as after a power cut or when an older copy of the disk was " +
			"restored; the cluster replaces the replica")
	m.corrupt.add(group, 0)
}

// applyFailed adds a replica to Corrupt: it has stopped at an entry that needs corrupt data. It is called by the Raft
// node.
func (m *Manager) applyFailed(id multiraft.GroupID, err error) {
	group := raftGroup(id)
	m.c.Logger.Error().Err(err).Stringer("raft_group", group).
		Msg("the replica has stopped because its data is corrupt: a cluster replaces it, a single node needs a backup")
	m.corrupt.add(group, 0)
}

// markDiverged adds a replica to Diverged. It is called by the Raft node.
func (m *Manager) markDiverged(id multiraft.GroupID) {
	group := raftGroup(id)
	m.diverged.add(group, 0)
	if group.Meta {
		return
	}
	if err := m.c.Meta.SaveDiverged(group.Shard); err != nil {
		m.c.Logger.Error().Err(err).Stringer("raft_group", group).
			Msg("cannot mark the replica as diverged; copy DATA_DIR before this node restarts")
	}
}

// holdsLastCopy reports whether the replica alone has acknowledged samples. It is neither destroyed nor started again,
// since a leader's snapshot would overwrite them.
func (m *Manager) holdsLastCopy(group cluster.RaftGroup) bool {
	return !group.Meta && m.diverged.has(group)
}

// logTailLost adds a replica to TailLost. It is called by the Raft node.
func (m *Manager) logTailLost(id multiraft.GroupID) {
	group := raftGroup(id)
	m.c.Logger.Error().Stringer("raft_group", group).
		Msg("the Raft log has lost its newest entries, as after a power loss on a disk that ignores fsync; " +
			"the only replica continues with its data, and the newest samples may be lost")
	m.tailLost.add(group, 0)
}

// TailLost returns the Raft groups whose only replica started without the tail of its log, unordered. It does not
// block.
func (m *Manager) TailLost() []cluster.RaftGroup { return m.tailLost.list() }

// Corrupt returns the Raft groups whose local replica is corrupt, unordered. It does not block. They stay in the list
// until the cluster has replaced the replica.
func (m *Manager) Corrupt() []cluster.RaftGroup { return m.corrupt.list() }

// Diverged returns the Raft groups whose local replica has stopped because it holds acknowledged entries that the
// quorum lost, unordered. It does not block. Such a replica is not replaced, so that the entries are not lost for good.
func (m *Manager) Diverged() []cluster.RaftGroup { return m.diverged.list() }
