// Package rules evaluates each rule group on one node of the cluster at a time.
//
// Each finished evaluation is recorded as a sample of the metric rule.JournalName, at the timestamp of the evaluation.
// The leader of that series' shard evaluates the group if it can (outbound.Ownership), and finds the last evaluation
// with a linearizable read. If two nodes evaluate a group for a moment, they store the same samples at the same
// timestamps.
package rules

import (
	"context"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	steps "github.com/raftmetrics/raftmetrics/ports/progress"
)

const (
	// recheckInterval is how often a runner compares its schedule with the clock, which may have been set.
	recheckInterval = time.Second
	// retryFirst is the delay after the first failure.
	retryFirst = 250 * time.Millisecond
	// retryMax bounds the backoff between two attempts of a failing evaluation.
	retryMax = 2 * time.Second
	// panicDelay is the pause before a group that panicked starts over.
	panicDelay = 10 * time.Second
	// sharedSlots is how many rules a node evaluates at once in addition to one of each group.
	sharedSlots = 3
	// stepMax bounds the time until a node checks again whether it owns the group. Progress made until then is kept.
	stepMax = time.Minute
	// slowMax is how far a group without alerts may fall behind if its evaluations take longer than its interval.
	// paceLength is the number of evaluations over which their duration is averaged.
	slowMax    = 5 * time.Minute
	paceLength = 8
	// aheadMax is how far evaluations may be ahead of the cluster time, which may step back a little.
	aheadMax = time.Minute
)

// Leaders knows the leaders of shards.
type Leaders interface {
	// Leader returns, without blocking, the leader of a shard, or the zero ID if this node knows of none.
	Leader(id shard.ID) cluster.NodeID
}

// Config holds the dependencies of an Evaluator.
type Config struct {
	Node      string // the ID of this node
	Registry  *Registry
	Engine    outbound.RuleEngine
	Shards    shard.Map
	Ownership outbound.Ownership
	Leaders   Leaders
	Recorder  inbound.Recorder
	Deleter   outbound.ShardDeleter // for the journal
	Queries   inbound.Queries
	Notifier  outbound.Notifier
	Clock     outbound.ClusterClock // nothing is evaluated until it is synchronized
	Timer     outbound.Timer
	Observer  outbound.RuleObserver
	Watchdog  steps.Watchdog // may be nil
	// Revisions stores the results that replace earlier ones. Remote write must not send them, since receivers reject
	// a second value for a timestamp. If it is nil, nothing is revised.
	Revisions inbound.Recorder
}

// Evaluator evaluates the groups that this node owns. Run it on every node.
type Evaluator struct {
	config Config
	slots  chan struct{} // semaphore of the shared slots
	trials chan *trial
	began  time.Duration // monotonic: when Run was called
	mu     struct {
		sync.Mutex
		runners map[string]*groupRunner // by group key
		order   []string
	}
}

// New returns an evaluator.
func New(c Config) *Evaluator {
	e := &Evaluator{config: c, slots: make(chan struct{}, sharedSlots), trials: make(chan *trial, trialQueueMax)}
	e.mu.runners = map[string]*groupRunner{}
	return e
}

// Run evaluates the groups until ctx ends.
func (e *Evaluator) Run(ctx context.Context) error {
	e.began = e.config.Clock.Monotonic()
	var wg sync.WaitGroup
	defer wg.Wait()
	for range trialsMax {
		wg.Go(func() { e.runTrials(ctx) })
	}
	for {
		groups, changed := e.config.Registry.Groups()
		added := e.sync(groups)
		e.offer(groups)
		for _, gr := range added {
			wg.Go(func() { gr.run(ctx) })
		}
		select {
		case <-ctx.Done():
			return nil
		case <-changed:
		}
	}
}

// sync passes the groups to their runners, and returns the runners that it had to create.
func (e *Evaluator) sync(groups []rule.Group) (added []*groupRunner) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.mu.order = e.mu.order[:0:0]
	present := map[string]bool{}
	for _, g := range groups {
		key := g.Key().String()
		gr, known := e.mu.runners[key]
		if present[key] {
			continue
		}
		if !known {
			gr = newGroupRunner(e, g.Key())
			e.mu.runners[key] = gr
			added = append(added, gr)
		}
		present[key] = true
		e.mu.order = append(e.mu.order, key)
		gr.update(&g)
	}
	for key, gr := range e.mu.runners {
		if !present[key] {
			gr.update(nil)
		}
	}
	return added
}

// retire removes a runner, unless its group has been added again.
func (e *Evaluator) retire(gr *groupRunner) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	gr.mu.Lock()
	defer gr.mu.Unlock()
	if gr.mu.plan != nil {
		return false
	}
	delete(e.mu.runners, gr.key.String())
	return true
}

// Local returns the status of the groups in this node's configuration. Those that it evaluates have a state and its ID.
func (e *Evaluator) Local() []rule.GroupStatus {
	e.mu.Lock()
	defer e.mu.Unlock()
	list := make([]rule.GroupStatus, 0, len(e.mu.order))
	for _, key := range e.mu.order {
		if gr, ok := e.mu.runners[key]; ok {
			list = append(list, gr.localStatus())
		}
	}
	return list
}
