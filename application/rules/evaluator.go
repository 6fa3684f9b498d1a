// Package rules evaluates each group of rules on one node of the cluster at a time.
//
// The end of each evaluation is a sample of the metric rule.JournalName, at the time of the evaluation. The node that leads the
// shard of that series evaluates the group if it can (outbound.Ownership), and what was evaluated last is a
// linearizable read. If two nodes evaluate a group for a moment, they store the same samples at the same times.
package rules

import (
	"context"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	// lookInterval is how often a node checks whether it owns a group.
	lookInterval = 250 * time.Millisecond
	// retryMost bounds the time between two tries of an evaluation that fails.
	retryMost = 2 * time.Second
	// behindMax is how long evaluations are made up for. Earlier ones are left out.
	behindMax = 24 * time.Hour
	// concurrentMax bounds the rules that a node evaluates at once.
	concurrentMax = 4
	// stepMax bounds the time until a node checks again whether it owns the group. What it has evaluated by then is not lost.
	stepMax = time.Minute
	// slowMax is how far a group may be behind whose evaluations take longer than its interval. paceLength is over how many of them
	// that is averaged.
	slowMax    = 5 * time.Minute
	paceLength = 8
	// aheadMax is how far evaluations may be ahead of the cluster's time, which may go back a little.
	aheadMax = time.Minute
)

// Config is what an Evaluator needs.
type Config struct {
	Node      string // this one's name
	Book      *Book
	Engine    outbound.RuleEngine
	Shards    shard.Map
	Ownership outbound.Ownership // may be nil unless Run is called
	Recorder  inbound.Recorder
	Queries   inbound.Queries
	Notifier  outbound.Notifier
	Clock     outbound.Clock // shows the cluster's time
	Timer     outbound.Timer
	// Timed reports whether the cluster's time is known. Nothing is evaluated before.
	Timed func() bool
	// Evaluated is called after each evaluation of a group, with how it went. It must not block; nil: nobody is.
	Evaluated func(rule.GroupStatus)
	// Report is called for failures, which are retried. It must not block.
	Report func(action string, err error)
}

// Evaluator evaluates the groups that this node owns. Run it on every node.
type Evaluator struct {
	config Config
	turns  chan struct{} // of rules that are evaluated
	mu     struct {
		sync.Mutex
		followers map[string]*follower // by the text of their keys
		order     []string
	}
}

// New returns an evaluator.
func New(c Config) *Evaluator {
	e := &Evaluator{config: c, turns: make(chan struct{}, concurrentMax)}
	e.mu.followers = map[string]*follower{}
	return e
}

// Run works until ctx ends.
func (e *Evaluator) Run(ctx context.Context) error {
	var wg sync.WaitGroup
	defer wg.Wait()
	for {
		groups, changed := e.config.Book.Groups()
		added := e.adopt(groups)
		e.offer(groups)
		for _, f := range added {
			wg.Go(func() { f.run(ctx) })
		}
		select {
		case <-ctx.Done():
			return nil
		case <-changed:
		}
	}
}

// adopt gives the groups to their followers, and returns those that are new.
func (e *Evaluator) adopt(groups []rule.Group) (added []*follower) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.mu.order = e.mu.order[:0:0]
	there := map[string]bool{}
	for _, g := range groups {
		key := g.Key().String()
		f, known := e.mu.followers[key]
		if there[key] {
			continue
		}
		if !known {
			var err error
			if f, err = newFollower(e, g.Key()); err != nil {
				e.config.Report("evaluate the group of rules "+key+", whose name cannot be stored", err)
				continue
			}
			e.mu.followers[key] = f
			added = append(added, f)
		}
		there[key] = true
		e.mu.order = append(e.mu.order, key)
		f.define(g, false)
	}
	for key, f := range e.mu.followers {
		if !there[key] {
			f.define(rule.Group{}, true)
		}
	}
	return added
}

// retire forgets a follower, unless its group is there again.
func (e *Evaluator) retire(f *follower) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.mu.plan != nil {
		return false
	}
	delete(e.mu.followers, f.key.String())
	return true
}

// Local returns the groups of this node's configuration, as this node sees them: with a state and its name if it evaluates them.
func (e *Evaluator) Local() []rule.GroupStatus {
	e.mu.Lock()
	defer e.mu.Unlock()
	list := make([]rule.GroupStatus, 0, len(e.mu.order))
	for _, key := range e.mu.order {
		if f, ok := e.mu.followers[key]; ok {
			list = append(list, f.status())
		}
	}
	return list
}
