package duckdb

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// NeedsCompaction implements outbound.ShardKeeper.
func (s *Store) NeedsCompaction(id shard.ID) bool {
	r, err := s.usable(id)
	if err != nil {
		return false
	}
	return r.table.WantsIndex() || r.warming.isDue() || (!r.isPinned() && s.hasWork(r, false))
}

// hasWork reports whether there is a step of compaction to do.
func (s *Store) hasWork(r *replica, all bool) bool {
	return r.needsReopening() || r.untidy.Load() || !s.planCompaction(r, all).isEmpty() || !s.planSeal(r, all).isEmpty()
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
	r.sealing.Lock()
	defer r.sealing.Unlock()
	if r.warming.isDue() {
		s.warmRecent(running, r)
	}
	if !all && r.isPinned() {
		return false, nil
	}
	worked, errTidy := false, s.tidyIfNeeded(running, r) // It may need the disk space that this step frees.
	// Expired days leave the head first, and on a full disk its free blocks do. Runs that are sealed need no
	// compaction.
	if plan := s.planCompaction(r, all); len(plan.expired) == 0 && !plan.release {
		worked, err = s.sealStep(running, r, all)
	}
	if !worked {
		err = s.compactHead(running, r, all)
	}
	if err = cmp.Or(err, errTidy); err != nil {
		return false, fmt.Errorf("compact shard %d: %w", id, err)
	}
	return s.hasWork(r, all), nil
}

// compactHead does the next step within the head, under the flush lock.
func (s *Store) compactHead(ctx context.Context, r *replica, all bool) error {
	r.flush.Lock()
	defer r.flush.Unlock()
	if r.retired {
		return errClosedShard(r.id)
	}
	if !r.needsReopening() && s.planCompaction(r, all).isEmpty() {
		return nil
	}
	step := func(ctx context.Context, c *engine.Conn) error {
		switch plan := s.planCompaction(r, all); { // Reopening the file or finding a bad block changes the plan.
		case plan.isEmpty():
			return nil
		case plan.rewrite:
			return s.rewriteFile(ctx, c, r, plan)
		case plan.release:
			return s.releaseInPlace(ctx, c, r)
		default:
			if r.lastWriteFailed { // Dropping a window reads no samples, but the bad block may hold their keys.
				for i := range plan.expired {
					plan.expired[i].Except = r.damage.Load().spans()
				}
			}
			return s.compactInPlace(ctx, c, r, plan)
		}
	}
	if err := s.writeFile(ctx, r, fileWrite{connections: forCompactions, run: step}); err != nil {
		return err
	}
	s.releaseDescriptors(ctx, r)
	s.shrink(ctx)
	return nil
}

// compactionPlan describes one compaction step.
type compactionPlan struct {
	compactions [][]shardfile.Run
	expired     []shardfile.Expiry
	cutoffs     []int64 // by metric: the cut-offs that expired is based on
	rewrite     bool    // copy the whole file, compacting during the copy
	release     bool    // see releaseInPlace
}

func (c compactionPlan) isEmpty() bool {
	return len(c.compactions) == 0 && len(c.expired) == 0 && !c.rewrite && !c.release
}

// planCompaction returns the next step. Expired days are dropped first, since they need no compaction. The file is
// rewritten either last, since compaction frees most of its space, or during compaction; see shouldCompactByRewrite.
func (s *Store) planCompaction(r *replica, all bool) compactionPlan {
	runs := r.runList()
	if r.hasFailedFlush(runs) {
		return compactionPlan{}
	}
	if expired, cutoffs := r.expiries(shardfile.HeadRuns(runs)); len(expired) > 0 {
		return compactionPlan{expired: expired, cutoffs: cutoffs}
	}
	if plan := s.planRelease(r); !plan.isEmpty() {
		return plan
	}
	if s.isConverting(r) && !s.planSeal(r, all).isEmpty() {
		return compactionPlan{release: r.wantsHoles()}
	}
	intact := shardfile.RunsOutside(runs, r.damage.Load().spans())
	compactions := shardfile.ChooseCompactions(intact, max(r.fileFormat(), s.options.format()), all)
	switch {
	case len(compactions) == 0:
		return compactionPlan{rewrite: r.wantsRewrite(all, s.spareBytes(r)) && s.canCopy(r)}
	case r.shouldCompactByRewrite(compactions, all, s.spareBytes(r)) && s.canCopy(r):
		return compactionPlan{compactions: compactions, rewrite: true}
	}
	return compactionPlan{compactions: shardfile.FirstStep(compactions)}
}

// hasFailedFlush reports whether a flush failed after its commit. Readers ignore its runs, and would ignore any run
// compacted with them.
func (r *replica) hasFailedFlush(runs []shardfile.Run) bool {
	durable := int64(r.table.Durable())
	return slices.ContainsFunc(runs, func(x shardfile.Run) bool { return x.Gen > durable })
}

// expiries returns the days before cut-offs that can be dropped from runs of the head.
func (r *replica) expiries(runs []shardfile.Run) (expired []shardfile.Expiry, cutoffs []int64) {
	cutoffs = r.durableCutoffs()
	oldest := int64(math.MaxInt64)
	for _, x := range runs {
		oldest = min(oldest, shardfile.FloorTo(x.From, shardfile.DayMicros)+shardfile.DayMicros)
	}
	var done []int64
	if d := r.expired.Load(); d != nil {
		done = *d
	}
	by := map[int64][]int64{}
	for id, cutoff := range cutoffs {
		if cutoff >= oldest && (id >= len(done) || cutoff > done[id]) {
			by[cutoff] = append(by[cutoff], int64(id))
		}
	}
	for cutoff, metrics := range by {
		if len(metrics) == len(cutoffs) {
			metrics = nil
		}
		expired = append(expired, shardfile.Expiry{Metrics: metrics, Cutoff: cutoff})
	}
	return expired, cutoffs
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

// compactInPlace executes a plan within the file.
func (s *Store) compactInPlace(ctx context.Context, c *engine.Conn, r *replica, plan compactionPlan) error {
	dropped := int64(0)
	err := s.commit(ctx, c, r, func() (done change, err error) {
		done.effect = rearranges
		done.runs, dropped, err = shardfile.Compact(ctx, c, r.catalog, plan.compactions, plan.expired)
		return done, err
	})
	if err != nil {
		return err
	}
	if plan.cutoffs != nil {
		r.expired.Store(&plan.cutoffs)
	}
	s.totals.add(plan, dropped)
	return nil
}
