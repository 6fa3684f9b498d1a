package cluster_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/application/cluster/lead"
	"github.com/raftmetrics/raftmetrics/application/cluster/meta"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/mocks/outboundmock"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

const worker4 = "worker-4:1"

// repairTurns are the turns, of a second each, within which a lost node's replicas are elsewhere.
const repairTurns = int(lead.RepairAfterDefault/time.Second) + 60

// killWhileFilled ends a node while replicas are on their way to it, and returns their shards.
func (w *world) killWhileFilled(name string) []shard.ID {
	w.t.Helper()
	for range 30 {
		w.turn()
		var filled []shard.ID
		for i := range 8 {
			if p := w.newest().Shard(shard.ID(i)); !p.Settled {
				if _, on := p.On(w.nodes[name].node().ID()); on {
					filled = append(filled, shard.ID(i))
				}
			}
		}
		if len(filled) > 0 {
			w.nodes[name].alive = false
			return filled
		}
	}
	w.t.Fatalf("no replica is on its way to %s: %+v", name, w.newest())
	return nil
}

// TestANodeThatDiesWhileItIsFilledStopsNoRepair: moves to it took all places, and never ended.
func TestANodeThatDiesWhileItIsFilledStopsNoRepair(t *testing.T) {
	w := newWorld(t)
	w.start(control, cluster.Control, worker1, worker2, worker3)
	for _, name := range []string{worker1, worker2, worker3} {
		w.start(name, cluster.Worker)
	}
	w.quiet()
	w.start(worker4, cluster.Worker)
	if _, err := w.nodes[control].admin.AddNode(t.Context(), worker4); err != nil {
		t.Fatal(err)
	}
	w.killWhileFilled(worker4)
	w.nodes[worker2].alive = false
	w.turns(repairTurns)
	s := w.newest()
	for i := range 8 {
		p := s.Shard(shard.ID(i))
		for _, r := range p.Replicas {
			if !w.byID(r.Node).alive || !p.Settled || len(p.Replicas) != 3 {
				t.Fatalf("shard %d is still %+v", i, p)
			}
		}
	}
}

// TestADeadNodeThatWasFilledCanBeRemoved also wants the replicas that were leaving for it back where they
// were, with their data: there is no other node for them.
func TestADeadNodeThatWasFilledCanBeRemoved(t *testing.T) {
	w := trio(t)
	before := w.newest()
	w.start(worker3, cluster.Worker)
	a := w.nodes[worker1].admin
	if _, err := a.AddNode(t.Context(), worker3); err != nil {
		t.Fatal(err)
	}
	filled := w.killWhileFilled(worker3)
	id := mustID(t, "worker-3")
	if removal, err := a.RemoveNode(t.Context(), id); err != nil || removal.Gone {
		t.Fatalf("first %+v, %v, want it to be drained", removal, err)
	}
	w.turns(60)
	if removal, err := a.RemoveNode(t.Context(), id); err != nil || !removal.Gone {
		t.Fatalf("after a minute %+v, %v, want it gone", removal, err)
	}
	after := w.quiet()
	for _, i := range filled {
		if got, want := after.Shard(i).Replicas, before.Shard(i).Replicas; !slices.Equal(got, want) {
			t.Errorf("shard %v has replicas %v, want those before, %v", i, got, want)
		}
	}
}

// TestANodeThatNeverReportedGetsNothing: it may have failed to start.
func TestANodeThatNeverReportedGetsNothing(t *testing.T) {
	w := trio(t)
	w.start(worker3, cluster.Worker)
	if _, err := w.nodes[control].admin.AddNode(t.Context(), worker3); err != nil {
		t.Fatal(err)
	}
	w.nodes[worker3].alive = false
	w.turns(10)
	if n := w.newest().ReplicaCount(mustID(t, "worker-3")); n != 0 {
		t.Fatalf("the node that never came up is to hold %d replicas", n)
	}
}

// newBalancer returns a balancer that leads the meta group of state and proposes to proposer, and the clock that it
// reads.
func newBalancer(
	t *testing.T, state *cluster.State, proposer *outboundmock.MockMetaGroup,
) (d *lead.Balancer, clock *time.Duration) {
	t.Helper()
	ctrl := gomock.NewController(t)
	clock = new(time.Duration)
	c := outboundmock.NewMockClock(ctrl)
	c.EXPECT().Monotonic().DoAndReturn(func() time.Duration { return *clock }).AnyTimes()
	proposer.EXPECT().LeadsMeta().Return(true).AnyTimes()
	return lead.NewBalancer(meta.NewView(state), states.NoReplies, proposer, c, nil,
		lead.RepairAfterDefault, nil), clock
}

// reports has all nodes but the silent ones report.
func reports(t *testing.T, d *lead.Balancer, state *cluster.State, silent ...string) {
	t.Helper()
	for _, n := range state.Nodes() {
		if slices.Contains(silent, n.ID().String()) {
			continue
		}
		if _, err := d.Report(t.Context(), outbound.NodeReport{
			Node: n.ID(), Incarnation: n.Incarnation(), Address: n.Address(), Epoch: state.Epoch(),
		}); err != nil {
			t.Fatal(err)
		}
	}
}

// draining is a cluster of five workers of which one is to be emptied.
func draining(t *testing.T) *cluster.State {
	t.Helper()
	var nodes []cluster.Node
	for i, name := range []string{"a", "b", "c", "d", "e"} {
		n, err := cluster.NewNode(mustID(t, name), cluster.Worker, name+":1", cluster.Incarnation(i+1))
		if err != nil {
			t.Fatal(err)
		}
		nodes = append(nodes, n)
	}
	shards, err := shard.NewMap(8, 8)
	if err != nil {
		t.Fatal(err)
	}
	s, err := cluster.NewState(cluster.Blueprint{ClusterID: "c", Shards: shards, ReplicationFactor: 3}, nodes, 1)
	if err != nil {
		t.Fatal(err)
	}
	if err := s.SetDraining(mustID(t, "a"), true); err != nil {
		t.Fatal(err)
	}
	return s
}

func moveOf(t *testing.T, command []byte) cluster.Move {
	t.Helper()
	c, err := meta.DecodeCommand(command)
	if err != nil || c.Move == nil {
		t.Fatalf("proposed %s, %v, want a move", command, err)
	}
	return *c.Move
}

// outcomeOf is the meta group's outcome for a command that led to err.
func outcomeOf(err error) []byte {
	f := fault.From(err)
	if f == nil {
		return []byte(`{"format":1}`)
	}
	return fmt.Appendf(nil, `{"format":1,"kind":%d,"code":%q}`, f.Kind(), f.Code())
}

// TestARejectedMoveKeepsNoOtherWaiting has the first move of each round rejected.
func TestARejectedMoveKeepsNoOtherWaiting(t *testing.T) {
	s := draining(t)
	proposer := outboundmock.NewMockMetaGroup(gomock.NewController(t))
	d, _ := newBalancer(t, s, proposer)
	if err := d.Round(t.Context()); err != nil { // it knows of nobody yet, so it moves nothing
		t.Fatal(err)
	}
	reports(t, d, s)
	var proposed []cluster.Move
	proposer.EXPECT().ProposeMeta(gomock.Any(), gomock.Any()).
		DoAndReturn(func(_ context.Context, command []byte) ([]byte, error) {
			proposed = append(proposed, moveOf(t, command))
			if len(proposed) == 1 {
				return outcomeOf(fault.New(fault.Conflict, "placement_changed", "")), nil
			}
			return outcomeOf(nil), nil
		}).Times(2)
	if err := d.Round(t.Context()); err != nil || len(proposed) != 2 || proposed[0].Group == proposed[1].Group {
		t.Fatalf("moves %+v, %v, want the second too", proposed, err)
	}
	proposer.EXPECT().ProposeMeta(gomock.Any(), gomock.Any()).Return(nil, outbound.ErrAmbiguous)
	if err := d.Round(t.Context()); !errors.Is(err, outbound.ErrAmbiguous) {
		t.Fatalf("Round=%v, want what the proposal came to", err)
	}
}

// TestMovesWithoutProgressGiveTheirPlacesBack has two moves begin that never end: two others begin after a
// while, or at once when the nodes are silent that the first two go to.
func TestMovesWithoutProgressGiveTheirPlacesBack(t *testing.T) {
	for _, tc := range []struct {
		name    string
		dead    bool
		waiting time.Duration
	}{{"to a living node", false, 10 * time.Minute}, {"to a dead node", true, 4 * time.Second}} {
		t.Run(tc.name, func(t *testing.T) {
			s := draining(t)
			proposer := outboundmock.NewMockMetaGroup(gomock.NewController(t))
			d, clock := newBalancer(t, s, proposer)
			moves := 0
			var targets []string
			proposer.EXPECT().ProposeMeta(gomock.Any(), gomock.Any()).
				DoAndReturn(func(_ context.Context, command []byte) ([]byte, error) {
					m := moveOf(t, command)
					if !m.Group.Meta {
						moves++
						targets = append(targets, m.To.String())
					}
					return outcomeOf(s.Apply(m)), nil
				}).AnyTimes()
			round := func(silent ...string) {
				t.Helper()
				reports(t, d, s, silent...)
				if err := d.Round(t.Context()); err != nil {
					t.Fatal(err)
				}
			}
			round()
			round()
			round()
			if moves != 2 {
				t.Fatalf("%d moves of shards began, want 2", moves)
			}
			var silent []string
			if tc.dead {
				silent = slices.Clone(targets)
			}
			for *clock < tc.waiting {
				round(silent...)
				if moves != 2 {
					t.Fatalf("after %v %d moves began, want 2", *clock, moves)
				}
				*clock += time.Second
			}
			round(silent...)
			if moves <= 2 {
				t.Fatalf("after %v no other move began", *clock)
			}
		})
	}
}

// TestANodeThatCouldNotStartHereIsNoMember: it would take replicas and never come up.
func TestANodeThatCouldNotStartHereIsNoMember(t *testing.T) {
	w := trio(t)
	n := w.start(worker3, cluster.Worker)
	n.settings = cluster.Settings{Shards: 4}
	want := "SHARDS is 4 on node worker-3 at worker-3:1, but 8 in this cluster"
	_, err := w.nodes[worker1].admin.AddNode(t.Context(), worker3)
	wantCode(t, err, "cluster_mismatch")
	if err == nil || !strings.Contains(fault.From(err).Message(), want) {
		t.Errorf("AddNode=%v, want %q", err, want)
	}
	n.wantRejections(t, 1, want)
	wantCode(t, w.nodes[control].recruiter.Recruit(t.Context(), worker3), "cluster_mismatch")
	if _, member := w.newest().Node(n.node().ID()); member || n.clusterID != "" {
		t.Error("the node was taken in")
	}
}

func TestAFounderRejectsANodeThatCouldNotStart(t *testing.T) {
	w := newWorld(t)
	c := w.start(control, cluster.Control, worker1)
	n := w.start(worker1, cluster.Worker)
	n.settings = cluster.Settings{Storage: "memory"}
	state, err := c.founder.Round(t.Context())
	want := "STORAGE is memory on node worker-1 at worker-1:1, but duckdb in this cluster"
	if state != nil || err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("founded %v, %v, want %q", state, err, want)
	}
	n.wantRejections(t, 1, want)
}

// TestAStuckRepairIsReported has a node die that no other can replace.
func TestAStuckRepairIsReported(t *testing.T) {
	w := trio(t)
	w.nodes[worker2].alive = false
	aware := w.nodes[worker1].heartbeat
	began := w.now
	w.turns(repairTurns - 5)
	if ids, _ := aware.Overdue(); len(ids) != 0 {
		t.Fatalf("shards %v are overdue too soon", ids)
	}
	w.turns(15)
	ids, since := aware.Overdue()
	if after := since.Sub(time.Unix(0, 0)) - began; len(ids) != 8 || after < 0 || after > 10*time.Second {
		t.Fatalf("shards %v are overdue, since %v after the death; want all 8, a few seconds after", ids, after)
	}
	w.nodes[worker2].alive = true
	w.turns(5)
	if ids, _ := aware.Overdue(); len(ids) != 0 {
		t.Fatalf("shards %v are overdue though the node is back", ids)
	}
}
