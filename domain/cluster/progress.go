package cluster

import (
	"cmp"
	"slices"
	"time"
)

// reliableFreeBytesMin is the disk space without which a replica may stop at any write. A node needs as much to start.
const reliableFreeBytesMin = 128 << 20

// Progress decides from two surveys whether a node is safe to stop or to empty, or has caught up.
//
// One survey alone shows a node as alive for seconds after its death, and some lag whenever clients write. So a replica
// counts if its node has reported since the first survey, and has applied what was committed then.
type Progress struct {
	Before, Now *Survey
	Interval    time.Duration // between them
}

// ObstaclesToCatchUp returns what keeps a node's replicas from counting for their quorums.
func (p Progress) ObstaclesToCatchUp(node NodeID) Obstacles {
	if obstacle := p.nodeObstacle(node); obstacle.exists() {
		return Obstacles{obstacle: {}}
	}
	found := Obstacles{}
	for i, g := range p.Now.Shards {
		for _, r := range g.Replicas {
			if r.Node == node && !r.Departing {
				found.addShard(p.replicaObstacle(i, r))
			}
		}
	}
	return found
}

// ObstaclesToStop returns why groups would have no quorum without a node. It omits those of Survey.PausedBy, for which
// waiting would not help.
func (p Progress) ObstaclesToStop(node NodeID) Obstacles {
	found := Obstacles{}
	if meta := p.Now.Meta; p.Now.metaCanSpare() {
		// Its log is short, and its members do not report their place in it.
		ofMember := func(r ReplicaCondition) Obstacle { return p.nodeObstacle(r.Node) }
		found.addMeta(p.quorumObstacles(meta.Replicas, len(meta.Replicas), node, ofMember)...)
		if meta.Leader.IsZero() {
			found.addMeta(Obstacle{Cause: NoLeader})
		}
	}
	if p.Now.shardsCanSpare() {
		for i := range p.Now.Shards {
			found.addShard(p.shardObstacles(i, node)...)
		}
	}
	return found
}

// ObstaclesToEmpty returns why the others could not refill a node that has lost its data. That takes a quorum without
// it in every group. And if another replica is corrupt, the node may have the only intact copy of some days.
func (p Progress) ObstaclesToEmpty(node NodeID) Obstacles {
	found := p.ObstaclesToStop(node)
	if paused := p.Now.PausedBy(node); paused != (GroupCount{}) {
		found[Obstacle{Cause: NoSpareReplica}] = paused
	}
	for _, g := range p.Now.Shards {
		for _, r := range g.Replicas {
			if r.Node != node && p.Now.Nodes[r.Node].Corrupt && hasReplicaOn(g.Replicas, node) {
				found[Obstacle{Cause: NodeCorrupt, Node: r.Node}] = GroupCount{}
			}
		}
	}
	return found
}

// shardObstacles returns why a shard would have no quorum without a node.
func (p Progress) shardObstacles(shard int, node NodeID) []Obstacle {
	g := p.Now.Shards[shard]
	isLearner := func(r ReplicaCondition) bool { return r.Learner }
	// During a move, either the departing or the new replica votes. A learner does not yet.
	voters := slices.DeleteFunc(slices.Clone(g.Replicas), isLearner)
	ofReplica := func(r ReplicaCondition) Obstacle { return p.replicaObstacle(shard, r) }
	found := p.quorumObstacles(voters, min(len(voters), g.placed()), node, ofReplica)
	if i := slices.IndexFunc(g.Replicas, isLearner); i >= 0 && slices.Contains(found, Obstacle{Cause: TooFewVoters}) {
		return []Obstacle{ofReplica(g.Replicas[i])}
	}
	return found
}

// quorumObstacles returns nothing if a group of this size keeps its quorum without a node, and otherwise the reasons.
func (p Progress) quorumObstacles(
	voters []ReplicaCondition, size int, node NodeID, obstacleOf func(ReplicaCondition) Obstacle,
) (found []Obstacle) {
	missing := 0
	for _, r := range voters {
		if r.Node == node {
			missing++
			continue
		}
		obstacle := cmp.Or(obstacleOf(r), p.storageObstacle(r.Node), p.linkObstacle(r, voters, node))
		if !obstacle.exists() {
			continue
		}
		missing++
		if !slices.Contains(found, obstacle) {
			found = append(found, obstacle)
		}
	}
	if spare := (size - 1) / 2; missing <= spare {
		return nil
	}
	if len(found) == 0 {
		return []Obstacle{{Cause: TooFewVoters}}
	}
	return found
}

// nodeObstacle returns why no quorum can rely on a node.
func (p Progress) nodeObstacle(id NodeID) Obstacle {
	switch n := p.Now.Nodes[id]; {
	case n.Unreachable:
		return Obstacle{Cause: NodeUnreachable, Node: id}
	case !n.Reported || n.ReportAge >= p.Interval:
		return Obstacle{Cause: NodeUnheard, Node: id}
	case n.DiskFailed:
		return Obstacle{Cause: NodeDiskFailed, Node: id}
	case n.Hung:
		return Obstacle{Cause: NodeHung, Node: id}
	}
	return Obstacle{}
}

// storageObstacle returns why a node that keeps up now is about to fall behind.
func (p Progress) storageObstacle(id NodeID) Obstacle {
	switch n := p.Now.Nodes[id]; {
	case n.DiskFreeBytes != nil && *n.DiskFreeBytes < reliableFreeBytesMin:
		return Obstacle{Cause: NodeDiskExhausted, Node: id}
	case n.FlushFails:
		return Obstacle{Cause: NodeCannotFlush, Node: id}
	}
	return Obstacle{}
}

// linkObstacle returns a cut link between a replica and another voter that stays when one of them leaves.
func (p Progress) linkObstacle(r ReplicaCondition, voters []ReplicaCondition, leaving NodeID) Obstacle {
	for _, other := range p.Now.Nodes[r.Node].CutFrom {
		if other != leaving && hasReplicaOn(voters, other) && hasReplicaOn(voters, leaving) {
			return cutBetween(r.Node, other)
		}
	}
	return Obstacle{}
}

// replicaObstacle returns why the quorum of a shard cannot rely on a replica.
func (p Progress) replicaObstacle(shard int, r ReplicaCondition) Obstacle {
	if obstacle := p.nodeObstacle(r.Node); obstacle.exists() {
		return obstacle
	}
	if p.Now.Shards[shard].Leader.IsZero() || shard >= len(p.Before.Shards) {
		return Obstacle{Cause: NoLeader}
	}
	before := p.Before.Shards[shard]
	i := slices.IndexFunc(before.Replicas, func(r ReplicaCondition) bool { return r.Node == before.Leader })
	if i < 0 {
		return Obstacle{Cause: NoLeader}
	}
	if leader := before.Replicas[i]; !r.Reported || r.Applied < leader.Commit || r.Term < leader.Term || r.Learner {
		return Obstacle{Cause: NodeBehind, Node: r.Node}
	}
	return Obstacle{}
}
