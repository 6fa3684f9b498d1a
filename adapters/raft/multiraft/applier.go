package multiraft

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/progress"
)

// applyItem is one task for a state machine: entries or a snapshot.
type applyItem struct {
	apply   *Apply
	install *InstallSnapshot
}

// addApplies queues a step's tasks for the state machine. ApplyBytesMax bounds the queue.
func (g *group) addApplies(out *Effects) {
	g.apply.Lock()
	for _, a := range out.Applies {
		g.apply.items = append(g.apply.items, applyItem{apply: a})
	}
	if out.Install != nil {
		g.apply.items = append(g.apply.items, applyItem{install: out.Install})
	}
	g.queueApplies()
}

// queueApplies queues the group, if it has tasks and is not queued yet, and unlocks g.apply.
func (g *group) queueApplies() {
	queue := !g.apply.queued && len(g.apply.items) > 0
	g.apply.queued = g.apply.queued || queue
	g.apply.Unlock()
	if queue {
		g.node.toApply <- g
	}
}

// applyGroups is a worker. A group is in the queue at most once until its tasks are done, so calls for one shard are
// serial. A group that must be paced waits in a goroutine of waiters, which then queues it again.
func (n *Node) applyGroups(ctx context.Context, waiters *sync.WaitGroup) {
	for {
		select {
		case <-ctx.Done():
			return
		case g := <-n.toApply:
			if g.takePause() {
				waiters.Go(func() { n.pace(ctx, g) })
				continue
			}
			if err := g.applyAll(ctx); g.isCorrupt(err) {
				n.removeCorrupt(g, err)
			} else if err != nil {
				if ctx.Err() == nil {
					n.fail(&ApplyError{Group: g.id, Err: err})
				}
				return
			}
		}
	}
}

// isCorrupt reports whether an error of applyAll concerns only this replica of a shard, so that the node keeps running.
func (g *group) isCorrupt(err error) bool {
	return err != nil && g.id != MetaGroup && fault.KindOf(err) == fault.Corrupt
}

// removeCorrupt stops and reports a replica that cannot apply its log, unless it was removed meanwhile.
func (n *Node) removeCorrupt(g *group, err error) {
	n.changing.Lock()
	defer n.changing.Unlock()
	if n.group(g.id) == g {
		n.removeLocked(g)
		n.cfg.Corrupt(g.id, err)
	}
}

// takePause reports whether the group must be paced before this turn. That is at most once per turn.
func (g *group) takePause() bool {
	if g.node.cfg.Pace == nil || g.id == MetaGroup {
		return false
	}
	status := g.status()
	g.apply.Lock()
	defer g.apply.Unlock()
	g.apply.paused = !g.apply.paused && !status.CaughtUp && !status.Leads
	return g.apply.paused
}

func (n *Node) pace(ctx context.Context, g *group) {
	n.cfg.Pace(ctx)
	// The log of a follower that was catching up may be far ahead of what it has applied.
	for g.status().Suspended && !g.closed.Load() {
		select {
		case <-n.cfg.Timer.After(time.Second):
		case <-ctx.Done():
			return
		}
	}
	select {
	case n.toApply <- g:
	case <-ctx.Done():
	}
}

func (g *group) applyAll(ctx context.Context) error {
	g.applying.Lock()
	defer g.applying.Unlock()
	g.applyLoop.Begin()
	defer g.applyLoop.End()
	ctx = progress.With(ctx, g.applyLoop)
	g.apply.Lock()
	items := g.apply.items
	g.apply.items = nil
	g.apply.Unlock()
	for _, item := range items {
		if g.closed.Load() {
			return nil
		}
		var err error
		if item.install != nil {
			err = g.install(ctx, item.install)
		} else {
			err = g.applyEntries(ctx, item.apply)
		}
		if err != nil {
			return err
		}
		g.applyLoop.Advance()
	}
	g.apply.Lock()
	g.apply.queued = false
	g.queueApplies()
	return nil
}

func (g *group) applyEntries(ctx context.Context, a *Apply) error {
	clock := g.node.cfg.Clock
	start := clock.Monotonic()
	outcomes, err := g.toMachine(ctx, a.Entries)
	if err != nil {
		return fmt.Errorf("apply entries from %d: %w", a.Entries[0].Index, err)
	}
	g.node.cfg.Observer.EntriesApplied(len(a.Entries), len(outcomes), clock.Monotonic()-start)
	g.post(Applied{Apply: a, Outcomes: outcomes})
	return nil
}
