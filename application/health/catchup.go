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
	// nextPlacementWait is how long a node that is being filled waits for its next replica, while shards that it could
	// get are under-replicated. The cluster moves only a few at a time.
	nextPlacementWait = 10 * time.Second
	// leaderWait is how long an impeded shard is awaited. Its replica cannot catch up without a leader, and a shard
	// that has lost its quorum must not keep clients from the others. The same goes for a corrupt replica that is not
	// being replaced: the cluster does that at once if the other replicas form a quorum.
	leaderWait = 30 * time.Second
)

// catchUp tracks the replicas that must catch up before the node is ready: those that it starts with, and those that it
// gets until it has caught up once. Later ones do not count, because a repair may give replicas to all nodes at once.
type catchUp struct {
	opened   time.Duration              // monotonic
	closed   bool                       // no more shards are added
	seen     map[shard.ID]bool          // ever awaited
	awaited  map[shard.ID]time.Duration // when the replica was added, or last able to catch up
	fillEnds time.Duration              // until when further replicas are expected
}

// shardView is what a node knows of the shards. All lists are ascending.
type shardView struct {
	own                              []outbound.ShardStatus
	placed, impeded, underReplicated []shard.ID
}

// update returns the awaited shards that are still behind, and those that are expected here, ascending.
func (c *catchUp) update(now time.Duration, v shardView) (behind []shard.ID) {
	c.add(now, v)
	for id := range c.awaited {
		at := slices.IndexFunc(v.own, func(s outbound.ShardStatus) bool { return s.Shard == id })
		if !slices.Contains(v.placed, id) || at >= 0 && v.own[at].CaughtUp {
			delete(c.awaited, id)
			continue
		}
		if at >= 0 && (v.own[at].Serving || !slices.Contains(v.impeded, id)) {
			c.awaited[id] = now
		}
		if now-c.awaited[id] > leaderWait {
			continue
		}
		behind = append(behind, id)
		if at < 0 || v.own[at].Learner {
			c.fillEnds = now + nextPlacementWait
		}
	}
	if !c.closed && now < c.fillEnds {
		for _, id := range v.underReplicated {
			if !slices.Contains(v.placed, id) {
				behind = append(behind, id)
			}
		}
	}
	c.closed = c.closed || len(behind) == 0 && len(c.seen) > 0
	slices.Sort(behind)
	return behind
}

// add awaits the shards that are newly placed here, unless the node has been ready.
func (c *catchUp) add(now time.Duration, v shardView) {
	first := c.seen == nil
	if first {
		c.seen, c.awaited = map[shard.ID]bool{}, map[shard.ID]time.Duration{}
		if len(v.placed) == 0 && len(v.own) == 0 {
			c.fillEnds = c.opened + nextPlacementWait
		}
	}
	if c.closed {
		return
	}
	for _, id := range v.placed {
		if c.seen[id] {
			continue
		}
		c.seen[id], c.awaited[id] = true, now
		if !first {
			c.fillEnds = now + nextPlacementWait
		}
	}
	c.closed = len(c.seen) == 0 && now-c.opened > firstPlacementWait
}

// awaited returns the shards on which the node must still catch up to be ready, and for how long it has been open.
func (r *Reporter) awaited(around ClusterStatus, own []outbound.ShardStatus) ([]shard.ID, time.Duration) {
	if r.phase.Load() == phaseOpening {
		return nil, 0
	}
	v := shardView{
		own: own, placed: around.Placed(), impeded: around.Impeded(own), underReplicated: around.UnderReplicated(),
	}
	now := r.clock.Monotonic()
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.mu.catchUp.update(now, v), now - r.mu.catchUp.opened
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
