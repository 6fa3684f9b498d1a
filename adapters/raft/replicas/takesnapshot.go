package replicas

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// fenceTimeout bounds the wait for the writes that a snapshot must include.
const fenceTimeout = 10 * time.Second

// TakeSnapshot implements the method of outbound.Node with the same name.
func (m *Manager) TakeSnapshot(
	ctx context.Context, id shard.ID, omit shard.SealedSet, use func(outbound.ShardSnapshot, io.Reader) error,
) (err error) {
	if err := m.fence(ctx, id); err != nil {
		return err
	}
	made, err := m.snapshot(ctx, id)
	if err != nil {
		return fmt.Errorf("take snapshot of shard %v: %w", id, err)
	}
	request, err := m.c.Storage.OmitSealed(made.Manifest, omit)
	if err != nil {
		return err
	}
	data, err := m.c.Storage.OpenSnapshot(ctx, id, request)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, data.Close()) }()
	// A backup may be read for hours. Meanwhile the snapshot must not block one that another replica needs.
	m.c.Storage.ReleaseSnapshot(id, made.Manifest)
	made.State = outbound.AppliedState{Index: made.State.Index, Term: made.State.Term}
	return use(made, data)
}

// fence waits until the replica has applied every acknowledged write.
func (m *Manager) fence(ctx context.Context, id shard.ID) error {
	if _, here := m.raft.Shard(id); !here {
		return errNoReplica
	}
	ctx, cancel := context.WithTimeout(ctx, fenceTimeout)
	defer cancel()
	return m.raft.Fence(ctx, []shard.ID{id})
}
