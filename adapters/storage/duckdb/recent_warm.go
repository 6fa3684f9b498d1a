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

// After warming, a shard waits warmInterval, or warmPauseFactor times as long as it took. That bounds the cost for one
// whose flushes keep discarding its recent chunks.
const (
	warmInterval    = 10 * time.Minute
	warmPauseFactor = 500
)

// warming schedules warmRecent for a shard. A start or a flush waits for loadRecent, which therefore reads little.
type warming struct {
	due  atomic.Bool               // the recent chunks lack older ones, or are all in files
	next atomic.Pointer[time.Time] // the earliest time; nil before the first
}

func (w *warming) isDue() bool { return w.due.Load() && w.isAllowed() }

func (w *warming) isAllowed() bool {
	next := w.next.Load()
	return next == nil || !time.Now().Before(*next)
}

func (w *warming) finish(began time.Time) {
	w.next.Store(new(time.Now().Add(max(warmInterval, warmPauseFactor*time.Since(began)))))
}

// warmRecent reloads the recent chunks of r from as far back as its limits allow. If that fails, those in memory stay,
// and a query that needs the file reports the error.
func (s *Store) warmRecent(ctx context.Context, r *replica) {
	w, err := r.head.Lock()
	if err != nil {
		return
	}
	defer w.Unlock()
	r.warming.due.Store(false)
	defer r.warming.finish(time.Now())
	old := r.Recent()
	if old == nil || old.Changes != r.head.Changes() {
		return
	}
	limits := s.recentLimits(r, shardsExpected)
	old = old.Unspilled(limits)
	s.setRecent(r, old)
	if old.DiskBytes() > limits.DiskBytes/2 || len(old.Files()) > limits.Files/2 {
		return // A stop has kept them, and a reload would add little.
	}
	budget := limits.MemoryBytes + limits.DiskBytes
	limits.FromMax = old.From
	_ = r.head.With(ctx, session.Compactions, func(ctx context.Context, l session.Lease) error {
		// Short chunks take more than estimated.
		for _, bytes := range []int64{budget * 7 / 8, budget / 2} {
			empty := cache.Recent{Version: cache.Version{Changes: old.Changes}, From: r.startOfWarm(bytes)}
			if empty.From >= old.From {
				break
			}
			s.setRecent(r, old.InMemory())
			if warm := r.extendRecent(ctx, l, empty, old.Generation, limits); warm != nil {
				s.setRecent(r, warm)
				break
			}
			s.setRecent(r, old.InMemory())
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
