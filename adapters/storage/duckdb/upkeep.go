package duckdb

import (
	"fmt"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/failure"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/plan"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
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

// CheckErased reports whether no sealed file holds deleted samples. If some do and maintenance can rewrite none of
// them, it returns the reason.
func (s *Store) CheckErased() (isErased bool, obstacle error) {
	for _, r := range s.open() {
		state := s.stateOf(r)
		for _, f := range state.Sealed {
			if !f.AwaitsErasure() {
				continue
			}
			obstacle = r.erasureObstacle(state, f)
			if obstacle == nil {
				return false, nil
			}
		}
	}
	return obstacle == nil, obstacle
}

// erasureObstacle returns why a file cannot be rewritten, or nil.
func (r *replica) erasureObstacle(state plan.State, f plan.SealedFile) error {
	const prefix = "deleted samples are still on the disk, because "
	bad, isBad := r.sealed.bad.get(f.File)
	switch lacking := state.BytesLacking(f); {
	case f.NeedsReview:
		return nil
	case f.HasFailed && isBad:
		return bad.err.WithKindAndMessage(fault.Corrupt, prefix+bad.err.Message()+"; repair or delete those days")
	case lacking > 0:
		return failure.ErrDiskFull.WithKindAndMessage(fault.DiskFull, fmt.Sprintf(
			"%sit is too full to rewrite a file of shard %d; free at least %d MiB", prefix, r.id, lacking>>20+1))
	}
	return nil
}
