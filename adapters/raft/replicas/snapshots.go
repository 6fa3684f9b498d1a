package replicas

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/raft/multiraft"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// snapshots copies the state of Raft groups between nodes. A shard's data has a connection of its own. The meta
// group's state is small: it is part of the manifest.
type snapshots struct{ m *Manager }

var _ multiraft.SnapshotStore = snapshots{}

// metaManifest is a whole snapshot of the meta group.
type metaManifest struct {
	Format  int             `json:"format"`
	LogTime time.Duration   `json:"log_time_ns"`
	State   json.RawMessage `json:"state"`
}

const metaManifestFormat = 1

var errNoReplica = fault.New(fault.Unavailable, "no_replica", "this node no longer has the replica")

// Make implements multiraft.SnapshotStore. It flushes first, so that the snapshot has everything that the shard has
// applied.
func (s snapshots) Make(ctx context.Context, group multiraft.GroupID) (multiraft.Snapshot, error) {
	id, isShard := group.Shard()
	if !isShard {
		return s.makeMeta()
	}
	made, err := s.m.snapshot(ctx, id)
	if err != nil {
		return multiraft.Snapshot{}, err
	}
	described, err := s.describe(group, made.State, made.Manifest)
	described.Bytes = uint64(made.TotalBytes())
	return described, err
}

// Renew implements multiraft.SnapshotStore. Opening a snapshot restarts its idle timer. A full disk needs the space
// of the copy, which a follower may never fetch; storage makes the next one only when it has room for it.
func (s snapshots) Renew(ctx context.Context, group multiraft.GroupID, made multiraft.Snapshot) bool {
	id, isShard := group.Shard()
	if !isShard {
		return true
	}
	if full := s.m.c.DiskFull; full != nil && full() {
		s.m.c.Storage.ReleaseSnapshot(id, made.Manifest)
		return false
	}
	data, err := s.m.c.Storage.OpenSnapshot(ctx, id, made.Manifest)
	return err == nil && data.Close() == nil
}

// snapshot makes a snapshot of everything that the shard has applied.
func (m *Manager) snapshot(ctx context.Context, id shard.ID) (outbound.ShardSnapshot, error) {
	if err := m.flush(ctx, id); err != nil {
		return outbound.ShardSnapshot{}, err
	}
	return m.c.Storage.MakeSnapshot(ctx, id)
}

// flush makes everything durable that the shard has applied.
func (m *Manager) flush(ctx context.Context, id shard.ID) error {
	m.c.Machine.Cut(id)
	durable, err := m.c.Storage.Flush(ctx, id)
	if err != nil {
		return fmt.Errorf("flush shard: %w", err)
	}
	m.raft.Durable(id, durable)
	return nil
}

func (s snapshots) makeMeta() (multiraft.Snapshot, error) {
	machine := s.m.meta.Load()
	if machine == nil {
		return multiraft.Snapshot{}, errNoReplica
	}
	state := (*machine).Applied()
	manifest, err := json.Marshal(metaManifest{
		Format: metaManifestFormat, LogTime: state.LogTime, State: state.Machine,
	})
	if err != nil {
		return multiraft.Snapshot{}, fmt.Errorf("encode meta snapshot: %w", err)
	}
	return s.describe(multiraft.MetaGroup, state, manifest)
}

// describe returns the snapshot with its Raft configuration: the founding one when none was applied since.
func (s snapshots) describe(
	group multiraft.GroupID, state outbound.AppliedState, manifest []byte,
) (multiraft.Snapshot, error) {
	if state.Membership == nil {
		stored, err := s.m.c.Log.Load(group)
		if err != nil {
			return multiraft.Snapshot{}, err
		}
		state.Membership = stored.Identity.Founding
	}
	return multiraft.Snapshot{
		Index: state.Index, Term: state.Term, Membership: state.Membership, Manifest: manifest,
	}, nil
}

// Fetch implements multiraft.SnapshotStore.
func (s snapshots) Fetch(ctx context.Context, group multiraft.GroupID, from uint64, offered multiraft.Snapshot) error {
	id, isShard := group.Shard()
	if !isShard {
		return nil
	}
	node, known := s.m.c.Locate(group, from)
	if !known {
		return fault.Newf(fault.Unavailable, "node_unknown",
			"the node of replica %d of shard %s is unknown here", from, id)
	}
	w, err := s.m.c.Storage.ReceiveSnapshot(ctx, id, offered.Manifest)
	if err != nil {
		return err
	}
	return s.m.c.Fetch(ctx, node, id, w.Request(), w)
}

// Install implements multiraft.SnapshotStore.
func (s snapshots) Install(
	ctx context.Context, group multiraft.GroupID, offered multiraft.Snapshot,
) (outbound.AppliedState, error) {
	id, isShard := group.Shard()
	if !isShard {
		return s.installMeta(ctx, offered)
	}
	state, err := s.m.c.Storage.InstallSnapshot(ctx, id, offered.Manifest)
	if err != nil {
		return outbound.AppliedState{}, err
	}
	return state, s.m.c.Machine.Restore(ctx, id, state)
}

func (s snapshots) installMeta(ctx context.Context, offered multiraft.Snapshot) (outbound.AppliedState, error) {
	var manifest metaManifest
	if err := json.Unmarshal(offered.Manifest, &manifest); err != nil || manifest.Format != metaManifestFormat {
		return outbound.AppliedState{}, fault.Newf(fault.Corrupt, "invalid_snapshot",
			"the meta snapshot has format %d; this program reads %d", manifest.Format, metaManifestFormat).
			WithCause(err)
	}
	machine := s.m.meta.Load()
	if machine == nil {
		return outbound.AppliedState{}, errNoReplica
	}
	state := outbound.AppliedState{
		Index: offered.Index, Term: offered.Term, LogTime: manifest.LogTime, Membership: offered.Membership,
		Machine: manifest.State,
	}
	return state, (*machine).Install(ctx, state)
}
