package replicas

import (
	"maps"
	"slices"
	"sync"

	"github.com/raftmetrics/raftmetrics/adapters/raft/multiraft"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// markedReplicas has Raft groups whose replica here has a defect, with the id of the replica if that is known. It is safe
// for concurrent use.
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
		Msg("the Raft log has lost its newest entries, as after a power cut or when an older copy of the disk was restored; the cluster replaces the replica")
	m.corrupt.add(group, 0)
}

// setApart adds a replica to Apart. It is called by the Raft node.
func (m *Manager) setApart(id multiraft.GroupID) {
	m.apart.add(raftGroup(id), 0)
}

// logShortened adds a replica to Shortened. It is called by the Raft node.
func (m *Manager) logShortened(id multiraft.GroupID) {
	group := raftGroup(id)
	m.c.Logger.Error().Stringer("raft_group", group).
		Msg("the Raft log has lost its newest entries, as after a power cut with a disk that does not keep what it reports as written; the only replica goes on with its data, and the newest samples may be lost")
	m.short.add(group, 0)
}

// Shortened returns, at once and in no order, the Raft groups whose only replica has started without the end of its log.
func (m *Manager) Shortened() []cluster.RaftGroup { return m.short.list() }

// Corrupt returns, at once and in no order, the Raft groups whose replica here is corrupt. They stay in the list until
// the cluster has replaced the replica.
func (m *Manager) Corrupt() []cluster.RaftGroup { return m.corrupt.list() }

// Apart returns, at once and in no order, the Raft groups whose replica here has stopped because it alone has acknowledged
// entries: a majority lost them. It is not replaced, so that they are not lost for good.
func (m *Manager) Apart() []cluster.RaftGroup { return m.apart.list() }
