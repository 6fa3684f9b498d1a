package commands

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
)

// The parts of the response to GET /cluster that node wait needs.
type (
	replicationResponse struct {
		Nodes []memberResponse
		Meta  struct {
			Leader  cluster.NodeID
			Members []replicaResponse
		}
		Shards []struct {
			Leader   cluster.NodeID
			Replicas []replicaResponse
		}
	}
	memberResponse struct {
		ID              cluster.NodeID
		State, Version  string
		LastHeardMillis *int64           `json:"last_heard_ms"`
		CutFrom         []cluster.NodeID `json:"cut_from"`
		DiskFailed      bool             `json:"disk_failed"`
		Hung            bool
		DiskFreeBytes   *int64 `json:"disk_free_bytes"`
		Problems        map[string]string
	}
	replicaResponse struct {
		Node         cluster.NodeID
		Role         string
		Term, Commit uint64
		Applied      *uint64 // nil if the replica has not reported
	}
)

func (c replicationResponse) survey() *cluster.Survey {
	s := &cluster.Survey{
		Nodes: map[cluster.NodeID]cluster.NodeCondition{}, Meta: groupCondition(c.Meta.Leader, c.Meta.Members),
	}
	for _, n := range c.Nodes {
		s.Nodes[n.ID] = n.condition()
	}
	for _, shard := range c.Shards {
		s.Shards = append(s.Shards, groupCondition(shard.Leader, shard.Replicas))
	}
	return s
}

func (n memberResponse) condition() cluster.NodeCondition {
	c := cluster.NodeCondition{
		Unreachable: n.State == "silent", CutFrom: n.CutFrom, DiskFailed: n.DiskFailed, DiskFreeBytes: n.DiskFreeBytes,
		FlushFails: n.Problems["flush_failed"] != "", Corrupt: n.Problems["replica_corrupt"] != "", Hung: n.Hung,
	}
	if n.Version != "" && n.LastHeardMillis != nil {
		c.Reported = true
		c.ReportAge = time.Duration(*n.LastHeardMillis) * time.Millisecond
	}
	return c
}

func groupCondition(leader cluster.NodeID, replicas []replicaResponse) cluster.GroupCondition {
	g := cluster.GroupCondition{Leader: leader}
	for _, r := range replicas {
		c := cluster.ReplicaCondition{
			Node: r.Node, Learner: r.Role == "learner", Departing: r.Role == "departing",
			Term: r.Term, Commit: r.Commit,
		}
		if r.Applied != nil {
			c.Reported = true
			c.Applied = *r.Applied
		}
		g.Replicas = append(g.Replicas, c)
	}
	return g
}

// describeObstacles lists them with the groups that they concern, or returns "" if there are none.
func describeObstacles(obstacles cluster.Obstacles) string {
	var parts []string
	for obstacle, groups := range obstacles {
		part := describeObstacle(obstacle)
		if groups != (cluster.GroupCount{}) {
			part += " (" + describeGroupCount(groups) + ")"
		}
		parts = append(parts, part)
	}
	slices.Sort(parts)
	return strings.Join(parts, "; ")
}

func describeObstacle(o cluster.Obstacle) string {
	switch node := o.Node.String(); o.Cause {
	case cluster.NoLeader:
		return "no leader is known"
	case cluster.TooFewVoters:
		return "replicas are still being added"
	case cluster.NoSpareReplica:
		return "there are fewer than three replicas"
	case cluster.NodeUnreachable:
		return node + " is unreachable"
	case cluster.NodeUnheard:
		return node + " has not reported"
	case cluster.NodeDiskFailed:
		return "the disk of " + node + " has failed"
	case cluster.NodeHung:
		return node + " hangs"
	case cluster.NodeDiskExhausted:
		return node + " has almost no disk space left"
	case cluster.NodeCannotFlush:
		return node + " cannot flush"
	case cluster.NodeCorrupt:
		return node + " has a corrupt replica"
	case cluster.NodeBehind:
		return node + " is catching up"
	case cluster.LinkCut:
		return node + " and " + o.Peer.String() + " cannot reach each other"
	}
	return fmt.Sprint(o)
}

// describeGroupCount returns a phrase such as "8 shards and the meta group".
func describeGroupCount(g cluster.GroupCount) string {
	var parts []string
	if g.Shards > 0 {
		parts = append(parts, plural(g.Shards, "shard"))
	}
	if g.Meta {
		parts = append(parts, "the meta group")
	}
	return strings.Join(parts, " and ")
}
