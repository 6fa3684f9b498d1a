package duckdb

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/head"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/plan"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/session"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// NeedsCompaction implements outbound.ShardKeeper.
func (s *Store) NeedsCompaction(id shard.ID) bool {
	r, err := s.usable(id)
	if err != nil {
		return false
	}
	return r.table.WantsIndex() || r.warming.isDue() || (!r.isPinned() && s.pollWork(r, plan.Background))
}

// Compact implements outbound.ShardKeeper. It also builds the series indexes that queries found stale, and warms the
// cache. Unless all is set, it does nothing else while a digest may need the rows.
func (s *Store) Compact(ctx context.Context, id shard.ID, all bool) (more bool, err error) {
	running, end, err := s.begin(ctx)
	if err != nil {
		return false, fmt.Errorf("compact shard %d: %w", id, err)
	}
	defer end()
	r, err := s.usable(id)
	if err != nil {
		return false, err
	}
	running, stopSharing := r.head.ShareProgress(running)
	defer stopSharing()
	if r.table.WantsIndex() {
		r.table.BuildIndexes(running)
	}
	r.maintaining.Lock()
	defer r.maintaining.Unlock()
	if r.warming.isDue() {
		s.warmRecent(running, r)
	}
	mode := plan.Background
	if all {
		mode = plan.Requested
	} else if r.isPinned() {
		return false, nil
	}
	errTidy := r.sealed.tidyIfNeeded(running) // It may need the disk space that this step frees.
	if err := cmp.Or(s.takeStep(running, r, mode), errTidy); err != nil {
		return false, fmt.Errorf("compact shard %d: %w", id, err)
	}
	return s.pollWork(r, mode), nil
}

// takeStep executes the next step. Those that write plan it again as the head's Writer. The caller holds r.maintaining.
func (s *Store) takeStep(ctx context.Context, r *replica, mode plan.Mode) (err error) {
	s.steps.Add(1)
	defer s.steps.Add(-1)
	untilClosed, stop := head.UntilRetired(ctx, r.head)
	defer stop()
	switch step := plan.Next(s.stateOf(r), mode); step.Kind {
	case plan.Scrub:
		return r.sealed.scrubFile(untilClosed, step.File.File)
	case plan.WeighSeries:
		return r.head.WeighSeries(untilClosed)
	case plan.Seal:
		return s.seal(untilClosed, r, mode)
	case plan.Review:
		err = r.reviewFile(untilClosed, step.File)
	case plan.RewriteSealed:
		err = s.seal(untilClosed, r, mode)
	default: // Even plan.Rest waits for the lock, since it is also the plan at the end of a running flush.
		return s.changeHead(ctx, r, mode)
	}
	if err != nil && untilClosed.Err() == nil {
		r.sealed.rewriteFailedAt.Store(time.Now().UnixNano())
	}
	return err
}

// changeHead executes the next step if it concerns only the head.
func (s *Store) changeHead(ctx context.Context, r *replica, mode plan.Mode) error {
	w, err := r.head.Lock()
	if err != nil {
		return err
	}
	defer w.Unlock()
	if plan.Next(s.stateOf(r), mode).Kind == plan.Rest {
		return nil
	}
	run := func(ctx context.Context, l session.Lease) error {
		state := s.stateOf(r) // Reopening the file or finding a bad block changes it.
		switch step := plan.Next(state, mode); step.Kind {
		case plan.RewriteHead:
			err := s.rewriteHead(ctx, w, l, step)
			if err == nil && step.IsErasure {
				r.wasErasureBlocked.Store(w.Space().Busy)
			}
			return err
		case plan.PunchHoles:
			return w.PunchHoles(ctx, l)
		case plan.Expire, plan.Compact:
			return s.compactInPlace(ctx, w, l, r, step, state.Cutoffs)
		default:
			return nil
		}
	}
	if err := w.Write(ctx, head.Job{Pool: session.Compactions, Run: run}); err != nil {
		return err
	}
	w.ReleaseDescriptors(ctx)
	s.sessions.Shrink(ctx)
	return nil
}

// rewriteHead executes a step that copies the head.
func (s *Store) rewriteHead(ctx context.Context, w head.Writer, l session.Lease, step plan.Step) error {
	before := w.Space()
	if err := w.Rewrite(ctx, l, step); err != nil || w.Space().Busy {
		return err
	}
	s.totals.rewrites.Add(1)
	s.totals.add(step, 0)
	s.totals.freed.Add(uint64(max(0, before.Bytes-w.Space().Bytes)))
	return nil
}

// compactInPlace executes a step within the file.
func (s *Store) compactInPlace(
	ctx context.Context, w head.Writer, l session.Lease, r *replica, step plan.Step, cutoffs shardfile.Cutoffs,
) error {
	if w.HasLastWriteFailed() { // Dropping a window reads no samples, but the bad block may hold their keys.
		for i := range step.Expired {
			step.Expired[i].Except = r.head.Damage().Spans()
		}
	}
	dropped := int64(0)
	err := w.Commit(ctx, l, func() (done head.Change, err error) {
		done.Effect = head.Rearranges
		done.Runs, dropped, err = shardfile.Compact(ctx, l.Conn, r.head.Catalog(), step.Compactions, step.Expired)
		return done, err
	})
	if err != nil {
		return err
	}
	if step.Kind == plan.Expire {
		r.expired.Store(&cutoffs)
	}
	s.totals.add(step, dropped)
	return nil
}
