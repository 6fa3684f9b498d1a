package cluster_test

import (
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/tests/support/property"
)

// raft models the Raft groups of a state. Their leaders take every possible step towards the placements.
type raft struct {
	state   *cluster.State
	lost    map[cluster.NodeID]bool
	groups  map[cluster.RaftGroup][]cluster.Member
	homes   map[cluster.ReplicaID]cluster.NodeID
	wiped   map[cluster.ReplicaID]bool
	leaders map[cluster.RaftGroup]cluster.ReplicaID // the leader, if it is alive
}

func newRaft(s *cluster.State) *raft {
	r := &raft{
		state: s, lost: map[cluster.NodeID]bool{}, groups: map[cluster.RaftGroup][]cluster.Member{},
		homes: map[cluster.ReplicaID]cluster.NodeID{}, wiped: map[cluster.ReplicaID]bool{},
		leaders: map[cluster.RaftGroup]cluster.ReplicaID{},
	}
	r.each(func(group cluster.RaftGroup, p cluster.Placement) {
		for _, replica := range p.Replicas {
			r.groups[group] = append(r.groups[group], cluster.Member{ID: replica.ID})
			r.homes[replica.ID] = replica.Node
		}
	})
	return r
}

func (r *raft) each(do func(cluster.RaftGroup, cluster.Placement)) {
	do(cluster.MetaGroup(), r.state.Meta())
	for i := range r.state.Blueprint().Shards.Count() {
		do(cluster.ShardGroup(shard.ID(i)), r.state.Shard(shard.ID(i)))
	}
}

// configuration returns a group as its leader sees it, or false if it has no quorum.
func (r *raft) configuration(group cluster.RaftGroup) (c cluster.Configuration, led bool) {
	voters, live := 0, 0
	for _, m := range r.groups[group] {
		m.Active = !r.lost[r.homes[m.ID]] && !r.wiped[m.ID]
		m.CaughtUp = m.Active
		c.Members = append(c.Members, m)
		if m.Learner {
			continue
		}
		voters++
		if m.Active {
			live++
			if c.Leader != r.leaders[group] {
				c.Leader = m.ID
			}
		}
	}
	return c, live > voters/2
}

// votes reports that the replica is a voter with its data.
func (r *raft) votes(group cluster.RaftGroup, id cluster.ReplicaID) bool {
	return !r.wiped[id] && slices.Contains(r.groups[group], cluster.Member{ID: id})
}

// change carries a leader's step out.
func (r *raft) change(group cluster.RaftGroup, step cluster.Step) {
	switch step.Kind {
	case cluster.StepAddLearner:
		r.groups[group] = append(r.groups[group], cluster.Member{ID: step.Replica, Learner: true})
		return
	case cluster.StepTransfer:
		r.leaders[group] = step.Replica
		return
	default:
	}
	gone := append([]cluster.ReplicaID{step.Replica}, step.Remove...)
	members := slices.DeleteFunc(slices.Clone(r.groups[group]), func(m cluster.Member) bool {
		return slices.Contains(gone, m.ID)
	})
	for i := range members {
		members[i].Learner = members[i].Learner && !slices.Contains(step.Promote, members[i].ID)
	}
	r.groups[group] = members
}

// wipe deletes a node's replicas and lets it rejoin.
func (r *raft) wipe(t *testing.T, n cluster.Node, incarnation int) {
	t.Helper()
	for id, node := range r.homes {
		r.wiped[id] = r.wiped[id] || node == n.ID()
	}
	delete(r.lost, n.ID()) // the new incarnation is reachable
	if err := r.state.Readmit(mustNode(t, n.ID().String(), n.Role(), cluster.Incarnation(incarnation))); err != nil {
		t.Fatal(err)
	}
}

func (r *raft) liveness() cluster.Liveness {
	isLost := func(id cluster.NodeID) bool { return r.lost[id] }
	return cluster.Liveness{Lost: isLost, Unreachable: isLost}
}

// begin applies the next moves, which all need time, and reports whether there were any.
func (r *raft) begin(rt *rapid.T) bool {
	moves := r.state.Plan(r.liveness(), 4)
	for _, m := range moves {
		if err := r.state.Apply(m); err != nil {
			rt.Fatalf("Apply(%+v): %v", m, err)
		}
	}
	return len(moves) > 0
}

// settle completes the changes that can complete, and reports whether there were any.
func (r *raft) settle(rt *rapid.T) (ended bool) {
	r.each(func(group cluster.RaftGroup, p cluster.Placement) {
		for _, replica := range p.Replicas {
			r.homes[replica.ID] = replica.Node
		}
		for range 100 {
			c, led := r.configuration(group)
			step := cluster.NextStep(p, c)
			switch {
			case !led || step.Kind == cluster.StepWait:
				return
			case step.Kind == cluster.StepSettled:
				ended = ended || !p.Settled
				if !p.Settled {
					if err := r.state.Settle(group, p.Epoch); err != nil {
						rt.Fatal(err)
					}
				}
				return
			}
			r.change(group, step)
		}
		rt.Fatalf("%s does not reach %+v from %+v", group, p, r.groups[group])
	})
	return ended
}

// quiesce runs the planner and the groups until neither has anything to do.
func (r *raft) quiesce(rt *rapid.T) {
	for range 1000 {
		begun, ended := r.begin(rt), r.settle(rt)
		if !begun && !ended {
			return
		}
	}
	rt.Fatal("the planner does not come to rest")
}

// TestPlannerConverges runs random histories of joining, lost, returning and draining nodes, also while replicas are
// moving to them. It checks that the planner converges on a placement that is complete, distinct, worker-first and
// balanced within one.
func TestPlannerConverges(t *testing.T) {
	property.Check(t, func(rt *rapid.T) {
		factor := rapid.IntRange(1, 4).Draw(rt, "factor")
		count := rapid.IntRange(1, 7).Draw(rt, "nodes")
		var nodes []cluster.Node
		next := 0
		draw := func() cluster.Node {
			next++
			role := rapid.SampledFrom([]cluster.Role{cluster.Control, cluster.Worker, cluster.Worker}).Draw(rt, "role")
			return mustNode(t, fmt.Sprint("n", next), role, cluster.Incarnation(next))
		}
		for range count {
			nodes = append(nodes, draw())
		}
		s := mustFound(t, rapid.IntRange(1, 24).Draw(rt, "shards"), factor, nodes...)
		r := newRaft(s)
		for range rapid.IntRange(0, 8).Draw(rt, "steps") {
			victim := rapid.SampledFrom(s.Nodes()).Draw(rt, "victim")
			switch rapid.SampledFrom([]string{"join", "lose", "return", "wipe", "drain", "undrain"}).Draw(rt, "step") {
			case "join":
				if err := s.AddNode(draw()); err != nil {
					rt.Fatal(err)
				}
			case "lose":
				r.lost[victim.ID()] = true
			case "return":
				delete(r.lost, victim.ID())
			case "wipe":
				next++
				r.wipe(t, victim, next)
			case "drain":
				if err := s.SetDraining(victim.ID(), true); err != nil {
					rt.Fatal(err)
				}
			case "undrain":
				if err := s.SetDraining(victim.ID(), false); err != nil {
					rt.Fatal(err)
				}
			}
			r.begin(rt)
			if rapid.Bool().Draw(rt, "rests") {
				r.quiesce(rt)
			}
		}
		r.quiesce(rt)
		checkPlacement(rt, r, factor)
		if _, err := cluster.Restore(s.Record()); err != nil {
			rt.Fatal(err)
		}
	})
}

func checkPlacement(rt *rapid.T, raft *raft, factor int) {
	s, lost := raft.state, raft.lost
	var workers, usable int
	load := map[cluster.NodeID]int{}
	for _, n := range s.Nodes() {
		if n.Draining() || lost[n.ID()] {
			continue
		}
		usable++
		if n.Role() != cluster.Control {
			workers++
			load[n.ID()] = 0
		}
	}
	for i := range s.Blueprint().Shards.Count() {
		group := cluster.ShardGroup(shard.ID(i))
		if _, led := raft.configuration(group); !led {
			return // nor is the rest balanced then
		}
		seen, good := map[cluster.NodeID]bool{}, 0
		for _, r := range s.Shard(shard.ID(i)).Replicas {
			if seen[r.Node] {
				rt.Fatalf("shard %d has two replicas on %s", i, r.Node)
			}
			seen[r.Node] = true
			n, ok := s.Node(r.Node)
			if !ok {
				rt.Fatalf("shard %d has a replica on the unknown node %s", i, r.Node)
			}
			if n.Draining() || lost[r.Node] || !raft.votes(group, r.ID) {
				continue
			}
			good++
			if n.Role() != cluster.Control {
				load[r.Node]++
			} else if workers >= factor {
				rt.Fatalf("shard %d is on control node %s though there are %d workers", i, r.Node, workers)
			}
		}
		if want := min(factor, usable); good != want {
			rt.Fatalf("shard %d has %d replicas on usable nodes, want %d", i, good, want)
		}
	}
	least, most := 1<<30, 0
	for _, n := range load {
		least, most = min(least, n), max(most, n)
	}
	if len(load) > 0 && most > least+1 {
		rt.Fatalf("replicas a worker range from %d to %d", least, most)
	}
}
