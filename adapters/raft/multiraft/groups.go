package multiraft

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// groupSet is the set of Raft groups with a local replica. It is immutable: adding or removing a group replaces it.
type groupSet struct {
	list []*group // ascending by id
	byID map[GroupID]*group
}

func newGroupSet(list []*group) *groupSet {
	slices.SortFunc(list, func(a, b *group) int { return cmp.Compare(a.id, b.id) })
	h := &groupSet{list: list, byID: make(map[GroupID]*group, len(list))}
	for _, g := range list {
		h.byID[g.id] = g
	}
	return h
}

// group returns the local replica of a Raft group, or nil if there is none.
func (n *Node) group(id GroupID) *group { return n.groups.Load().byID[id] }

// replicaSpec holds the parameters for starting a replica.
type replicaSpec struct {
	group    GroupID
	id       uint64
	founders []uint64
	applied  outbound.AppliedState
	apply    applyFunc
}

// applyFunc passes entries to a state machine.
type applyFunc func(ctx context.Context, entries []inbound.Entry) ([][]byte, error)

func (n *Node) shardSpec(c ShardConfig) replicaSpec {
	return replicaSpec{
		group: GroupOf(c.Shard), id: c.ReplicaID, founders: c.Founders, applied: c.Applied,
		apply: func(ctx context.Context, entries []inbound.Entry) ([][]byte, error) {
			return n.cfg.Applier.Apply(ctx, c.Shard, entries)
		},
	}
}

func metaSpec(c MetaConfig) replicaSpec {
	return replicaSpec{
		group: MetaGroup, id: c.ReplicaID, founders: c.Founders, applied: c.Applied, apply: c.Applier.ApplyMeta,
	}
}

// Add starts the replica of one more shard. Errors are those of New, and Conflict when the shard has a replica here.
func (n *Node) Add(c ShardConfig) error { return n.start([]replicaSpec{n.shardSpec(c)}) }

// AddMeta starts the replica of the meta group. Errors are those of New, and Conflict when it runs already.
func (n *Node) AddMeta(c MetaConfig) error { return n.start([]replicaSpec{metaSpec(c)}) }

// Remove stops the replica of a Raft group. Once it returns, the node no longer touches the group's log or state
// machine; stored data is kept. Waiting callers get ErrAmbiguous. The state machine itself must not call it. Remove
// does nothing if there is no such replica.
func (n *Node) Remove(id GroupID) {
	n.changing.Lock()
	defer n.changing.Unlock()
	if g := n.group(id); g != nil {
		n.removeLocked(g)
	}
}

// removeLocked is Remove for a running replica. The caller holds n.changing.
func (n *Node) removeLocked(g *group) {
	n.groups.Store(newGroupSet(slices.DeleteFunc(slices.Clone(n.groups.Load().list), func(have *group) bool {
		return have == g
	})))
	g.close()
	// Wait for the step, the log's write and read, and the apply that started before close.
	for _, busy := range []interface {
		Lock()
		Unlock()
	}{&g.stepping, &n.log.writing, &g.loading, &g.applying} {
		busy.Lock()
		busy.Unlock() //nolint:staticcheck // locking it is the wait
	}
	g.stepLoop.Close()
	g.applyLoop.Close()
}

// DestroyLog deletes the log of a Raft group after Remove, so that another replica of it can be created here. The error
// is Conflict while the replica runs.
func (n *Node) DestroyLog(id GroupID) error {
	n.changing.Lock()
	defer n.changing.Unlock()
	if n.group(id) != nil {
		return fault.Newf(fault.Conflict, "replica_hosted", "a replica of %s runs here", id)
	}
	return n.log.writeNow([]LogWrite{{Group: id, Destroy: true}}, "destroy log")
}

// start recovers and starts replicas. It first creates the logs of new ones.
func (n *Node) start(replicas []replicaSpec) error {
	n.changing.Lock()
	defer n.changing.Unlock()
	for _, r := range replicas {
		if n.group(r.group) != nil {
			return fault.Newf(fault.Conflict, "replica_hosted", "a replica of %s runs here already", r.group)
		}
		if r.id == 0 {
			return fault.Newf(fault.Internal, "no_replica_id", "the replica of %s has no id", r.group)
		}
	}
	if err := n.createMissing(replicas); err != nil {
		return err
	}
	groups, err := n.recover(replicas)
	if err != nil {
		return err
	}
	n.groups.Store(newGroupSet(append(slices.Clone(n.groups.Load().list), groups...)))
	for _, g := range groups {
		g.wake()
	}
	return nil
}

// createMissing creates the logs of new replicas, in one write.
func (n *Node) createMissing(replicas []replicaSpec) error {
	var writes []LogWrite
	for _, r := range replicas {
		stored, err := n.cfg.Log.Load(r.group)
		if err != nil {
			return fmt.Errorf("load log of %s: %w", r.group, err)
		}
		have := stored.Identity.ReplicaID
		switch {
		case have == r.id:
		case have != 0:
			return fault.Newf(fault.Conflict, "replica_mismatch",
				"the log of %s belongs to replica %d, not %d", r.group, have, r.id)
		case r.applied.Index > 0:
			return fault.Newf(fault.Corrupt, "log_lost",
				"the log of %s is lost: storage is at index %d, but there is no log", r.group, r.applied.Index)
		case len(r.founders) == 0:
			writes = append(writes, CreateJoiner(r.group, r.id))
		default:
			founding, err := Membership(r.founders...)
			if err != nil {
				return err
			}
			writes = append(writes, CreateFounder(r.group, r.id, founding))
		}
	}
	return n.log.writeNow(writes, "create logs")
}

// recover aligns the logs with the states of the state machines and builds the cores.
func (n *Node) recover(replicas []replicaSpec) ([]*group, error) {
	var writes []LogWrite
	recoveries := make([]Recovery, len(replicas))
	for i, r := range replicas {
		s := &r.applied
		rec, err := Recover(n.cfg.Log, r.group, AppliedPoint{
			LogPoint: LogPoint{Index: s.Index, Term: s.Term}, LogTime: s.LogTime, Membership: s.Membership,
		})
		if err != nil {
			return nil, err
		}
		if !rec.Write.IsEmpty() {
			writes = append(writes, rec.Write)
		}
		recoveries[i] = rec
	}
	if err := n.log.writeNow(writes, "align logs"); err != nil {
		return nil, err
	}
	groups := make([]*group, len(replicas))
	for i, r := range replicas {
		if recoveries[i].TailLost {
			n.cfg.TailLost(r.group)
		}
		core, err := NewReplica(ReplicaConfig{
			Group: r.group, Log: n.cfg.Log, Recovery: recoveries[i], ReadNonce: n.cfg.Entropy.Uint64(),
			RetentionBudget: func() uint64 { return n.retentionBudget(r.group) },
			DiskShort:       n.cfg.DiskShort,
			Impaired:        func(replica uint64) bool { return n.cfg.Impaired(r.group, replica) },
			OutOfMemory:     func() bool { return r.group != MetaGroup && n.cfg.OutOfMemory() },
			Limits:          n.cfg.Limits, Logger: raftLogger{
				n.cfg.Logger.With().Stringer("raft_group", r.group).Logger(),
			},
		})
		if err != nil {
			return nil, err
		}
		groups[i] = newGroup(n, r, core)
	}
	return groups, nil
}

// retentionBudget returns a Raft group's part of RetainedBytesMax. The meta group gets none: its snapshot is tiny.
func (n *Node) retentionBudget(id GroupID) uint64 {
	if id == MetaGroup {
		return 0
	}
	set := n.groups.Load()
	shards := len(set.list)
	if set.byID[MetaGroup] != nil {
		shards--
	}
	return n.cfg.RetainedBytesMax / uint64(max(1, shards))
}

// shardOf returns the shard of a Raft group, which must not be the meta group.
func shardOf(g *group) shard.ID {
	id, _ := g.id.Shard()
	return id
}
