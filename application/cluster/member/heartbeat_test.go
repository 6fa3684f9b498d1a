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
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/mocks/outboundmock"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

var errUnreachable = fault.New(fault.Unavailable, "unreachable", "no answer")

// inSync is a node that has stored the newest state.
type inSync struct{ view *meta.View }

func (s inSync) Stored() uint64             { return s.view.Epoch() }
func (inSync) Corrupt() []cluster.RaftGroup { return nil }

// heartbeat returns the heartbeat of node c in a cluster of a, b and c, which does not lead the meta group.
func heartbeat(t *testing.T) (*member.Heartbeat, *meta.View, *outboundmock.MockNode) {
	t.Helper()
	ctrl := gomock.NewController(t)
	others, local, shards := outboundmock.NewMockNode(ctrl), outboundmock.NewMockNode(ctrl),
		outboundmock.NewMockReplication(ctrl)
	local.EXPECT().Report(gomock.Any(), gomock.Any()).Return(outbound.ReportReply{}, outbound.ErrNotProposed).AnyTimes()
	shards.EXPECT().Shards().Return(nil).AnyTimes()
	view := meta.NewView(states.New(t, "a", "b", "c"))
	peers := &states.Members{Any: others, Nodes: map[cluster.NodeID]outbound.Node{states.ID(t, "c"): local}}
	locator, witness := outboundmock.NewMockLocator(ctrl), outboundmock.NewMockClockWitness(ctrl)
	locator.EXPECT().Relocations().AnyTimes()
	locator.EXPECT().Severed().AnyTimes()
	locator.EXPECT().Suspect(gomock.Any()).AnyTimes()
	locator.EXPECT().Contact(gomock.Any()).AnyTimes()
	witness.EXPECT().Seen().AnyTimes()
	return member.NewHeartbeat(member.HeartbeatConfig{
		Self: member.Identity{Node: states.ID(t, "c"), Incarnation: 1, Address: "c:1"}, View: view, Peers: peers,
		Replies: member.NewReplies(states.Clock{}, outbound.RetentionTime{}), Replicas: shards, Sync: inSync{view},
		Leadership: member.NewLeadership(view, nil, nil, nil, nil), Locator: locator, Witness: witness,
		Host: &states.Host{}, Search: meta.NewSearch(states.MetaReplica(0)),
		Clock: states.Clock{}, Timer: states.Clock{},
	}), view, others
}

// TestHeartbeatSkipsAMemberThatHangs has one member never respond: the report reaches the leader after the deadline,
// and the next one goes to the leader at once.
func TestHeartbeatSkipsAMemberThatHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, _, peers := heartbeat(t)
		a, b := states.ID(t, "a"), states.ID(t, "b")
		hang := func(ctx context.Context, _ outbound.NodeReport) (outbound.ReportReply, error) {
			<-ctx.Done()
			return outbound.ReportReply{}, context.Cause(ctx)
		}
		gomock.InOrder(
			peers.EXPECT().Report(gomock.Any(), gomock.Any()).DoAndReturn(hang),
			peers.EXPECT().Report(gomock.Any(), gomock.Any()).
				Return(outbound.ReportReply{Silent: []cluster.NodeID{a}}, nil).Times(2),
		)
		began := time.Now()
		if err := h.Round(t.Context()); err != nil || !h.Silent(a) || h.Silent(b) {
			t.Fatalf("Round=%v, a silent %v, b silent %v", err, h.Silent(a), h.Silent(b))
		}
		if took := time.Since(began); took != 2*time.Second {
			t.Errorf("the round took %v, want one deadline", took)
		}
		if err := h.Round(t.Context()); err != nil {
			t.Fatal(err)
		}
		members, _ := h.Peers.(*states.Members)
		if called := members.Called(); !slices.Equal(called, []cluster.NodeID{a, b, b}) {
			t.Errorf("called %v, want a, b and b again", called)
		}
	})
}

// TestHeartbeatFindsALeaderThatJoinedMeanwhile has an outdated state, in which the leader is not in the meta group.
func TestHeartbeatFindsALeaderThatJoinedMeanwhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, _, peers := heartbeat(t)
		h.View = meta.NewView(states.New(t, "a", "b", "c", "d", "e"))
		peers.EXPECT().Report(gomock.Any(), gomock.Any()).
			Return(outbound.ReportReply{}, outbound.ErrNotProposed).AnyTimes()
		leader := outboundmock.NewMockNode(gomock.NewController(t))
		leader.EXPECT().Report(gomock.Any(), gomock.Any())
		members, _ := h.Peers.(*states.Members)
		members.Nodes[states.ID(t, "d")] = leader
		time.Sleep(time.Minute) // virtual
		if first, second := h.Round(t.Context()), h.Round(t.Context()); first == nil || second != nil {
			t.Errorf("the rounds end with %v and %v, want the leader in the second", first, second)
		}
	})
}

func TestHeartbeatIsCutOffUntilAnotherNodeResponds(t *testing.T) {
	h, _, peers := heartbeat(t)
	peers.EXPECT().Report(gomock.Any(), gomock.Any()).Return(outbound.ReportReply{}, errUnreachable).Times(6)
	for round := range 3 {
		if impeded := h.Impeded(nil); len(impeded) != 0 {
			t.Fatalf("shards %v are impeded after %d rounds without a response", impeded, round)
		}
		if err := h.Round(t.Context()); !errors.Is(err, errUnreachable) {
			t.Fatalf("Round=%v, want the error of the peers", err)
		}
	}
	if impeded := h.Impeded(nil); len(impeded) != 1 {
		t.Fatalf("shards %v are impeded, want the only one", impeded)
	}
	peers.EXPECT().Report(gomock.Any(), gomock.Any()).Return(outbound.ReportReply{}, outbound.ErrNotProposed).Times(2)
	if err := h.Round(t.Context()); !errors.Is(err, outbound.ErrNotProposed) || len(h.Impeded(nil)) != 0 {
		t.Fatalf("Round=%v and shards %v are impeded though other nodes respond", err, h.Impeded(nil))
	}
}

// TestAShardIsImpededWhileOnlyOthersReachItsLeader has this node's replica hear the leader, which the node can't call.
func TestAShardIsImpededWhileOnlyOthersReachItsLeader(t *testing.T) {
	h, _, _ := heartbeat(t)
	own := []outbound.ShardStatus{{Shard: 0, Serving: true}}
	if h.Bypassed() || len(h.Impeded(own)) != 0 {
		t.Fatalf("bypassed %v, impeded %v, want neither", h.Bypassed(), h.Impeded(own))
	}
	locator := outboundmock.NewMockLocator(gomock.NewController(t))
	locator.EXPECT().Severed().Return(map[shard.ID]cluster.NodeID{0: states.ID(t, "a")}).AnyTimes()
	locator.EXPECT().Contact(gomock.Any()).AnyTimes()
	h.Locator = locator
	if !h.Bypassed() || len(h.Impeded(own)) != 1 {
		t.Errorf("bypassed %v, impeded %v, want the only shard", h.Bypassed(), h.Impeded(own))
	}
}

// TestHeartbeatForgetsWhatAFormerLeaderKnew stops a leader that had heard of a and not of b. Then this node relies on
// its own probes.
func TestHeartbeatForgetsWhatAFormerLeaderKnew(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, _, peers := heartbeat(t)
		a, b, c := states.ID(t, "a"), states.ID(t, "b"), states.ID(t, "c")
		suspects, probed := map[cluster.NodeID]int{}, false
		locator := outboundmock.NewMockLocator(gomock.NewController(t))
		h.Locator = locator
		locator.EXPECT().Relocations().AnyTimes()
		locator.EXPECT().Severed().AnyTimes()
		locator.EXPECT().Suspect(gomock.Any()).AnyTimes().Do(func(id cluster.NodeID) { suspects[id]++ })
		locator.EXPECT().Contact(gomock.Any()).AnyTimes().
			DoAndReturn(func(id cluster.NodeID) (bool, time.Duration, bool) { return id == b, 0, probed })
		check := func(when string, leader, silentA, silentB bool) {
			t.Helper()
			if h.HasLeader() != leader || h.Silent(a) != silentA || h.Silent(b) != silentB || h.Silent(c) {
				t.Errorf("%s: leader %v; silent: a %v, b %v, c %v", when, h.HasLeader(), h.Silent(a), h.Silent(b),
					h.Silent(c))
			}
		}
		peers.EXPECT().Report(gomock.Any(), gomock.Any()).Return(outbound.ReportReply{Silent: []cluster.NodeID{b}}, nil)
		if err := h.Round(t.Context()); err != nil || len(suspects) != 0 {
			t.Fatalf("Round=%v, suspects %v", err, suspects)
		}
		peers.EXPECT().Report(gomock.Any(), gomock.Any()).Return(outbound.ReportReply{}, errUnreachable).AnyTimes()
		if err := h.Round(t.Context()); err == nil || suspects[a] != 1 || suspects[b] != 1 || len(suspects) != 2 {
			t.Fatalf("Round=%v, suspects %v, want both others", err, suspects)
		}
		time.Sleep(5 * time.Second) // virtual
		check("during an election", true, false, true)
		time.Sleep(time.Second)
		check("before anybody was called", false, false, true)
		probed = true
		check("without a leader", false, true, false)
	})
}

// TestTheClusterTimeGoesOnWithANewLeader has a leader that most nodes have not reported to yet.
func TestTheClusterTimeGoesOnWithANewLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, _, peers := heartbeat(t)
		const known = metric.Timestamp(1e15)
		for _, reply := range []outbound.ReportReply{{Clock: known, ClockLate: known + 1}, {}} {
			peers.EXPECT().Report(gomock.Any(), gomock.Any()).Return(reply, nil)
			if err := h.Round(t.Context()); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Second) // virtual
		}
		got, want := h.Times(), known+metric.Timestamp((2*time.Second).Microseconds())
		if got.Cluster != want || got.Late != want+1 {
			t.Errorf("cluster time %d, late %d, want %d and one more", got.Cluster, got.Late, want)
		}
	})
}

func TestHeartbeatKeepsTheRejectionUntilItIsAccepted(t *testing.T) {
	h, _, peers := heartbeat(t)
	rejection := fault.New(fault.Conflict, "other_incarnation", "used twice")
	gomock.InOrder( // no other member is called after a rejection
		peers.EXPECT().Report(gomock.Any(), gomock.Any()).Return(outbound.ReportReply{}, rejection),
		peers.EXPECT().Report(gomock.Any(), gomock.Any()).Return(outbound.ReportReply{}, nil),
	)
	if err := h.Round(t.Context()); !errors.Is(err, rejection) || h.Rejection() != "used twice" {
		t.Fatalf("Round=%v with rejection %q", err, h.Rejection())
	}
	if err := h.Round(t.Context()); err != nil || h.Rejection() != "" {
		t.Fatalf("Round=%v with rejection %q after it was accepted", err, h.Rejection())
	}
}

// TestHeartbeatIgnoresALateState has replies bring a state that is older than the view, and one that is corrupt.
func TestHeartbeatIgnoresALateState(t *testing.T) {
	h, view, peers := heartbeat(t)
	older, err := meta.EncodeState(view.State())
	if err != nil {
		t.Fatal(err)
	}
	newer := view.State().Clone()
	if err := newer.SetDraining(states.ID(t, "a"), true); err != nil {
		t.Fatal(err)
	}
	view.Update(newer)
	for _, c := range []struct {
		reply []byte
		kind  fault.Kind
	}{{older, 0}, {[]byte("junk"), fault.Corrupt}} {
		peers.EXPECT().Report(gomock.Any(), gomock.Any()).Return(outbound.ReportReply{State: c.reply}, nil)
		if err := h.Round(t.Context()); (err == nil) != (c.kind == 0) || err != nil && fault.KindOf(err) != c.kind ||
			view.State() != newer {
			t.Errorf("Round=%v after %.10s, view at epoch %d", err, c.reply, view.Epoch())
		}
	}
}

// TestTheRetentionTimePassesWhileANodeStarts has a node wait for its cluster for long before it has a heartbeat.
func TestTheRetentionTimePassesWhileANodeStarts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := member.NewReplies(states.Clock{}, outbound.RetentionTime{At: 5, Young: true})
		want := outbound.RetentionTime{At: metric.Timestamp(5 + states.Clock{}.Monotonic().Microseconds()), Young: true}
		if got := h.Retained(); got != want {
			t.Errorf("Retained=%+v, want %+v", got, want)
		}
	})
}

func TestDelayedReplySetsNoClockBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, _, peers := heartbeat(t)
		f := func(ahead, delay, want time.Duration) {
			t.Helper()
			peers.EXPECT().Report(gomock.Any(), gomock.Any()).DoAndReturn(
				func(_ context.Context, r outbound.NodeReport) (outbound.ReportReply, error) {
					time.Sleep(delay) // virtual
					return outbound.ReportReply{Clock: r.Clock - metric.Timestamp(ahead.Microseconds())}, nil
				})
			if err := h.Round(t.Context()); err != nil || h.ClockOffset() != want {
				t.Errorf("%v ahead, %v delayed: offset %v, %v, want %v", ahead, delay, h.ClockOffset(), err, want)
			}
		}
		f(0, 3*time.Second, 0)
		f(0, time.Second, 0)
		f(time.Hour, time.Second, time.Hour)
		f(-time.Hour, 0, -time.Hour)
	})
}

// TestConfirmWaitsForANewLeader has a leader that has no time until most nodes have reported to it.
func TestConfirmWaitsForANewLeader(t *testing.T) {
	const shown, day = metric.Timestamp(1e15), metric.Timestamp(86400e6)
	f := func(delay time.Duration, confirmed metric.Timestamp, want string) {
		synctest.Test(t, func(t *testing.T) {
			h, _, peers := heartbeat(t)
			time.Sleep(time.Minute) // virtual
			began := time.Now()
			peers.EXPECT().Report(gomock.Any(), gomock.Any()).AnyTimes().DoAndReturn(
				func(_ context.Context, r outbound.NodeReport) (reply outbound.ReportReply, _ error) {
					if time.Since(began) >= delay {
						reply.Clock, reply.Retention.At = shown, shown-day
						if r.Confirmed == shown {
							reply.Retention.At = shown
						}
					}
					return reply, nil
				})
			go func() { _ = h.Run(t.Context()) }()
			got := ""
			if err := h.Confirm(t.Context(), confirmed); err != nil {
				got = fault.From(err).Code()
			}
			if got != want {
				t.Errorf("with a delay of %v: %q, want %q", delay, got, want)
			}
		})
	}
	f(time.Second, shown, "")
	f(time.Hour, shown, "no_leader")
	f(0, shown+day, "time_not_confirmed")
}

func TestTimeGateOpensWithTheFirstClusterTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, view, peers := heartbeat(t)
		await := func(view *meta.View) error {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second/2)
			defer cancel()
			return member.TimeGate{Replies: h.Replies, View: view}.AwaitTime(ctx)
		}
		if err := await(meta.NewView(states.New(t, "c"))); err != nil {
			t.Errorf("a single node: %v", err)
		}
		if err := await(view); fault.KindOf(err) != fault.Unavailable {
			t.Errorf("before any reply: %v, want Unavailable", err)
		}
		gomock.InOrder(
			peers.EXPECT().Report(gomock.Any(), gomock.Any()).Times(2), // The leader lacks a majority of the clocks.
			peers.EXPECT().Report(gomock.Any(), gomock.Any()).Return(outbound.ReportReply{Clock: 1e15}, nil),
		)
		go func() { _ = h.Run(t.Context()) }()
		if err := await(view); err != nil || h.Times().Cluster == 0 {
			t.Errorf("AwaitTime=%v at the cluster time %v", err, h.Times().Cluster)
		}
	})
}
