package compaction

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/hang"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/progress"
)

// compactions is the compaction state of one Run. Flushes have priority: a compaction begins only while no flush is
// queued, and never on a shard that is being flushed. It runs in steps, between which other shards get their turn.
type compactions struct {
	shards  map[shard.ID]*shardCompaction
	queue   []shard.ID // to be compacted, each at most once
	running int
	results chan compactionResult
}

// shardCompaction is the compaction state of one shard.
type shardCompaction struct {
	queued     bool
	running    bool
	all        bool // a request waits for a full compaction
	again      bool // that was requested while a step was running
	failures   int  // in a row
	retryAfter time.Duration
}

type compactionResult struct {
	id   shard.ID
	all  bool
	more bool
	err  error
}

func newCompactions() compactions {
	return compactions{
		shards: make(map[shard.ID]*shardCompaction), results: make(chan compactionResult, compactionsMax),
	}
}

func (m *compactions) of(id shard.ID) *shardCompaction {
	p, ok := m.shards[id]
	if !ok {
		p = &shardCompaction{}
		m.shards[id] = p
	}
	return p
}

func (m *compactions) enqueue(id shard.ID) {
	if p := m.of(id); !p.queued && !p.running {
		p.queued = true
		m.queue = append(m.queue, id)
	}
}

// maybeCompact queues a shard that needs a compaction, unless it is backing off after a failure.
func (r *run) maybeCompact(id shard.ID) {
	if p := r.compactions.of(id); p.retryAfter > r.options.Clock.Monotonic() || r.progress(id).broken {
		return
	}
	if r.options.Compactor.NeedsCompaction(id) {
		r.compactions.enqueue(id)
	}
}

// compactAll queues a shard for requests that wait for a full compaction. A running step may have begun before the
// flush that is to be compacted, so it does not count.
func (r *run) compactAll(id shard.ID) {
	p := r.compactions.of(id)
	p.all, p.again = true, p.running
	r.compactions.enqueue(id)
}

// startCompaction begins the first compaction in the queue that may run now.
func (r *run) startCompaction(ctx context.Context) {
	m := &r.compactions
	if m.running >= compactionsMax || len(r.queue) > 0 {
		return
	}
	i := slices.IndexFunc(m.queue, func(id shard.ID) bool { return !r.progress(id).flushing })
	if i < 0 {
		return
	}
	id := m.queue[i]
	m.queue = slices.Delete(m.queue, i, i+1)
	p := m.of(id)
	p.queued, p.running = false, true
	all := p.all
	m.running++
	go func() {
		done := compactionResult{id: id, all: all}
		progress.Run(ctx, r.options.Watchdog, hang.Compaction, "shard "+id.String(), func(ctx context.Context) {
			done.more, done.err = r.options.Compactor.Compact(ctx, id, all)
		})
		m.results <- done
	}()
}

// compacted handles the end of a compaction step.
func (r *run) compacted(done compactionResult) {
	r.compactions.running--
	p := r.compactions.of(done.id)
	p.running = false
	again := p.again
	p.again = false
	switch {
	case done.err != nil:
		r.options.Observer.CompactionFailed(done.id, done.err)
		p.retryAfter = r.options.Clock.Monotonic() + retryBackoff.Delay(p.failures+1)
		p.failures++
		p.all = false
		r.settleCompaction(done)
		return
	case done.more, again:
		r.compactions.enqueue(done.id)
	case done.all:
		p.all = false
		r.settleCompaction(done)
	}
	p.failures, p.retryAfter = 0, 0
}

// settleCompaction updates the waiting requests after a shard was compacted, or if it cannot be compacted now.
func (r *run) settleCompaction(done compactionResult) {
	for i := range r.waiting {
		w := &r.waiting[i]
		if w.compact[done.id] && done.err != nil {
			w.errs = append(w.errs, fmt.Errorf("compact shard %v: %w", done.id, done.err))
		}
		delete(w.compact, done.id)
	}
	r.respond()
}
