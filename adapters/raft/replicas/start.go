package replicas

import (
	"context"
	"fmt"

	"github.com/raftmetrics/raftmetrics/adapters/raft/multiraft"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const singleNodeAdvice = "restore DATA_DIR from a backup, or save its intact parts with raftmetrics recover"

// Start implements outbound.ReplicaManager.
func (m *Manager) Start(
	ctx context.Context, group cluster.RaftGroup, id cluster.ReplicaID, founding []cluster.ReplicaID,
) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.mu.running[group] == id || m.holdsLastCopy(group) {
		return nil
	}
	stored, err := m.c.Log.Load(groupID(group))
	if fault.KindOf(err) == fault.Corrupt {
		return ErrLogUnreadable.WithCause(err)
	}
	if err != nil {
		return fmt.Errorf("load log: %w", err)
	}
	have := cluster.ReplicaID(stored.Identity.ReplicaID)
	if have == 0 {
		have = m.corrupt.id(group) // it has no log any more
	}
	switch {
	case have == id && m.corrupt.has(group):
		return nil // the cluster replaces it under another id
	case have != 0 && have != id:
		if err := m.destroy(ctx, group); err != nil {
			return err
		}
		stored = multiraft.LogState{}
	}
	founders := make([]uint64, len(founding))
	for i, f := range founding {
		founders[i] = uint64(f)
	}
	if m.c.RecreateLogs && stored.Identity.ReplicaID == 0 {
		if err := m.recreateLog(group, uint64(id), founders); err != nil {
			return err
		}
	}
	if group.Meta {
		err = m.startMeta(ctx, uint64(id), founders, stored)
	} else {
		err = m.startShard(ctx, group.Shard, uint64(id), founders, stored)
	}
	if fault.KindOf(err) == fault.Corrupt && !m.c.SingleNode {
		m.corrupt.add(group, id)
	}
	if err != nil {
		return err
	}
	m.mu.running[group] = id
	m.corrupt.remove(group)
	m.c.Logger.Debug().Stringer("raft_group", group).Uint64("replica", uint64(id)).Msg("replica started")
	return nil
}

func (m *Manager) startShard(
	ctx context.Context, id shard.ID, replica uint64, founders []uint64, stored multiraft.LogState,
) error {
	state, err := m.openShard(ctx, id, founders, stored)
	if err != nil {
		return fmt.Errorf("open storage: %w", err)
	}
	m.mu.opened[id] = state
	if state, err = m.finishInstall(ctx, id, state, stored); err != nil {
		return err
	}
	m.mu.opened[id] = state
	if stored.Identity.ReplicaID != 0 && isBehind(state, stored) {
		if m.c.SingleNode {
			return fault.Newf(fault.Corrupt, "shard_behind_log",
				"shard %v has its data up to entry %d, but its log starts after entry %d; "+singleNodeAdvice,
				id, state.Index, stored.Truncated.Index)
		}
		return fault.New(fault.Corrupt, "shard_behind_log",
			"the replica lost data that its log no longer has; the cluster replaces the replica")
	}
	if err := m.c.Machine.Restore(ctx, id, state); err != nil {
		return fmt.Errorf("restore: %w", err)
	}
	m.mu.replayed += stored.Last - min(stored.Last, max(state.Index, stored.Truncated.Index))
	err = m.raft.Add(multiraft.ShardConfig{Shard: id, ReplicaID: replica, Founders: founders, Applied: state})
	if err == nil {
		delete(m.mu.opened, id)
	}
	return err
}

// isBehind reports whether entries are missing between the stored data and the start of the log. A new replica has no
// data, and its log is empty or starts at entry 1.
func isBehind(state outbound.AppliedState, stored multiraft.LogState) bool {
	return state.Index < stored.Truncated.Index && (state.Index > 0 || stored.Truncated.Index > 1)
}

// finishInstall installs a snapshot when a crash came after the reset of the log and before the install.
func (m *Manager) finishInstall(
	ctx context.Context, id shard.ID, state outbound.AppliedState, stored multiraft.LogState,
) (outbound.AppliedState, error) {
	if state.Index >= stored.Truncated.Index {
		return state, nil
	}
	received, found, err := m.c.Storage.ReceivedSnapshot(ctx, id)
	if err != nil || !found || received.State.Index < stored.Truncated.Index {
		return state, err
	}
	return m.c.Storage.InstallSnapshot(ctx, id, received.Manifest)
}

// canRefill reports whether a replica may start again without its data: it has other replicas, and its log has never
// dropped an entry. The log of an only replica proves nothing, because a restore gives old data a new log.
func canRefill(founders []uint64, stored multiraft.LogState) bool {
	hasPeers := len(founders) > 1 || len(stored.Identity.Founding) == 0
	return stored.Identity.ReplicaID != 0 && stored.Truncated.Index <= 1 && hasPeers
}

// openShard opens the shard's storage. Corrupt data stays in place, unless the replica can be refilled.
func (m *Manager) openShard(
	ctx context.Context, id shard.ID, founders []uint64, stored multiraft.LogState,
) (outbound.AppliedState, error) {
	if state, open := m.mu.opened[id]; open {
		return state, nil
	}
	state, err := m.c.Storage.Open(ctx, id)
	if fault.KindOf(err) != fault.Corrupt {
		return state, err
	}
	if m.c.SingleNode {
		return state, fmt.Errorf("%w; "+singleNodeAdvice, err)
	}
	if !canRefill(founders, stored) {
		return state, err
	}
	m.c.Logger.Error().Err(err).Stringer("shard", id).Msg("the shard's data is corrupt; it is set aside")
	if err := m.c.Storage.Quarantine(ctx, id); err != nil {
		return outbound.AppliedState{}, err
	}
	return m.c.Storage.Open(ctx, id)
}

func (m *Manager) startMeta(ctx context.Context, replica uint64, founders []uint64, stored multiraft.LogState) error {
	state, err := m.c.Meta.LoadMeta(ctx)
	if err != nil {
		return err
	}
	// A founder may restart before it has applied anything, and after the placement has changed.
	if state.Machine == nil && (len(founders) > 0 || stored.Identity.Founding != nil) {
		state.Machine = m.c.Founding
	}
	machine, err := m.c.NewMetaMachine(state)
	if err != nil {
		return err
	}
	m.meta.Store(&machine)
	return m.raft.AddMeta(multiraft.MetaConfig{
		ReplicaID: replica, Founders: founders, Applied: state, Applier: machine,
	})
}
