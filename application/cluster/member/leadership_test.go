package member_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/application/cluster/member"
	"github.com/raftmetrics/raftmetrics/application/cluster/meta"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/ownership"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/tests/mocks/outboundmock"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

// leadership returns the Leadership of a node that leads the only shard, with the given configuration, and its errors.
func leadership(
	t *testing.T, configuration cluster.Configuration,
) (*member.Leadership, *outboundmock.MockGroupController, *[]error) {
	t.Helper()
	control := outboundmock.NewMockGroupController(gomock.NewController(t))
	control.EXPECT().Configuration(cluster.MetaGroup()).Return(cluster.Configuration{}, false).AnyTimes()
	control.EXPECT().Configuration(cluster.ShardGroup(0)).Return(configuration, true).AnyTimes()
	failures := &[]error{}
	view := meta.NewView(states.New(t, "a", "b", "c"))
	return member.NewLeadership(view, control, states.Cuts{}, states.Clock{},
		states.Failures(func(_ string, err error) {
			*failures = append(*failures, err)
		})), control, failures
}

// hang is a change that does not end before its deadline.
func hang(ctx context.Context, _ cluster.RaftGroup, _ cluster.Step) error {
	<-ctx.Done()
	return context.Cause(ctx)
}

// TestLeadershipRetriesAChangeThatHangs has a shard whose leader is alone: the others must be added again and again.
func TestLeadershipRetriesAChangeThatHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		leader := states.New(t, "a", "b", "c").Shard(0).Replicas[0].ID
		l, control, failures := leadership(t, cluster.Configuration{
			Leader: leader, Members: []cluster.Member{{ID: leader, CaughtUp: true, Active: true}},
		})
		control.EXPECT().Change(gomock.Any(), cluster.ShardGroup(0), gomock.Any()).DoAndReturn(hang).Times(2)
		began := time.Now()
		l.Round(t.Context())
		l.Round(t.Context())
		if took := time.Since(began); took != 20*time.Second || len(*failures) != 2 ||
			!errors.Is((*failures)[0], context.DeadlineExceeded) {
			t.Errorf("two rounds took %v with failures %v, want 10 s each and both logged", took, *failures)
		}
		if settled := l.Settled(); len(settled) != 0 {
			t.Errorf("%v are settled", settled)
		}
	})
}

// TestTransferAllEndsWithItsContext has no replica take over.
func TestTransferAllEndsWithItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var members []cluster.Member
		for _, r := range states.New(t, "a", "b", "c").Shard(0).Replicas {
			members = append(members, cluster.Member{ID: r.ID, CaughtUp: true, Active: true})
		}
		l, control, failures := leadership(t, cluster.Configuration{Leader: members[0].ID, Members: members})
		tried := map[cluster.ReplicaID]bool{}
		control.EXPECT().Change(gomock.Any(), cluster.ShardGroup(0), gomock.Any()).
			DoAndReturn(func(ctx context.Context, g cluster.RaftGroup, s cluster.Step) error {
				tried[s.Replica] = true
				return hang(ctx, g, s)
			}).MinTimes(2)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		began := time.Now()
		l.TransferAll(ctx)
		if took := time.Since(began); took != time.Second || len(tried) != 2 || len(*failures) != 1 {
			t.Errorf("ended after %v, tried %v, failures %v; want 1 s, both others, one failure",
				took, tried, *failures)
		}
	})
}

// TestUnfitLeaderHandsOver lets each node in turn lead a shard while a link is down or replicas are corrupt.
func TestUnfitLeaderHandsOver(t *testing.T) {
	state := states.New(t, "a", "b", "c")
	replica := func(name string) cluster.ReplicaID {
		r, _ := state.Shard(0).On(states.ID(t, name))
		return r.ID
	}
	f := func(leader string, cuts member.Nodes, rounds int, want ...string) {
		t.Helper()
		configuration := cluster.Configuration{Leader: replica(leader)}
		for _, r := range state.Shard(0).Replicas {
			configuration.Members = append(configuration.Members,
				cluster.Member{ID: r.ID, CaughtUp: true, Active: true})
		}
		control := outboundmock.NewMockGroupController(gomock.NewController(t))
		control.EXPECT().Configuration(cluster.MetaGroup()).Return(cluster.Configuration{}, false).AnyTimes()
		control.EXPECT().Configuration(cluster.ShardGroup(0)).Return(configuration, true).AnyTimes()
		for _, to := range want {
			step := cluster.Step{Kind: cluster.StepTransfer, Replica: replica(to)}
			control.EXPECT().Change(gomock.Any(), cluster.ShardGroup(0), step)
		}
		l := member.NewLeadership(meta.NewView(state), control, cuts, states.Clock{}, nil)
		for range rounds {
			l.Round(t.Context())
		}
	}
	cut := states.Cuts{"a": 1, "b": 1}
	f("a", cut, 1, "c")            // immediately
	f("b", cut, 6, "c", "c")       // and again if it still leads
	f("c", cut, 50)                // the preferred leader does not get it back
	f("c", states.Cuts{}, 20, "a") // until the link is restored
	f("a", states.Cuts{"a": 1, "b": 1, "c": 1}, 50)
	f("c", slowDisk{node: "a"}, 50) // a slow disk suspends balancing
	f("c", slowDisk{node: "c"}, 50)
	f("a", corrupt{states.Cuts{}, []string{"a", "b"}}, 1, "c")
	f("c", corrupt{states.Cuts{}, []string{"a", "b"}}, 50)
	f("a", corrupt{states.Cuts{}, []string{"a", "b", "c"}}, 50)
	f("c", corrupt{cut, []string{"c"}}, 50)
	f("a", full{states.Cuts{}, []string{"a", "b"}}, 1, "c")
	f("c", full{states.Cuts{}, []string{"a", "b"}}, 50)
	f("a", full{states.Cuts{}, []string{"a", "b", "c"}}, 50)
	f("a", full{slowDisk{node: "b"}, []string{"a"}}, 1, "c")
	f("a", full{slowDisk{node: "b"}, []string{"a", "c"}}, 50)
	f("c", full{cut, []string{"c"}}, 50)
	f("a", blocked{states.Cuts{}, []string{"a", "b"}}, 1, "c")
	f("c", blocked{states.Cuts{}, []string{"a", "b"}}, 50)
	f("a", blocked{states.Cuts{}, []string{"a", "b", "c"}}, 50)
	f("a", blocked{cut, []string{"c"}}, 50)
}

// blocked is a cluster in which some nodes cannot flush their full memtables.
type blocked struct {
	member.Nodes

	names []string
}

func (b blocked) IsFlushBlocked(id cluster.NodeID) bool { return slices.Contains(b.names, id.String()) }

// full is a cluster in which some nodes have full disks.
type full struct {
	member.Nodes

	names []string
}

func (f full) IsDiskFull(node cluster.NodeID) bool { return slices.Contains(f.names, node.String()) }

// corrupt is a cluster in which some nodes have corrupt replicas.
type corrupt struct {
	member.Nodes

	names []string
}

func (c corrupt) IsCorrupt(node cluster.NodeID, _ shard.ID) bool {
	return slices.Contains(c.names, node.String())
}

// slowDisk is a cluster without cut links in which one disk is slow.
type slowDisk struct{ node string }

func (slowDisk) Cuts(cluster.NodeID) int { return 0 }

func (s slowDisk) DiskState(id cluster.NodeID) ownership.DiskState {
	if id.String() == s.node {
		return ownership.DiskSlow
	}
	return ownership.DiskHealthy
}

func (slowDisk) IsDiskFull(cluster.NodeID) bool { return false }

func (slowDisk) IsCorrupt(cluster.NodeID, shard.ID) bool { return false }

func (slowDisk) IsFlushBlocked(cluster.NodeID) bool { return false }
