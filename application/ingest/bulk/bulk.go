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

// Queue passes large writes on in their order, while the samples under way are fewer than its window. Small writes
// never wait. It is safe for concurrent use.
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
		waiting   []*write
	}
}

var _ inbound.Recorder = (*Queue)(nil)

// write is a large write. The queue's lock guards it.
type write struct {
	samples        int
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

// Record implements inbound.Recorder. The budget for request bodies bounds the writes that wait.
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
	defer func() { q.finish(w, err) }()
	return q.next.Record(ctx, req)
}

func (q *Queue) add(samples int) *write {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.mu.underWay == 0 && q.clock.Monotonic()-q.mu.lastEnd > forgetAfter {
		q.mu.window = initialWindow
		q.mu.congested = false
	}
	w := &write{samples: samples, admitted: make(chan struct{})}
	q.mu.waiting = append(q.mu.waiting, w)
	q.admitUpTo(q.mu.window)
	return w
}

// withdraw removes a write from the queue, unless it has been admitted.
func (q *Queue) withdraw(w *write) (wasWaiting bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	i := slices.Index(q.mu.waiting, w)
	if i >= 0 {
		q.mu.waiting = slices.Delete(q.mu.waiting, i, i+1)
	}
	return i >= 0
}

// admitUpTo admits writes while fewer samples are under way. The caller holds the lock.
func (q *Queue) admitUpTo(samples int) {
	for len(q.mu.waiting) > 0 && q.mu.underWay < samples {
		w := q.mu.waiting[0]
		q.mu.waiting = slices.Delete(q.mu.waiting, 0, 1)
		q.mu.underWay += w.samples
		w.began = q.clock.Monotonic()
		w.finishedBefore = q.mu.finished
		close(w.admitted)
	}
}

// finish adapts the window to the throughput during a write, and admits the next ones.
func (q *Queue) finish(w *write, err error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.mu.underWay -= w.samples
	q.mu.lastEnd = q.clock.Monotonic()
	stored := err == nil
	if stored {
		q.mu.finished += w.samples
	}
	latency := max(q.mu.lastEnd-w.began, time.Millisecond)
	perSecond := float64(q.mu.finished-w.finishedBefore) / latency.Seconds()
	samplesIn := func(d time.Duration) int { return max(int(perSecond*d.Seconds()), windowMin) }
	switch {
	case errors.Is(err, outbound.ErrNotProposed):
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
