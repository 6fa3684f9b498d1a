package commands

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// sparingReplicasMin is the size from which a Raft group keeps its quorum without one replica.
const sparingReplicasMin = 3

// reliableFreeBytesMin is the disk space without which a replica may stop at any write. A node needs as much to start.
const reliableFreeBytesMin = 128 << 20

// The parts of the response to GET /cluster that node wait needs. It guards upgrades, so it must work with the last
// release, which lacks cut_from and disk_failed.
type (
	replicationResponse struct {
		Nodes []memberResponse
		Meta  struct {
			Leader  string
			Members []replicaResponse
		}
		Shards []shardResponse
	}
	memberResponse struct {
		ID, State, Version string
		LastHeardMillis    *int64   `json:"last_heard_ms"`
		CutFrom            []string `json:"cut_from"`
		DiskFailed         bool     `json:"disk_failed"`
		DiskFreeBytes      *int64   `json:"disk_free_bytes"`
		Problems           map[string]string
	}
	shardResponse struct {
		Leader   string
		Replicas []replicaResponse
	}
	replicaResponse struct {
		Node, Role   string
		Term, Commit uint64
		Applied      *uint64 // nil if the replica has not reported
	}
)

// placed returns the number of replicas that the shard has once its move is over.
func (s shardResponse) placed() (count int) {
	for _, r := range s.Replicas {
		if r.Role != "departing" {
			count++
		}
	}
	return count
}

// shardsCanSpare reports whether shards have a spare replica, or are getting one like the others.
func (c *replicationResponse) shardsCanSpare() bool {
	return slices.ContainsFunc(c.Shards, func(s shardResponse) bool { return s.placed() >= sparingReplicasMin })
}

func (c *replicationResponse) metaCanSpare() bool { return len(c.Meta.Members) >= sparingReplicasMin }

// pausedBy counts the groups that can never do without a node.
func (c *replicationResponse) pausedBy(node string) (paused groupCount) {
	paused.meta = !c.metaCanSpare() && isOn(c.Meta.Members, node)
	if c.shardsCanSpare() {
		return paused
	}
	for _, s := range c.Shards {
		if isOn(s.Replicas, node) {
			paused.shards++
		}
	}
	return paused
}

func (c *replicationResponse) member(id string) memberResponse {
	if i := slices.IndexFunc(c.Nodes, func(n memberResponse) bool { return n.ID == id }); i >= 0 {
		return c.Nodes[i]
	}
	return memberResponse{ID: id}
}

func isOn(replicas []replicaResponse, node string) bool {
	return slices.ContainsFunc(replicas, func(r replicaResponse) bool { return r.Node == node })
}

// progress is two responses, waitRound apart. One alone shows a node as alive for seconds after its death, and some lag
// whenever clients write. So a replica counts if its node has reported since the first response, and has applied what
// was committed then.
type progress struct{ before, now *replicationResponse }

// nodeObstacle returns why no quorum can rely on a node, or "".
func (p progress) nodeObstacle(id string) string {
	switch n := p.now.member(id); {
	case n.State == "silent":
		return id + " is unreachable"
	case n.Version == "" || n.LastHeardMillis == nil || *n.LastHeardMillis >= waitRound.Milliseconds():
		return id + " has not reported"
	case n.DiskFailed:
		return "the disk of " + id + " has failed"
	}
	return ""
}

// storageObstacle returns why a node that keeps up now is about to fall behind, or "".
func (n memberResponse) storageObstacle() string {
	switch {
	case n.DiskFreeBytes != nil && *n.DiskFreeBytes < reliableFreeBytesMin:
		return n.ID + " has almost no disk space left"
	case n.Problems["flush_failed"] != "":
		return n.ID + " cannot flush"
	}
	return ""
}

// replicaObstacle returns why the quorum of a shard cannot rely on a replica, or "".
func (p progress) replicaObstacle(shard int, r replicaResponse) string {
	if obstacle := p.nodeObstacle(r.Node); obstacle != "" {
		return obstacle
	}
	if p.now.Shards[shard].Leader == "" || shard >= len(p.before.Shards) {
		return noLeader
	}
	before := p.before.Shards[shard]
	i := slices.IndexFunc(before.Replicas, func(r replicaResponse) bool { return r.Node == before.Leader })
	if i < 0 {
		return noLeader
	}
	leader := before.Replicas[i]
	if r.Applied == nil || *r.Applied < leader.Commit || r.Term < leader.Term || r.Role == "learner" {
		return r.Node + " is catching up"
	}
	return ""
}

const noLeader = "no leader is known"

// obstaclesToCatchUp returns what keeps a node's replicas from counting for their quorums.
func (p progress) obstaclesToCatchUp(node string) obstacles {
	found := obstacles{}
	if obstacle := p.nodeObstacle(node); obstacle != "" {
		found[obstacle] = groupCount{}
		return found
	}
	for i, s := range p.now.Shards {
		for _, r := range s.Replicas {
			if r.Node == node && r.Role != "departing" {
				found.addShard(p.replicaObstacle(i, r))
			}
		}
	}
	return found
}

// obstaclesToStop returns why groups would have no quorum without a node.
func (p progress) obstaclesToStop(node string) obstacles {
	found := obstacles{}
	if meta := p.now.Meta; p.now.metaCanSpare() {
		// Its log is short, and its members do not report their place in it.
		ofMember := func(r replicaResponse) string { return p.nodeObstacle(r.Node) }
		reasons := p.quorumObstacles(meta.Members, len(meta.Members), node, ofMember)
		if meta.Leader == "" {
			reasons = append(reasons, noLeader)
		}
		found.addMeta(reasons...)
	}
	if !p.now.shardsCanSpare() {
		return found
	}
	for i, s := range p.now.Shards {
		// During a move, either the departing or the new replica votes. A learner does not yet.
		voters := slices.DeleteFunc(
			slices.Clone(s.Replicas),
			func(r replicaResponse) bool { return r.Role == "learner" },
		)
		ofReplica := func(r replicaResponse) string { return p.replicaObstacle(i, r) }
		reasons := p.quorumObstacles(voters, min(len(voters), s.placed()), node, ofReplica)
		if slices.Contains(reasons, tooFewVoters) {
			for _, r := range s.Replicas {
				if r.Role == "learner" {
					reasons = []string{ofReplica(r)}
				}
			}
		}
		found.addShard(reasons...)
	}
	return found
}

const tooFewVoters = "replicas are still being added"

// quorumObstacles returns nothing if a group of this size keeps its quorum without a node, and otherwise the reasons.
func (p progress) quorumObstacles(
	voters []replicaResponse, size int, node string, obstacleOf func(replicaResponse) string,
) (reasons []string) {
	missing, isAffected := 0, isOn(voters, node)
	for _, r := range voters {
		if r.Node == node {
			missing++
			continue
		}
		obstacle := cmp.Or(obstacleOf(r), p.now.member(r.Node).storageObstacle())
		for _, other := range p.now.member(r.Node).CutFrom {
			if obstacle == "" && isAffected && other != node && isOn(voters, other) {
				obstacle = fmt.Sprintf("%s and %s cannot reach each other", min(r.Node, other), max(r.Node, other))
			}
		}
		if obstacle != "" {
			missing++
			reasons = append(reasons, obstacle)
		}
	}
	if spare := (size - 1) / 2; missing <= spare {
		return nil
	}
	if len(reasons) == 0 {
		return []string{tooFewVoters}
	}
	slices.Sort(reasons)
	return slices.Compact(reasons)
}

// groupCount is a number of Raft groups.
type groupCount struct {
	shards int
	meta   bool
}

// String returns a phrase such as "8 shards and the meta group".
func (g groupCount) String() string {
	var parts []string
	if g.shards > 0 {
		parts = append(parts, plural(g.shards, "shard"))
	}
	if g.meta {
		parts = append(parts, "the meta group")
	}
	return strings.Join(parts, " and ")
}

// obstacles has the groups that each reason concerns.
type obstacles map[string]groupCount

func (o obstacles) addShard(reasons ...string) {
	for _, reason := range reasons {
		if reason != "" {
			o[reason] = groupCount{shards: o[reason].shards + 1, meta: o[reason].meta}
		}
	}
}

func (o obstacles) addMeta(reasons ...string) {
	for _, reason := range reasons {
		o[reason] = groupCount{shards: o[reason].shards, meta: true}
	}
}

// String lists the reasons, or returns "" if there are none.
func (o obstacles) String() string {
	var parts []string
	for _, reason := range sortedKeys(o) {
		if groups := o[reason].String(); groups != "" {
			reason += " (" + groups + ")"
		}
		parts = append(parts, reason)
	}
	return strings.Join(parts, "; ")
}
