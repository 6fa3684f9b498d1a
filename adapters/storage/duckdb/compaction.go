package duckdb

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/head"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/plan"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/session"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// NeedsCompaction implements outbound.ShardKeeper.
func (s *Store) NeedsCompaction(id shard.ID) bool {
	r, err := s.usable(id)
	if err != nil {
		return false
	}
	return r.table.WantsIndex() || r.warming.isDue() || (!r.isPinned() && s.hasWork(r, plan.Background))
}

// hasWork reports whether there is a step of maintenance to do.
func (s *Store) hasWork(r *replica, mode plan.Mode) bool {
	return r.sealed.untidy.Load() || plan.Next(s.stateOf(r), mode).Kind != plan.Rest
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
	return s.hasWork(r, mode), nil
}

// takeStep executes the next step. Those that write plan it again as the head's Writer. The caller holds r.maintaining.
func (s *Store) takeStep(ctx context.Context, r *replica, mode plan.Mode) (err error) {
	untilClosed, stop := head.UntilRetired(ctx, r.head)
	defer stop()
	switch step := plan.Next(s.stateOf(r), mode); step.Kind {
	case plan.Scrub:
		return r.sealed.scrubFile(untilClosed, step.File.File)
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
			return s.rewriteHead(ctx, w, l, step)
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

// stateOf returns what the planner needs to know of r. It does not block.
func (s *Store) stateOf(r *replica) plan.State {
	state := plan.State{
		Options: plan.Options{
			Format: s.heads.Format(), MaySeal: s.options.Features.Enabled(cluster.SealedFiles),
			SealBytes: s.options.SealBytes, RewriteFreeBytesMin: s.options.rewriteFrom,
		},
		Now: s.options.now(), Runs: r.head.Runs(), Durable: int64(r.table.Durable()), Cutoffs: r.durableCutoffs(),
		Head:               r.head.State(),
		Disk:               plan.Disk{FreeBytes: s.heads.FreeBytes(), ReserveBytes: s.options.DiskFreeBytesMin},
		SinceRewriteFailed: time.Since(time.Unix(0, r.sealed.rewriteFailedAt.Load())),
	}
	if expired := r.expired.Load(); expired != nil {
		state.Expired = *expired
	}
	files, version := shardfile.BySealedFile(state.Runs), versionOf(state.Cutoffs)
	toScrub := r.sealed.scrub.due(files)
	for _, f := range files {
		known, isCurrent := r.sealed.reviews.of(f, version)
		state.Sealed = append(state.Sealed,
			plan.SealedFile{FileRuns: f, Remains: known.Remains, NeedsReview: !isCurrent, NeedsScrub: f.File == toScrub})
	}
	return state
}

// expiredCutoffs returns the cut-offs by metric. All rows of a metric without series are deleted or expired, so it gets
// the latest cut-off of the other metrics, provided that its removal is durable.
func (r *replica) expiredCutoffs() []int64 {
	cutoffs, durable := r.table.Cutoffs(), r.series.Load()
	latest, some := int64(metric.TimestampMin), false
	for _, cutoff := range cutoffs {
		if cutoff < int64(metric.TimestampMax) {
			latest, some = max(latest, cutoff), true
		}
	}
	if !some {
		latest = int64(metric.TimestampMax)
	}
	for id, cutoff := range cutoffs {
		switch {
		case cutoff < int64(metric.TimestampMax):
		case durable != nil && !durable.HasMetric(catalog.MetricID(id)):
			cutoffs[id] = latest
		default:
			cutoffs[id] = int64(metric.TimestampMin)
		}
	}
	return cutoffs
}

// rewriteHead executes a step that copies the head.
func (s *Store) rewriteHead(ctx context.Context, w head.Writer, l session.Lease, step plan.Step) error {
	before := w.Space()
	if err := w.Rewrite(ctx, l, step.Compactions); err != nil || w.Space().Busy {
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

// durableCutoffs returns the days before which samples may be dropped. It returns none while the cut-offs are not
// durable: after a crash the log is replayed from the file's index, where those samples still counted.
func (r *replica) durableCutoffs() shardfile.Cutoffs {
	isCurrent := func() bool {
		durable := r.retention.Load()
		return durable != nil && *durable == string(r.table.Retention().Encode())
	}
	if !isCurrent() {
		return nil
	}
	cutoffs := r.expiredCutoffs()
	for id, cutoff := range cutoffs {
		cutoffs[id] = shardfile.FloorTo(cutoff, shardfile.DayMicros)
	}
	if !isCurrent() { // The state machine has changed them meanwhile.
		return nil
	}
	return cutoffs
}
