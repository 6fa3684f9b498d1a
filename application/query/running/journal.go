// Package running is the use case that shows and ends the queries of clients, on this node and in the cluster.
package running

import (
	"context"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/query/running"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// recentSpan is after how long the recent queries become the earlier ones, which are forgotten after the same time. So
// a report covers one to two of it.
const recentSpan = 30 * time.Minute

// errEnded is the error of a query that EndQuery canceled.
var errEnded = fault.New(fault.Conflict, "query_ended", "somebody ended the query")

// Journal tracks this node's client queries. It is safe for concurrent use.
type Journal struct {
	node  string
	clock outbound.Clock
	mu    struct {
		sync.Mutex
		running         map[*watched]struct{}
		recent, earlier running.Recent
		turned          time.Duration // when recent was empty
	}
}

// watched is a running query.
type watched struct {
	query  running.Query
	began  time.Duration
	cancel context.CancelFunc
	ended  bool // by End; guarded by the journal's lock
}

// NewJournal returns the journal of a node.
func NewJournal(node string, clock outbound.Clock) *Journal {
	j := &Journal{node: node, clock: clock}
	j.mu.running = map[*watched]struct{}{}
	j.mu.turned = clock.Monotonic()
	return j
}

// Watch implements inbound.Running.
func (j *Journal) Watch(
	ctx context.Context, timeout time.Duration, q running.Query,
) (context.Context, func(int64, error) error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	w := &watched{query: q, began: j.clock.Monotonic(), cancel: cancel}
	w.query.Node, w.query.Started = j.node, j.clock.Now()
	j.mu.Lock()
	j.mu.running[w] = struct{}{}
	j.mu.Unlock()
	return ctx, func(samplesRead int64, err error) error {
		defer cancel()
		return j.done(w, samplesRead, err)
	}
}

// done counts a query that is over, and returns the error to respond with.
func (j *Journal) done(w *watched, samplesRead int64, err error) error {
	now := j.clock.Monotonic()
	j.mu.Lock()
	defer j.mu.Unlock()
	delete(j.mu.running, w)
	w.query.Took, w.query.SamplesRead = now-w.began, samplesRead
	if err != nil {
		if w.ended {
			err = errEnded.WithCause(err)
		}
		w.query.Code = outbound.FaultOf(err).Code()
	}
	j.turn(now)
	j.mu.recent.Add(w.query)
	return err
}

// turn forgets what is no longer recent. The caller holds the lock.
func (j *Journal) turn(now time.Duration) {
	switch age := now - j.mu.turned; {
	case age < recentSpan:
		return
	case age < 2*recentSpan:
		j.mu.earlier = j.mu.recent
	default:
		j.mu.earlier = running.Recent{}
	}
	j.mu.recent, j.mu.turned = running.Recent{}, now
}

// Running returns how many queries run.
func (j *Journal) Running() int {
	j.mu.Lock()
	defer j.mu.Unlock()
	return len(j.mu.running)
}

// Queries returns, at once, the running and the recent queries.
func (j *Journal) Queries() running.Report {
	now := j.clock.Monotonic()
	j.mu.Lock()
	defer j.mu.Unlock()
	j.turn(now)
	current := running.Report{}
	for w := range j.mu.running {
		q := w.query
		q.Took = now - w.began
		current.Running = append(current.Running, q)
	}
	return running.Merge(current, j.mu.recent.Report(), j.mu.earlier.Report())
}

// End ends the running queries of the request with this id and returns how many there were.
func (j *Journal) End(id string) (ended int) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for w := range j.mu.running {
		if w.query.ID == id {
			w.ended = true
			w.cancel()
			ended++
		}
	}
	return ended
}
