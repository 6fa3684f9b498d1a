package admin

import (
	"context"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/application/cluster/lead"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/ownership"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// Overview implements inbound.Cluster. While the meta group has no leader, it only contains what this node knows: the
// cluster state, which nodes it can reach, and the status of its own replicas.
func (s *Service) Overview(ctx context.Context) (inbound.ClusterOverview, error) {
	state, err := s.state()
	if err != nil {
		return inbound.ClusterOverview{}, err
	}
	leader, reports, err := s.reports(ctx)
	if err != nil && ctx.Err() != nil {
		return inbound.ClusterOverview{}, err
	}
	leads := err == nil
	heard := map[cluster.NodeID]outbound.HeardReport{}
	for _, r := range reports {
		heard[r.Node] = r
	}
	overview := inbound.ClusterOverview{
		ClusterID: state.Blueprint().ClusterID, Epoch: state.Epoch(), Retention: state.Retention(),
		FormatLevel: state.FormatLevel(),
		Meta:        inbound.MetaOverview{Leader: leader, Members: state.Meta().Replicas},
	}
	health := s.Health.View()
	for _, n := range state.Nodes() {
		r, known := heard[n.ID()]
		reachable := r.Age <= lead.SilentAfter
		if !leads {
			reachable, r.Age, known = s.contact(n.ID())
		}
		overview.Nodes = append(overview.Nodes, inbound.NodeOverview{
			Node: n, State: stateOf(n, reachable, known), LastHeard: r.Age, DiskFree: r.DiskFree,
			ClockOffset: r.ClockOffset, Version: r.Version, Problems: health.Problems(n.ID()), Upkeep: r.Upkeep,
			MakesBackups: r.MakesBackups, CutFrom: health.CutFrom(n.ID()),
			DiskFailed: health.DiskState(n.ID()) == ownership.DiskFailed, Hung: health.IsHung(n.ID()),
		})
	}
	own := heard[s.Self]
	own.Shards = s.Replicas.Shards() // newer than the last report
	heard[s.Self] = own
	for i := range state.Blueprint().Shards.Count() {
		overview.Shards = append(overview.Shards, shardOverview(shard.ID(i), state.Shard(shard.ID(i)), heard))
	}
	return overview, nil
}

// contact is Contact for all nodes.
func (s *Service) contact(id cluster.NodeID) (reachable bool, age time.Duration, known bool) {
	if id == s.Self {
		return true, 0, true
	}
	return s.Locator.Contact(id)
}

func stateOf(n cluster.Node, reachable, known bool) inbound.NodeState {
	switch {
	case !known:
		return inbound.NodeUnknown
	case !reachable:
		return inbound.NodeSilent
	case n.Draining():
		return inbound.NodeDraining
	}
	return inbound.NodeAlive
}

func shardOverview(
	id shard.ID, p cluster.Placement, heard map[cluster.NodeID]outbound.HeardReport,
) inbound.ShardOverview {
	overview := inbound.ShardOverview{Shard: id, Epoch: p.Epoch, Settled: p.Settled}
	var commit, term uint64
	for _, r := range slices.Concat(p.Replicas, p.Departing) {
		replica := replicaOverview(id, r, heard[r.Node])
		if _, wanted := slices.BinarySearchFunc(p.Replicas, r.ID, func(r cluster.Replica, id cluster.ReplicaID) int {
			return int(r.ID) - int(id)
		}); !wanted {
			replica.Role = inbound.ReplicaDeparting
		}
		if replica.Leader && replica.Term > term && heard[r.Node].Age <= lead.SilentAfter {
			overview.Leader, commit, term = r.Node, replica.Commit, replica.Term
		}
		overview.Replicas = append(overview.Replicas, replica)
	}
	for i := range overview.Replicas {
		if r := &overview.Replicas[i]; r.Reported && commit > r.Applied {
			r.Lag = commit - r.Applied
		}
	}
	return overview
}

func replicaOverview(id shard.ID, r cluster.Replica, heard outbound.HeardReport) inbound.ReplicaOverview {
	overview := inbound.ReplicaOverview{Replica: r, Role: inbound.ReplicaVoter}
	i := slices.IndexFunc(heard.Shards, func(s outbound.ShardStatus) bool { return s.Shard == id })
	if i < 0 {
		return overview
	}
	s := heard.Shards[i]
	overview.Reported, overview.Leader = true, s.Leader
	overview.Term, overview.Commit, overview.Applied = s.Term, s.Commit, s.Applied
	if s.Learner {
		overview.Role = inbound.ReplicaLearner
	}
	return overview
}
