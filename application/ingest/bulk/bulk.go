// Package bulk admits clients' large writes at the rate at which the cluster finishes them.
//
// Writes share links and logs in the order of their arrival. Without a limit, large ones on a narrow link or a slow
// disk would delay each other, and all small ones, beyond their deadlines.
package bulk

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	// initialWindow is the window, in samples, until a write has shown how fast the cluster is.
	initialWindow = 300_000
	// windowMin is the largest write, which must be admitted in any case.
	windowMin = metric.BatchSamplesMax
	// forgetAfter is how long an idle queue keeps its window.
	forgetAfter = 10 * time.Second
	// targetLatency is the time in which a congested cluster should finish a window of samples.
	targetLatency = 1500 * time.Millisecond
	// congestedLatency is the latency of a write from which on the window shrinks. A lower one may be due to long round
	// trips or slow fsyncs, where a smaller window would only cost throughput.
	congestedLatency = 3 * time.Second
)

// ErrOverloaded is the error of a large write that was not admitted.
var ErrOverloaded = fault.New(fault.Exhausted, "writes_in_flight",
	"large writes arrive faster than the cluster stores them; try again, with fewer at a time").
	WithRetryAfter(time.Second)

// Queue passes large writes on in the order of its backlog, while the samples under way are fewer than its window.
// Small writes never wait. It is safe for concurrent use.
type Queue struct {
	next  inbound.Recorder
	clock outbound.Clock
	timer outbound.Timer
	mu    struct {
		sync.Mutex
		window    int
		congested bool          // the window has shrunk since it was last forgotten
		lastEnd   time.Duration // of a write; monotonic
		underWay  int           // samples
		finished  int           // samples, in total
		waiting   backlog
	}
}

var _ inbound.Recorder = (*Queue)(nil)

// write is a large write. The queue's lock guards it.
type write struct {
	samples        int
	arrived        time.Duration // monotonic
	admitted       chan struct{}
	began          time.Duration // monotonic, when it was admitted
	finishedBefore int           // the queue's total at that time
}

// NewQueue returns an empty queue before next.
func NewQueue(next inbound.Recorder, clock outbound.Clock, timer outbound.Timer) *Queue {
	q := &Queue{next: next, clock: clock, timer: timer}
	q.mu.window = initialWindow
	return q
}

// Record implements inbound.Recorder. The limit on requests and inbound.LargeWriteWaitMax bound the writes that wait.
func (q *Queue) Record(ctx context.Context, req inbound.RecordRequest) (_ inbound.RecordReply, err error) {
	if len(req.Observations) < inbound.LargeWriteSamples {
		return q.next.Record(ctx, req)
	}
	w := q.add(len(req.Observations))
	select {
	case <-w.admitted:
	case <-q.timer.After(inbound.LargeWriteWaitMax):
	case <-ctx.Done():
	}
	if wasWaiting := q.withdraw(w); wasWaiting {
		return inbound.RecordReply{}, cmp.Or[error](outbound.WaitError(ctx, ErrOverloaded), ErrOverloaded)
	}
	defer func() { q.finish(ctx, w, err) }()
	if !isSafeToRepeat(req) {
		return q.next.Record(ctx, req)
	}
	underWay, cancel := outlastClient(ctx)
	defer cancel()
	return q.next.Record(underWay, req)
}

// isSafeToRepeat reports whether a write counts once if it is stored, and its client sends it again. Any other write
// must end with its client: if it only waits for a leader, it is then not stored.
func isSafeToRepeat(req inbound.RecordRequest) bool {
	if req.Idempotency != nil {
		return true
	}
	isUntimed := func(o metric.Observation) bool { return !o.Timed() }
	return (req.Rule.Replaces() || req.Rule.IsMerge()) && !slices.ContainsFunc(req.Observations, isUntimed)
}

// outlastClient returns a context that ends with ctx, except if the client leaves from now on. Canceling a write would
// free its part of the window, but not take its bytes off the links.
func outlastClient(ctx context.Context) (context.Context, context.CancelFunc) {
	if ctx.Err() != nil {
		return ctx, func() {}
	}
	var detached context.Context
	var cancel context.CancelFunc
	if deadline, ok := ctx.Deadline(); ok {
		detached, cancel = context.WithDeadline(context.WithoutCancel(ctx), deadline)
	} else {
		detached, cancel = context.WithCancel(context.WithoutCancel(ctx))
	}
	stop := context.AfterFunc(ctx, func() {
		// A server that stops gives a cause. A closed connection and a deadline have none of their own.
		if !errors.Is(context.Cause(ctx), ctx.Err()) {
			cancel()
		}
	})
	return detached, func() {
		stop()
		cancel()
	}
}

func (q *Queue) add(samples int) *write {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.mu.underWay == 0 && q.clock.Monotonic()-q.mu.lastEnd > forgetAfter {
		q.mu.window = initialWindow
		q.mu.congested = false
	}
	w := &write{samples: samples, arrived: q.clock.Monotonic(), admitted: make(chan struct{})}
	q.mu.waiting.add(w)
	q.admitUpTo(q.mu.window)
	return w
}

// withdraw removes a write from the queue, unless it has been admitted.
func (q *Queue) withdraw(w *write) (wasWaiting bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	wasWaiting = q.mu.waiting.remove(w)
	if wasWaiting {
		q.mu.waiting.noteLoss(q.clock.Monotonic())
	}
	return wasWaiting
}

// admitUpTo admits writes while fewer samples are under way. The caller holds the lock.
func (q *Queue) admitUpTo(samples int) {
	now := q.clock.Monotonic()
	for !q.mu.waiting.isEmpty() && q.mu.underWay < samples {
		w := q.mu.waiting.takeNext(now)
		q.mu.underWay += w.samples
		w.began = now
		w.finishedBefore = q.mu.finished
		close(w.admitted)
	}
}

// finish adapts the window to the throughput during a write, and admits the next ones. ctx is the client's.
func (q *Queue) finish(ctx context.Context, w *write, err error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.mu.underWay -= w.samples
	q.mu.lastEnd = q.clock.Monotonic()
	if ctx.Err() != nil && !q.mu.waiting.isEmpty() {
		q.mu.waiting.noteLoss(q.mu.lastEnd)
	}
	stored := err == nil
	if stored {
		q.mu.finished += w.samples
	}
	latency := max(q.mu.lastEnd-w.began, time.Millisecond)
	perSecond := float64(q.mu.finished-w.finishedBefore) / latency.Seconds()
	samplesIn := func(d time.Duration) int { return max(int(perSecond*d.Seconds()), windowMin) }
	switch {
	case lacksLeader(err):
		// A shard has no leader, which is no overload. The others must learn that, or may not need the shard.
		q.admitUpTo(math.MaxInt)
	case latency >= congestedLatency:
		q.mu.window = samplesIn(targetLatency)
		q.mu.congested = true
	case stored && q.mu.congested:
		q.mu.window = max(q.mu.window, samplesIn(targetLatency))
	case stored:
		q.mu.window = max(q.mu.window, samplesIn(congestedLatency))
	}
	q.admitUpTo(q.mu.window)
}

// lacksLeader reports whether a write failed for lack of a leader. It ignores the causes of the error, since a write
// that timed out before a proposal has outbound.ErrNotProposed among them.
func lacksLeader(err error) bool {
	return err != nil && fault.From(err).Code() == outbound.ErrNotProposed.Code()
}
