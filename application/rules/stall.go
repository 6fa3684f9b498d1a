package rules

import (
	"errors"
	"strings"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/panics"
)

// stallAfter is how long a group may make no progress. It exceeds two attempts of a rule that hangs.
const stallAfter = time.Minute

// The reasons for which a group waits although nothing has failed on this node.
var (
	errNoOwner        = errors.New("no node owns it, because its shard has no leader")
	errUnsynchronized = errors.New("the cluster time is unknown")
)

// progress tracks how long the work of a group has been waiting. It is safe for concurrent use, so that it also shows a
// runner that hangs. Times are monotonic.
type progress struct {
	mu struct {
		sync.Mutex
		waiting bool
		since   time.Duration
		err     error // of the last step
	}
}

// begin records the start of a step.
func (p *progress) begin(now time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.mu.waiting {
		p.mu.waiting = true
		p.mu.since = now
	}
}

// advance records that a part of a step is done. After a panic that means nothing, since the runner has started over.
func (p *progress) advance(now time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !errors.Is(p.mu.err, panics.ErrPanic) {
		p.mu.since = now
	}
}

// end records the result of a step.
func (p *progress) end(err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.mu.waiting = err != nil
	p.mu.err = err
}

// stall returns the stall of a group, if it has one. A panic counts immediately.
func (p *progress) stall(key rule.Key, now time.Duration) (rule.Stall, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := rule.Stall{Group: key, For: now - p.mu.since, Reason: "its queries or writes do not finish"}
	if p.mu.err != nil {
		s.Reason = reasonOf(p.mu.err)
	}
	if fault.IsTransient(p.mu.err) { // What follows tells clients how to retry.
		s.Reason, _, _ = strings.Cut(s.Reason, "; ")
	}
	return s, p.mu.waiting && (s.For >= stallAfter || errors.Is(p.mu.err, panics.ErrPanic))
}

// Stalled returns, without blocking, the groups that this node owns and fails to evaluate, and those that have no
// owner. The error of a single rule is no stall.
func (e *Evaluator) Stalled() (stalls []rule.Stall) {
	now := e.config.Clock.Monotonic()
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, key := range e.mu.order {
		gr := e.mu.runners[key]
		if s, stalled := gr.progress.stall(gr.key, now); stalled && !gr.isReplaced() {
			stalls = append(stalls, s)
		}
	}
	return stalls
}
