package duckdb

import (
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

// WantsMerge implements outbound.ShardKeeper.
func (s *Store) WantsMerge(id shard.ID) bool {
	r, err := s.usable(id)
	return err == nil && (r.table.WantsIndex() || !r.isPinned() && !s.planMerge(r, false).isEmpty())
}

// Merge implements outbound.ShardKeeper. It also builds the indexes of series that questions want. Unless all is set it does
// nothing else while a digest may need the rows.
func (s *Store) Merge(ctx context.Context, id shard.ID, all bool) (more bool, err error) {
	running, end, err := s.begin(ctx)
	if err != nil {
		return false, fmt.Errorf("merge shard %d: %w", id, err)
	}
	defer end()
	r, err := s.usable(id)
	if err != nil {
		return false, err
	}
	if r.table.WantsIndex() {
		r.table.BuildIndexes(running)
	}
	r.flush.Lock()
	defer r.flush.Unlock()
	if r.retired {
		return false, errClosedShard(id)
	}
	if !all && r.isPinned() {
		return false, nil
	}
	todo := s.planMerge(r, all)
	if todo.isEmpty() {
		return false, nil
	}
	err = s.with(running, forMerges, func(ctx context.Context, c *engine.Conn) error {
		err := s.makeReady(ctx, c, r)
		if err == nil && todo.rewrite {
			return s.rewriteFile(ctx, c, r, todo)
		}
		if err == nil {
			err = s.mergeInside(ctx, c, r, todo)
		}
		return s.recovered(ctx, c, r, err)
	}, r)
	if err != nil {
		s.checkCorrupt(r, err)
		return false, fmt.Errorf("merge shard %d: %w", id, err)
	}
	_ = s.folder(r.id).ReleaseZeros(r.generation)
	s.shrink(running)
	return !s.planMerge(r, all).isEmpty(), nil
}

// mergePlan says what one step of merging does.
type mergePlan struct {
	merges  [][]shardfile.Run
	expired []shardfile.Expiry
	cutoffs []int64 // by metric: those that expired was made from
	rewrite bool    // copy the whole file, merging on the way
}

func (c mergePlan) isEmpty() bool { return len(c.merges) == 0 && len(c.expired) == 0 && !c.rewrite }

// planMerge returns the next step. Expired days are dropped first, since they need no merging. The file is rewritten
// last, since merges free most of its space, or while merging, see mergesWhileCopying.
func (s *Store) planMerge(r *replica, all bool) mergePlan {
	runs, durable := r.runList(), int64(r.table.Durable())
	if slices.ContainsFunc(runs, func(x shardfile.Run) bool { return x.Gen > durable }) {
		return mergePlan{} // A flush has failed after its commit. Readers ignore its runs, and would all that is merged with them.
	}
	if expired, cutoffs := r.expiries(runs); len(expired) > 0 {
		return mergePlan{expired: expired, cutoffs: cutoffs}
	}
	merges := shardfile.ChooseMerges(runs, max(r.fileFormat(), s.options.format()), all)
	switch {
	case len(merges) == 0:
		return mergePlan{rewrite: r.wantsRewrite(all)}
	case r.mergesWhileCopying(merges, runs, all):
		return mergePlan{merges: merges, rewrite: true}
	}
	return mergePlan{merges: shardfile.FirstStep(merges)}
}

// expiries returns the days before cut-offs that can be dropped. Cut-offs that are not durable must wait: after a
// crash the log is replayed from the file's index, where those samples still counted.
func (r *replica) expiries(runs []shardfile.Run) (expired []shardfile.Expiry, cutoffs []int64) {
	if durable := r.retention.Load(); durable == nil || *durable != string(r.table.Retention().Encode()) {
		return nil, nil
	}
	oldest := int64(math.MaxInt64)
	for _, x := range runs {
		oldest = min(oldest, shardfile.FloorTo(x.From, shardfile.DayMicros)+shardfile.DayMicros)
	}
	cutoffs = r.expiredCutoffs()
	var done []int64
	if d := r.expired.Load(); d != nil {
		done = *d
	}
	by := map[int64][]int64{}
	for id, cutoff := range cutoffs {
		cutoffs[id] = shardfile.FloorTo(cutoff, shardfile.DayMicros)
		if cutoffs[id] >= oldest && (id >= len(done) || cutoffs[id] > done[id]) {
			by[cutoffs[id]] = append(by[cutoffs[id]], int64(id))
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

// expiredCutoffs returns the cut-offs by metric. Of metrics without series all rows are deleted or expired, so they have
// the latest one of the others. Their removal must be durable, too.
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

// mergeInside executes a plan inside the file, in one transaction and a checkpoint. Readers wait for the commit only.
func (s *Store) mergeInside(ctx context.Context, c *engine.Conn, r *replica, todo mergePlan) error {
	var runs []shardfile.Run
	dropped := int64(0)
	err := r.transact(ctx, c, func() error {
		var err error
		if runs, dropped, err = shardfile.Merge(ctx, c, r.catalog, todo.merges, todo.expired); err != nil {
			return err
		}
		return shardfile.LoadMetrics(ctx, c, r.catalog, runs, r.runList())
	}, func(commit func() error) error {
		return r.guard.rearrange(ctx, func() error { return r.publish(commit(), runs) })
	})
	if err != nil {
		return fmt.Errorf("merge: %w", err)
	}
	if err := shardfile.Checkpoint(context.WithoutCancel(ctx), c, r.catalog); err != nil {
		return fmt.Errorf("checkpoint: %w", err)
	}
	if todo.cutoffs != nil {
		r.expired.Store(&todo.cutoffs)
	}
	s.totals.add(todo, dropped)
	return r.measure(context.WithoutCancel(ctx), c)
}
