package duckdb

import (
	"context"
	"math"
	"sync/atomic"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/cache"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/plan"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/session"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
)

// warmInterval bounds the cost of warming for a shard whose flushes keep discarding its recent chunks.
const warmInterval = 10 * time.Minute

// warming schedules warmRecent for a shard. A start or a flush waits for loadRecent, which therefore reads little.
type warming struct {
	due  atomic.Bool               // loadRecent has started over, and has omitted older chunks
	last atomic.Pointer[time.Time] // nil before the first time
}

func (w *warming) isDue() bool { return w.due.Load() && w.isAllowed() }

func (w *warming) isAllowed() bool {
	last := w.last.Load()
	return last == nil || time.Since(*last) >= warmInterval
}

// warmRecent reloads the recent chunks of r from as far back as its budget allows. If that fails they stay as they are,
// and a query that needs the file reports the error.
func (s *Store) warmRecent(ctx context.Context, r *replica) {
	w, err := r.head.Lock()
	if err != nil {
		return
	}
	defer w.Unlock()
	r.warming.due.Store(false)
	r.warming.last.Store(new(time.Now()))
	old := r.Recent()
	if old == nil || old.Changes != r.head.Changes() {
		return
	}
	budget := s.recentBudget(r, shardsExpected)
	_ = r.head.With(ctx, session.Compactions, func(ctx context.Context, l session.Lease) error {
		// The rest of the budget is for later flushes. Short chunks take more than estimated.
		for _, bytes := range []int64{budget * 7 / 8, budget / 2} {
			empty := cache.Recent{Version: cache.Version{Changes: old.Changes}, From: r.startOfWarm(bytes)}
			if empty.From >= old.From {
				break
			}
			if warm := r.extendRecent(ctx, l, empty, old.Generation, budget); warm != nil {
				r.recent.Store(warm)
				break
			}
		}
		return nil
	})
	s.sessions.Shrink(ctx)
}

// startOfWarm estimates the time from which the chunks of the head and of whole sealed runs add up to the given size.
// Loading a part of a sealed run would read all of it, which may be many times the budget.
func (r *replica) startOfWarm(bytes int64) int64 {
	runs, stored := r.head.Runs(), r.head.Space().Live()
	for _, file := range shardfile.BySealedFile(runs) {
		stored += file.File.Weight
	}
	sampleBytes := plan.SampleBytes(stored, runs)
	from := max(r.Extent().StartOfLast(float64(bytes)/sampleBytes), math.MinInt64+1)
	return max(from, r.Extent().NewestSealedBy(from-1)+1)
}
