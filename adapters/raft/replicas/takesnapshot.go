package replicas

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	// fenceTimeout bounds the wait for the writes that a snapshot must include.
	fenceTimeout = 10 * time.Second
	// erasureMax bounds the erasure before a snapshot. The reader of a backup gives up after 15 minutes of silence.
	erasureMax = 10 * time.Minute
)

var errErasureSlow = fault.Newf(fault.Unavailable, "not_flushed",
	"deleted samples are still on the disk, because erasing them takes longer than %v", erasureMax)

// TakeSnapshot implements the method of outbound.Node with the same name.
func (m *Manager) TakeSnapshot(
	ctx context.Context, id shard.ID, omit shard.SealedSet, use func(outbound.ShardSnapshot, io.Reader) error,
) (err error) {
	if err := m.fence(ctx, id); err != nil {
		return err
	}
	if err := m.flush(ctx, id); err != nil {
		return fmt.Errorf("take snapshot of shard %v: %w", id, err)
	}
	unerased := m.erase(ctx, id)
	made, err := m.c.Storage.MakeSnapshot(ctx, id)
	if err != nil {
		return fmt.Errorf("take snapshot of shard %v: %w", id, err)
	}
	made.Unerased = unerased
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

// erase removes deleted samples from the files of a shard. It returns why some are left, or "".
func (m *Manager) erase(ctx context.Context, id shard.ID) string {
	if m.c.Eraser == nil {
		return ""
	}
	ctx, cancel := context.WithTimeoutCause(ctx, erasureMax, errErasureSlow)
	defer cancel()
	if err := m.c.Eraser.EraseDeleted(ctx, id); err != nil {
		return fault.From(cmp.Or(context.Cause(ctx), err)).Message()
	}
	return ""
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
