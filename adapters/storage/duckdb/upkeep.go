package duckdb

import (
	"cmp"
	"context"
	"fmt"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/failure"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/plan"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// Upkeep returns, without blocking, the sealed files of all shards and the work that waits.
func (s *Store) Upkeep() (u cluster.Upkeep) {
	for _, r := range s.open() {
		state := s.stateOfFiles(r)
		u.SealedFiles += len(state.Sealed)
		for _, f := range state.Sealed {
			u.SealedBytes += f.File.Bytes
			if f.AwaitsErasure() {
				u.EraseBacklogBytes += f.File.Bytes
			}
		}
		u.SealBacklogBytes += state.SealBacklog()
		u.ScrubbedBytes += r.sealed.scrub.checkedBytes(state.Sealed)
	}
	return u
}

// RequestErasure has full compactions also copy the heads with deleted samples, until end is called. If statements keep
// a copy from replacing its head, only the next request makes another.
func (s *Store) RequestErasure() (end func()) {
	for _, r := range s.open() {
		r.wasErasureBlocked.Store(false)
	}
	s.erasures.Add(1)
	return func() { s.erasures.Add(-1) }
}

// CheckErased reports whether no file holds samples that users have deleted. If some do and maintenance can rewrite
// none of them, it returns the reason.
func (s *Store) CheckErased() (isErased bool, obstacle error) {
	for _, r := range s.open() {
		for _, obstacle = range r.erasureObstacles(s.stateOf(r)) {
			if obstacle == nil {
				return false, nil
			}
		}
	}
	return obstacle == nil, obstacle
}

// EraseDeleted rewrites the files of a shard that hold samples which users had deleted before its last flush. The error
// says why some are left.
func (s *Store) EraseDeleted(ctx context.Context, id shard.ID) error {
	ctx, end, err := s.begin(ctx)
	if err != nil {
		return err
	}
	defer end()
	r, err := s.usable(id)
	if err != nil {
		return err
	}
	if r.hasUnerasedSnapshot.Swap(false) {
		s.snapshots.ReleaseAll(id) // MakeSnapshot would return it again.
	}
	if !s.stateOfFiles(r).AwaitsErasure() {
		return nil
	}
	ctx, stopSharing := r.head.ShareProgress(ctx)
	defer stopSharing()
	r.maintaining.Lock()
	defer r.maintaining.Unlock()
	r.wasErasureBlocked.Store(false)
	for ctx.Err() == nil {
		step := plan.Next(s.stateOf(r), plan.Erasing)
		if step.Kind == plan.Rest {
			break
		}
		if err := s.takeStep(ctx, r, plan.Erasing); err != nil {
			return fmt.Errorf("erase shard %d: %w", id, err)
		}
		if step.Kind == plan.RewriteHead && !r.wasErasureBlocked.Load() {
			return cmp.Or(r.sealedObstacles(s.stateOf(r))...) // A new mark on the head is that of a later deletion.
		}
		if step.Kind == plan.RewriteHead {
			break
		}
	}
	state := s.stateOf(r)
	if !state.AwaitsErasure() {
		return nil
	}
	return cmp.Or(cmp.Or(r.erasureObstacles(state)...), context.Cause(ctx), error(errNoSpaceToErase))
}

var errNoSpaceToErase = failure.ErrDiskFull.WithKindAndMessage(fault.DiskFull,
	"deleted samples are still on the disk, because a copy of the head does not fit, or its last flush has failed")

// erasureObstacles returns for each file with deleted samples why it cannot be rewritten, or nil.
func (r *replica) erasureObstacles(state plan.State) (all []error) {
	if state.Head.HasDeleted && r.wasErasureBlocked.Load() {
		all = append(all, fault.Newf(fault.Unavailable, "not_flushed",
			"deleted samples are still on the disk, because a long query was reading shard %d", r.id))
	} else if state.Head.HasDeleted {
		var damage *fault.Error
		if d := r.head.Damage(); d != nil {
			damage = d.Fault(r.id)
		}
		all = append(all, r.erasureObstacle(damage, state.HeadBytesLacking()))
	}
	return append(all, r.sealedObstacles(state)...)
}

// sealedObstacles is erasureObstacles for the sealed files.
func (r *replica) sealedObstacles(state plan.State) (all []error) {
	for _, f := range state.Sealed {
		switch bad, isBad := r.sealed.bad.get(f.File); {
		case !f.AwaitsErasure():
		case f.NeedsReview:
			all = append(all, nil)
		case f.HasFailed && isBad:
			all = append(all, r.erasureObstacle(bad.err, 0))
		default:
			all = append(all, r.erasureObstacle(nil, state.BytesLacking(f)))
		}
	}
	return all
}

// erasureObstacle returns the error for a file that is damaged or whose copy lacks disk space, and otherwise nil.
func (r *replica) erasureObstacle(damage *fault.Error, bytesLacking int64) error {
	const prefix = "deleted samples are still on the disk, because "
	switch {
	case damage != nil:
		return damage.WithKindAndMessage(fault.Corrupt, prefix+damage.Message()+"; repair or delete those days")
	case bytesLacking > 0:
		return failure.ErrDiskFull.WithKindAndMessage(fault.DiskFull, fmt.Sprintf(
			"%sit is too full to rewrite a file of shard %d; free at least %d MiB", prefix, r.id, bytesLacking>>20+1))
	}
	return nil
}
