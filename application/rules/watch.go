package rules

import (
	"context"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/hang"
	"github.com/raftmetrics/raftmetrics/domain/ownership"
	steps "github.com/raftmetrics/raftmetrics/ports/progress"
)

// runWatchedStep is runStep under the node's watchdog. Its allowance outlasts stepMax, the longest wait of a step.
func (gr *groupRunner) runWatchedStep(ctx context.Context) (wait time.Duration) {
	steps.Run(ctx, gr.config.Watchdog, hang.RuleGroup, "the rule group "+gr.key.String(), func(ctx context.Context) {
		wait = gr.runStep(ctx)
	})
	return wait
}

// reportProgress tells the watchdog that a wait of the step has ended.
func reportProgress(ctx context.Context) { steps.Advance(ctx) }

// localStatus is status, without this node's ID if the runner hangs and another node evaluates the group.
func (gr *groupRunner) localStatus() rule.GroupStatus {
	s := gr.status()
	if _, stalled := gr.progress.stall(gr.key, gr.config.Clock.Monotonic()); stalled && gr.isReplaced() {
		s.Node = ""
	}
	return s
}

// isReplaced reports whether another node has taken the group over. A runner that hangs does not notice that itself.
func (gr *groupRunner) isReplaced() bool {
	gr.mu.Lock()
	p := gr.mu.plan
	gr.mu.Unlock()
	if p == nil || gr.config.Leaders.Leader(gr.shard).IsZero() {
		return false
	}
	task := ownership.Task{Kind: kindOf(&p.group), ID: ownership.ID(gr.key.String()), Shard: gr.shard}
	return !gr.config.Ownership.Owns(task)
}
