package health

import (
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	// firstPlacementWait is how long after its start a node without replicas waits for those that the cluster gives it.
	firstPlacementWait = 30 * time.Second
	// leaderWait is how long a replica that hears of no leader is awaited. It cannot catch up without one, and a shard
	// that has lost its quorum must not keep clients from the others.
	leaderWait = 30 * time.Second
)

// catchUp tracks the replicas that must catch up before the node is ready: those that it starts with, or the first ones
// that a new node gets. Later ones do not count, because a repair may give replicas to all nodes at once.
type catchUp struct {
	opened  time.Duration // monotonic
	chosen  bool
	awaited map[shard.ID]time.Duration // when the replica last knew a leader, or was chosen
}

// update returns the awaited shards that are still behind, ascending.
func (c *catchUp) update(now time.Duration, placed []shard.ID, own []outbound.ShardStatus) (behind []shard.ID) {
	if !c.chosen {
		c.awaited, c.chosen = map[shard.ID]time.Duration{}, len(placed) > 0 || now-c.opened > firstPlacementWait
		for _, id := range placed {
			c.awaited[id] = now
		}
	}
	for _, s := range own {
		if s.CaughtUp {
			delete(c.awaited, s.Shard)
		} else if _, awaited := c.awaited[s.Shard]; awaited && s.Serving {
			c.awaited[s.Shard] = now
		}
	}
	for id, led := range c.awaited {
		if _, here := slices.BinarySearch(placed, id); !here {
			delete(c.awaited, id)
		} else if now-led <= leaderWait {
			behind = append(behind, id)
		}
	}
	slices.Sort(behind)
	return behind
}

// awaited returns the shards on which the node must still catch up to be ready, and for how long it has been open.
func (r *Reporter) awaited(around ClusterStatus, own []outbound.ShardStatus) ([]shard.ID, time.Duration) {
	if r.phase.Load() == phaseOpening {
		return nil, 0
	}
	placed, now := around.Placed(), r.clock.Monotonic()
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.mu.catchUp.update(now, placed, own), now - r.mu.catchUp.opened
}

// findCatchingUp reports the awaited shards, and those whose voter has fallen far behind later.
func (r *Reporter) findCatchingUp() string {
	r.mu.Lock()
	around := r.mu.around
	r.mu.Unlock()
	if around == nil {
		return ""
	}
	own := r.statuses()
	ids, _ := r.awaited(around, own)
	for _, s := range own {
		if s.Serving && !s.Learner && !s.CaughtUp {
			ids = append(ids, s.Shard)
		}
	}
	if len(ids) == 0 {
		return ""
	}
	slices.Sort(ids)
	return "this node " + catchingUp(slices.Compact(ids))
}

// catchingUp returns a phrase that follows the name of a node.
func catchingUp(ids []shard.ID) string {
	return "is catching up on " + NameShards(ids) + ", by log or snapshot; do not stop other nodes meanwhile"
}
