package compaction

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/hang"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/progress"
)

// run is one Run under way. Only Run's goroutine touches it; flushes report over results.
type run struct {
	*Maintainer
	shards      map[shard.ID]*shardFlush
	queue       []shard.ID // to be flushed, each at most once
	running     int
	pressed     bool // memory or a stop waits for the queue
	results     chan result
	waiting     []waiting
	compactions compactions
	turned      time.Duration // monotonic: when a shard was last cut because of its age
}

// waiting is a request under way.
type waiting struct {
	request
	left    map[shard.ID]bool // to be flushed still, or once more
	compact map[shard.ID]bool // to be compacted after that
	errs    []error
}

// shardFlush is how far a shard's flushes have come.
type shardFlush struct {
	durable    uint64
	dirty      bool          // something applied waits since the time below
	since      time.Duration // monotonic
	queued     bool
	flushing   bool
	again      bool // cut while flushing
	broken     bool // storage is corrupt; a new replica may have replaced it by the next attempt
	failures   int  // in a row
	retryAfter time.Duration
}

type result struct {
	id      shard.ID
	durable uint64
	err     error
}

// Run flushes until ctx ends, then cuts and flushes everything once more, within the stop timeout. By then nothing may
// be applied any more. It returns the joined errors of the last flushes. Flushes that the stop timeout ends are not
// failures: the log has their data, and Observer.FlushesAbandoned is called. It must run only once at a time.
func (m *Maintainer) Run(ctx context.Context) error {
	r := &run{
		Maintainer:  m,
		shards:      make(map[shard.ID]*shardFlush),
		results:     make(chan result, m.options.FlushesMax),
		compactions: newCompactions(),
	}
	// Flushes outlive ctx: a stop finishes them.
	flushes, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	tick := m.options.Timer.After(tickEvery)
	for {
		r.start(flushes)
		r.startCompaction(ctx)
		select {
		case <-ctx.Done():
			defer r.abandon()
			return r.stop(flushes, cancel)
		case <-m.options.Machine.CutReady():
			r.pressed = r.taken() > 0 || r.pressed
		case <-r.options.Short:
			for _, id := range r.options.Machine.Shards() {
				r.options.Machine.Cut(id)
			}
		case done := <-r.results:
			r.finished(done)
		case done := <-r.compactions.results:
			r.compacted(done)
		case req := <-r.requests:
			r.flushAll(req)
		case <-tick:
			r.tick()
			tick = m.options.Timer.After(tickEvery)
		}
	}
}

// Flush is that of outbound.Node. It returns an error if a shard's compaction fails, or its flush has failed
// failuresMax times in a row, although both are retried. Run serves the request: it returns Unavailable (stopping) if
// Run ends before everything is on disk.
func (m *Maintainer) Flush(ctx context.Context) error {
	req := request{done: make(chan error, 1)}
	select {
	case m.requests <- req:
	case <-ctx.Done():
		return fmt.Errorf("request a flush: %w", context.Cause(ctx))
	}
	select {
	case err := <-req.done:
		return err
	case <-ctx.Done():
		return fmt.Errorf("wait for a flush: %w", context.Cause(ctx))
	}
}

// flushAll cuts every shard and has each flushed that holds a cut, for the request to wait for. A
// flush under way may have begun before the cut, so it does not count.
func (r *run) flushAll(req request) {
	if len(r.waiting) >= waitingMax {
		req.done <- fault.New(fault.Exhausted, "flush_limit", "too many flushes are waited for; try again later")
		return
	}
	w := waiting{request: req, left: map[shard.ID]bool{}, compact: map[shard.ID]bool{}}
	for _, id := range r.options.Machine.Shards() {
		r.options.Machine.Cut(id)
		r.enqueue(id)
		w.left[id] = true
	}
	r.taken()
	r.waiting = append(r.waiting, w)
	r.respond()
}

// failuresMax is how many flushes of a shard fail in a row before waiting requests fail. A transient error is over by
// then; a permanent one would otherwise end them with a less informative timeout.
const failuresMax = 3

// waitingMax bounds the requests that wait for flushes.
const waitingMax = 64

// settle updates the waiting requests after a flush that covers their shard, or if none will succeed soon.
func (r *run) settle(done result) {
	for i := range r.waiting {
		w := &r.waiting[i]
		if !w.left[done.id] {
			continue
		}
		delete(w.left, done.id)
		if done.err != nil {
			w.errs = append(w.errs, fmt.Errorf("flush shard %v: %w", done.id, done.err))
			continue
		}
		w.compact[done.id] = true
		r.compactAll(done.id)
	}
	r.respond()
}

// respond completes the requests that have nothing left to wait for.
func (r *run) respond() {
	r.waiting = slices.DeleteFunc(r.waiting, func(w waiting) bool {
		if len(w.left)+len(w.compact) > 0 {
			return false
		}
		w.done <- errors.Join(w.errs...)
		return true
	})
}

// abandon fails the requests that are still open when Run ends.
func (r *run) abandon() {
	for _, w := range r.waiting {
		w.done <- errStopping
	}
	r.waiting = nil
}

var errStopping = fault.New(fault.Unavailable, "stopping", "the node is stopping and flushes by itself")

func (r *run) progress(id shard.ID) *shardFlush {
	p, ok := r.shards[id]
	if !ok {
		p = &shardFlush{}
		r.shards[id] = p
	}
	return p
}

// start begins as many of the queued flushes as may run. Those that only a request waits for run one by one: each takes
// some 12 MiB and a processor.
func (r *run) start(ctx context.Context) {
	r.pressed = r.pressed && len(r.queue) > 0
	for len(r.queue) > 0 && (r.running == 0 || r.running < r.options.FlushesMax && (r.pressed || len(r.waiting) == 0)) {
		id := r.queue[0]
		r.queue = r.queue[1:]
		p := r.progress(id)
		p.queued, p.flushing = false, true
		r.running++
		go func() {
			done := result{id: id}
			progress.Run(ctx, r.options.Watchdog, hang.Flush, "shard "+id.String(), func(ctx context.Context) {
				done.durable, done.err = r.options.Flusher.Flush(ctx, id)
			})
			r.results <- done
		}()
	}
}

// enqueue has a shard flushed, behind its flush under way if there is one.
func (r *run) enqueue(id shard.ID) {
	switch p := r.progress(id); {
	case p.queued:
	case p.flushing:
		p.again = true
	default:
		p.queued = true
		r.queue = append(r.queue, id)
	}
}

// taken queues the shards that were cut, and returns how many.
func (r *run) taken() int {
	now, cut := r.options.Clock.Monotonic(), r.options.Machine.TakeCut()
	for _, id := range cut {
		p := r.progress(id)
		p.since = now // what waited longer is in the cut
		if p.retryAfter == 0 {
			r.enqueue(id)
		}
	}
	return len(cut)
}

// finished deals with a flush's end.
func (r *run) finished(done result) {
	r.running--
	p := r.progress(done.id)
	p.flushing = false
	again := p.again
	p.again = false
	if done.err != nil {
		r.options.Observer.FlushFailed(done.id, done.err)
		pause := retryBackoff.Delay(p.failures + 1)
		p.broken = fault.KindOf(done.err) == fault.Corrupt
		if p.broken {
			pause = retryBackoff.Max
		}
		p.retryAfter = r.options.Clock.Monotonic() + pause
		p.failures++
		if p.broken || p.failures >= failuresMax {
			r.settle(done)
		}
		return
	}
	if !again {
		r.settle(done)
	}
	if p.failures > 0 && r.compactions.of(done.id).failures > 0 {
		// This flush may have done the repair at which compaction failed. Only another attempt ends that report.
		r.compactions.enqueue(done.id)
	}
	p.failures, p.retryAfter, p.broken = 0, 0, false
	p.durable = max(p.durable, done.durable)
	if done.durable > 0 {
		r.options.Replication.Durable(done.id, done.durable)
	}
	if again {
		r.enqueue(done.id)
	}
	r.maybeCompact(done.id)
}

// tick queues the retries that are due and cuts the shards that have waited long enough.
func (r *run) tick() {
	now := r.options.Clock.Monotonic()
	var waiting []shard.ID
	for _, id := range r.options.Machine.Shards() {
		p := r.progress(id)
		if p.retryAfter != 0 && p.retryAfter <= now {
			p.retryAfter = 0
			r.enqueue(id)
		}
		r.maybeCompact(id)
		switch {
		case r.options.Machine.Applied(id) <= p.durable:
			p.dirty = false
		case !p.dirty:
			p.dirty, p.since = true, now
		case now-p.since >= r.options.AgeMax:
			r.cutOld(id, now)
		default:
			waiting = append(waiting, id)
		}
	}
	if len(waiting) < 2 || now-r.turned < r.options.AgeMax/time.Duration(len(waiting)) {
		return
	}
	// Shards that began together take turns from now on, each still once in AgeMax.
	oldest := slices.MinFunc(waiting, func(a, b shard.ID) int {
		return cmp.Compare(r.shards[a].since, r.shards[b].since)
	})
	if now-r.shards[oldest].since >= r.options.AgeMax/turnsAfterPart {
		r.cutOld(oldest, now)
	}
}

// turnsAfterPart says from which part of AgeMax on a shard is cut when it is its turn.
const turnsAfterPart = 4

// cutOld cuts a shard because of its age.
func (r *run) cutOld(id shard.ID, now time.Duration) {
	p, applied := r.shards[id], r.options.Machine.Applied(id)
	p.since, r.turned = now, now
	if !r.options.Machine.Cut(id) {
		p.durable = max(p.durable, applied) // restored from disk, or in a cut on its way there
	}
}

// stop flushes everything once and waits for it, for as long as the stop may take.
func (r *run) stop(ctx context.Context, cancel context.CancelFunc) error {
	machine := r.options.Machine
	for _, id := range machine.Shards() {
		machine.Cut(id)
		r.enqueue(id)
	}
	machine.TakeCut()
	r.pressed = true
	timeout := r.options.Timer.After(r.options.StopTimeout)
	var failures []error
	left := 0 // shards whose flushes the timeout ended or kept from beginning
	// A running compaction was canceled. Wait for it as for the flushes.
	for r.start(ctx); r.running+r.compactions.running > 0; r.start(ctx) {
		select {
		case <-r.compactions.results:
			r.compactions.running--
		case done := <-r.results:
			if done.err != nil && ctx.Err() != nil {
				r.running--
				left++
				continue
			}
			r.finished(done)
			if done.err != nil && fault.KindOf(done.err) != fault.Corrupt {
				failures = append(failures, fmt.Errorf("flush shard %v: %w", done.id, done.err))
			}
		case <-timeout:
			left = len(r.queue)
			timeout, r.queue = nil, nil
			r.forgetAgain()
			cancel()
		}
	}
	if left > 0 {
		r.options.Observer.FlushesAbandoned(left)
	}
	return errors.Join(failures...)
}

// forgetAgain drops the flushes that were to follow those under way.
func (r *run) forgetAgain() {
	for _, p := range r.shards {
		p.again = false
	}
}
