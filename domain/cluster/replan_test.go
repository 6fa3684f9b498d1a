package cluster_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
)

// moved is a shard on a, b and c, whose replica on c is to move to d.
func moved(t *testing.T) (s *cluster.State, before []cluster.Replica) {
	t.Helper()
	s = mustFound(t, 1, 3, mustNode(t, "a", cluster.Worker, 1), mustNode(t, "b", cluster.Worker, 2),
		mustNode(t, "c", cluster.Worker, 3))
	before = s.Shard(0).Replicas
	if err := s.AddNode(mustNode(t, "d", cluster.Worker, 4)); err != nil {
		t.Fatal(err)
	}
	if err := s.Apply(cluster.Move{
		Group: cluster.ShardGroup(0), From: mustID(t, "c"), To: mustID(t, "d"), Epoch: 1,
	}); err != nil {
		t.Fatal(err)
	}
	return s, before
}

// planned returns the next moves, except those of the meta group.
func planned(s *cluster.State, liveness cluster.Liveness) []cluster.Move {
	return slices.DeleteFunc(s.Plan(liveness, 10), func(m cluster.Move) bool { return m.Group.Meta })
}

// replan applies the shard's next move and returns the replicas that are wanted then.
func replan(t *testing.T, s *cluster.State, liveness cluster.Liveness) []cluster.Replica {
	t.Helper()
	moves := planned(s, liveness)
	if len(moves) != 1 {
		t.Fatalf("moves %+v, want one", moves)
	}
	if err := s.Apply(moves[0]); err != nil {
		t.Fatal(err)
	}
	return s.Shard(0).Replicas
}

func TestMoveToLostNodeIsReverted(t *testing.T) {
	s, before := moved(t)
	if moves := planned(s, lostNodes()); len(moves) != 0 {
		t.Fatalf("a move in progress is planned again: %+v", moves)
	}
	if got := replan(t, s, lostNodes("d")); !slices.Equal(got, before) {
		t.Errorf("replicas %v, want those before, %v", got, before)
	}
	if p := s.Shard(0); len(p.Departing) != 1 || p.Departing[0].Node != mustID(t, "d") {
		t.Errorf("departing %v, want the one on d", p.Departing)
	}
}

// TestWipedReplicaIsNotReused checks that a wiped replica never returns under its old id, where it could contradict its
// forgotten votes.
func TestWipedReplicaIsNotReused(t *testing.T) {
	s, before := moved(t)
	if err := s.Readmit(mustNode(t, "c", cluster.Worker, 99)); err != nil {
		t.Fatal(err)
	}
	got := replan(t, s, lostNodes("d"))
	last := got[len(got)-1]
	if last.Node != mustID(t, "c") || slices.Contains(before, last) {
		t.Fatalf("replicas %v, want a new one on c, unlike those before, %v", got, before)
	}
}

// TestUnreachableNodeGetsNoReplicas checks that a node that may soon be lost gets no replicas. A draining node's
// replica still waits for it.
func TestUnreachableNodeGetsNoReplicas(t *testing.T) {
	s, _ := moved(t)
	if err := s.Settle(cluster.ShardGroup(0), 2); err != nil {
		t.Fatal(err)
	}
	if err := s.SetDraining(mustID(t, "a"), true); err != nil {
		t.Fatal(err)
	}
	liveness := cluster.Liveness{Lost: unreachable(), Unreachable: unreachable("c")}
	if moves := planned(s, liveness); len(moves) != 0 {
		t.Fatalf("moves %+v while the only node for them is unreachable", moves)
	}
	if got := replan(t, s, lostNodes()); !slices.ContainsFunc(got, func(r cluster.Replica) bool {
		return r.Node == mustID(t, "c")
	}) {
		t.Fatalf("replicas %v, want one on c", got)
	}
}

func TestMovingOmitsMovesBlockedByDeadNode(t *testing.T) {
	s, _ := moved(t)
	for _, tc := range []struct {
		unreachable []string
		moving      bool
	}{
		{nil, true},
		{[]string{"c"}, true},
		{[]string{"a"}, true},
		{[]string{"d"}, false},
		{[]string{"a", "b"}, false},
		{[]string{"a", "c"}, false},
	} {
		if got := len(s.Moving(unreachable(tc.unreachable...))) == 1; got != tc.moving {
			t.Errorf("with %v unreachable the move is in progress: %v, want %v", tc.unreachable, got, tc.moving)
		}
	}
	if err := s.Settle(cluster.ShardGroup(0), 2); err != nil {
		t.Fatal(err)
	}
	if got := s.Moving(unreachable()); len(got) != 0 {
		t.Errorf("shards %v are moving, want none", got)
	}
}

// TestMoveWaitsForEachNewReplica has two changes of one placement, the first of which waits for a node that died.
func TestMoveWaitsForEachNewReplica(t *testing.T) {
	s, _ := moved(t)
	if err := s.AddNode(mustNode(t, "e", cluster.Worker, 5)); err != nil {
		t.Fatal(err)
	}
	if err := s.Apply(cluster.Move{
		Group: cluster.ShardGroup(0), From: mustID(t, "a"), To: mustID(t, "e"), Epoch: 2,
	}); err != nil {
		t.Fatal(err)
	}
	for node, moving := range map[string]bool{"d": false, "e": false, "b": true} {
		if got := len(s.Moving(unreachable(node))) == 1; got != moving {
			t.Errorf("with %s unreachable the move is in progress: %v, want %v; replicas %v",
				node, got, moving, s.Shard(0).Replicas)
		}
	}
}

// TestDeadLearnerDoesNotBlockOthers adds two replicas, one of which never comes up.
func TestDeadLearnerDoesNotBlockOthers(t *testing.T) {
	p := cluster.Placement{Replicas: []cluster.Replica{{ID: 1}, {ID: 4}, {ID: 5}}}
	c := cluster.Configuration{Leader: 1, Members: []cluster.Member{
		{ID: 1, Active: true, CaughtUp: true},
		{ID: 2, Active: true, CaughtUp: true},
		{ID: 3},
		{ID: 4, Learner: true, Active: true, CaughtUp: true},
		{ID: 5, Learner: true},
	}}
	want := cluster.Step{Kind: cluster.StepSwap, Promote: []cluster.ReplicaID{4}, Remove: []cluster.ReplicaID{3}}
	if got := cluster.NextStep(p, c); fmt.Sprint(got) != fmt.Sprint(want) {
		t.Fatalf("step %+v, want %+v: the live replica in the place of the dead one", got, want)
	}
	c.Members = []cluster.Member{c.Members[0], c.Members[1], {ID: 4, Active: true, CaughtUp: true}, c.Members[4]}
	if got := cluster.NextStep(p, c); got.Kind != cluster.StepWait {
		t.Fatalf("step %+v, want to wait: the last place is for the other", got)
	}
}

// TestDrainedReplicaStaysWhileAnotherIsUnreachable checks that a replica without a successor is kept. Only two replicas
// would remain, one of which may be dead, so the shard could lose its quorum for good.
func TestDrainedReplicaStaysWhileAnotherIsUnreachable(t *testing.T) {
	s := mustFound(t, 1, 3, mustNode(t, "a", cluster.Worker, 1), mustNode(t, "b", cluster.Worker, 2),
		mustNode(t, "c", cluster.Worker, 3))
	if err := s.SetDraining(mustID(t, "a"), true); err != nil {
		t.Fatal(err)
	}
	if moves := planned(s, cluster.Liveness{Lost: unreachable(), Unreachable: unreachable("c")}); len(moves) != 0 {
		t.Fatalf("moves %+v while c is unreachable", moves)
	}
	if got := replan(t, s, lostNodes()); len(got) != 2 {
		t.Errorf("replicas %v once all report, want those on b and c", got)
	}
}
