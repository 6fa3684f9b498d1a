package reach

import (
	"time"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// blockedAfter is how long all attempts to open a link to a node must have failed before its messages prove that it
// leads without this one. A leader that nobody reaches has stepped down by then.
const blockedAfter = 2 * time.Second

// Replicas are this node's replicas of the shards. No method blocks.
type Replicas interface {
	// Shards is that of outbound.ReplicaStatus.
	Shards() []outbound.ShardStatus
	// LeaderSilence returns the time since the last message from a shard's leader, or false if this node follows none.
	LeaderSilence(id shard.ID) (silence time.Duration, follows bool)
}

// dials is the history of the attempts to open links to a node. Its times are monotonic.
type dials struct {
	succeeded time.Duration // the end of the last successful attempt
	// The attempts since then have failed, from the start of the first to the end of the last. Both are 0 without any.
	failedFrom, failedUntil time.Duration
}

func (d *dials) addFailure(began, ended time.Duration) {
	if began < d.succeeded {
		return // Another attempt has overtaken it.
	}
	if d.failedUntil == 0 || began < d.failedFrom {
		d.failedFrom = began
	}
	d.failedUntil = ended
}

// Linked records that this node can open links to another.
func (l *Locator) Linked(id cluster.NodeID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if p := l.place(id); p != nil {
		p.dials = dials{succeeded: l.Clock.Monotonic()}
	}
}

// Blocked is Suspect for an attempt to open a link that has just failed in the network. A late handshake is no such
// failure: one busy leader would make all other nodes unready.
func (l *Locator) Blocked(id cluster.NodeID, took time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if p := l.place(id); p != nil {
		now := l.Clock.Monotonic()
		p.suspect = true
		p.dials.addFailure(now-took, now)
	}
}

// blockedNodes returns the nodes to which no link has opened for blockedAfter, each with the time since then.
func (l *Locator) blockedNodes() map[cluster.NodeID]time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	blocked := map[cluster.NodeID]time.Duration{}
	for id, p := range l.mu.places {
		if since := p.dials.failedFrom + blockedAfter; p.dials.failedUntil >= since {
			blocked[id] = l.Clock.Monotonic() - since
		}
	}
	return blocked
}

// heardButBlocked returns the shards whose leader this node has heard since it became unable to call it. That takes no
// call to find out, so it need not wait for a round.
func (l *Locator) heardButBlocked() map[shard.ID]cluster.NodeID {
	severed := map[shard.ID]cluster.NodeID{}
	blocked := l.blockedNodes()
	if len(blocked) == 0 {
		return severed
	}
	state := l.View.State()
	for _, s := range l.replicas.Shards() {
		leader, follows := followedLeader(state, s)
		silence, heard := l.replicas.LeaderSilence(s.Shard)
		if blockedFor, isBlocked := blocked[leader]; follows && isBlocked && heard && silence < blockedFor {
			severed[s.Shard] = leader
		}
	}
	return severed
}
