package multiraft

import (
	"context"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/beat"
)

const (
	heartbeatInterval = heartbeatTicks * TickInterval
	electionTimeout   = electionTicks * TickInterval
	// ticksWaitingMax bounds the ticks queued for a Raft group. It is too few to start an election.
	ticksWaitingMax = electionTicks / 2
)

// tickGroups advances raft's clock, as seldom as the groups allow. After the process was suspended it adds only a few
// ticks, so that the leaders' messages arrive before an election starts.
func (n *Node) tickGroups(ctx context.Context) {
	last, period := n.cfg.Clock.Monotonic(), heartbeatInterval
	var phase time.Duration
	for {
		select {
		case <-ctx.Done():
			return
		case <-n.cfg.Timer.After(beat.Until(n.cfg.Clock.Now().Add(phase), period)):
		}
		now := n.cfg.Clock.Monotonic()
		passed := int((now - last).Round(TickInterval) / TickInterval)
		last = now
		period = electionTimeout
		n.Batch(func() {
			for _, g := range n.groups.Load().list {
				period = min(period, g.tick(passed, now))
			}
		})
		if period > TickInterval {
			phase = 0
		} else if phase == 0 { // Nodes that tick in step would split their votes.
			phase = time.Duration(n.cfg.Entropy.Uint64() % uint64(TickInterval))
		}
	}
}

// tick adds to the group's pending ticks, and returns how soon it needs the next ones. Only callers' deadlines and
// elections need each tick on time. A leader without peers or callers has no use for ticks.
func (g *group) tick(count int, now time.Duration) (period time.Duration) {
	g.mu.Lock()
	if g.isStuck() {
		g.failWaitersLocked(errStuck)
	}
	switch {
	case len(g.mu.waiters) > 0:
		period = TickInterval
	case g.mu.status.Alone:
		g.mu.Unlock()
		return electionTimeout
	case g.mu.status.Leads || (g.mu.leaderHeard > 0 && now-g.mu.leaderHeard < electionTimeout/2):
		period = heartbeatInterval
	default:
		period = TickInterval
	}
	g.mu.ticks = min(g.mu.ticks+count, ticksWaitingMax)
	g.wakeLocked()
	return period
}
