package lead_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/application/cluster/lead"
	"github.com/raftmetrics/raftmetrics/application/cluster/meta"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/mocks/outboundmock"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

func balancer(t *testing.T, state *cluster.State) (*lead.Balancer, *outboundmock.MockMetaGroup) {
	t.Helper()
	proposer := outboundmock.NewMockMetaGroup(gomock.NewController(t))
	return lead.NewBalancer(meta.NewView(state), states.NoReplies, proposer, states.Clock{}, states.Clock{},
		time.Minute, states.Failures(func(action string, err error) {
			t.Errorf("%s: %v", action, err)
		})), proposer
}

// TestANewLeaderMarksNoNodeUnreachable has a node lead the meta group after a long time in which others reported
// elsewhere.
func TestANewLeaderMarksNoNodeUnreachable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, proposer := balancer(t, states.New(t, "a", "b", "c"))
		leads := false
		proposer.EXPECT().LeadsMeta().DoAndReturn(func() bool { return leads }).AnyTimes()
		for range 10 {
			if err := b.Round(t.Context()); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Second)
		}
		leads = true
		if b.Silent(states.ID(t, "b")) {
			t.Error("the new leader takes a node for silent that it could not have heard")
		}
		if err := b.Round(t.Context()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(lead.SilentAfter + 1)
		if !b.Silent(states.ID(t, "b")) {
			t.Error("a node that never reports to the leader is not silent")
		}
	})
}

// TestReportProposesOnlyWhatIsNew sends reports that are late, repeated, or whose proposal fails.
func TestReportProposesOnlyWhatIsNew(t *testing.T) {
	state := states.New(t, "a", "b", "c", "d")
	group := cluster.ShardGroup(0)
	from := state.Shard(0).Replicas[0].Node
	var to cluster.NodeID
	for _, n := range state.Nodes() {
		if _, on := state.Shard(0).On(n.ID()); !on {
			to = n.ID()
		}
	}
	if err := state.Apply(cluster.Move{Group: group, From: from, To: to, Epoch: 1}); err != nil {
		t.Fatal(err)
	}
	b, proposer := balancer(t, state)
	proposer.EXPECT().LeadsMeta().Return(true).AnyTimes()
	report := func(epoch uint64) error {
		_, err := b.Report(t.Context(), outbound.NodeReport{
			Node: from, Incarnation: 1, Address: from.String() + ":1",
			Settled: []outbound.SettledGroup{{Group: group, Epoch: epoch}},
		})
		return err
	}
	if err := report(1); err != nil { // late: the mock expects no proposal
		t.Fatal(err)
	}
	rejected := []byte(`{"format":1,"kind":` + kindText(fault.Conflict) + `,"code":"placement_changed"}`)
	for _, c := range []struct {
		outcome []byte
		err     error
	}{{nil, outbound.ErrAmbiguous}, {rejected, nil}, {[]byte(`{"format":1}`), nil}} {
		proposer.EXPECT().ProposeMeta(gomock.Any(), gomock.Any()).Return(c.outcome, c.err)
		if err := report(2); !errors.Is(err, c.err) {
			t.Errorf("Report=%v, want %v", err, c.err)
		}
	}
}

// TestACorruptReplicaStaysUntilTheOthersServe has a corrupt replica be the best one while the others are dead or not up
// yet: replacing it would delete its data.
func TestACorruptReplicaStaysUntilTheOthersServe(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, proposer := balancer(t, states.New(t, "a", "b", "c"))
		proposer.EXPECT().LeadsMeta().Return(true).AnyTimes()
		proposals := 0
		proposer.EXPECT().ProposeMeta(gomock.Any(), gomock.Any()).
			DoAndReturn(func(context.Context, []byte) ([]byte, error) {
				proposals++
				return []byte(`{"format":1}`), nil
			}).AnyTimes()
		report := func(node string, corrupt []outbound.CorruptReplica, shards ...outbound.ShardStatus) {
			t.Helper()
			if _, err := b.Report(t.Context(), outbound.NodeReport{
				Node: states.ID(t, node), Incarnation: 1, Address: node + ":1", Corrupt: corrupt, Shards: shards,
			}); err != nil {
				t.Fatal(err)
			}
		}
		damaged := []outbound.CorruptReplica{
			{Group: cluster.ShardGroup(0), Epoch: 1}, {Group: cluster.MetaGroup(), Epoch: 1},
		}
		want := func(when string, replaced int) {
			t.Helper()
			proposals = 0
			report("a", damaged)
			if proposals != replaced {
				t.Errorf("%s: %d replicas are replaced, want %d", when, proposals, replaced)
			}
		}
		serving := outbound.ShardStatus{Shard: 0, Serving: true}
		want("nobody else has reported", 0)
		report("b", nil, serving)
		want("one of the others serves", 0)
		report("c", nil, outbound.ShardStatus{Shard: 0})
		want("the third node is up, its replica has no leader", 1) // that of the meta group
		report("c", nil, serving)
		want("both others serve", 2)
		leading := outbound.ShardStatus{Shard: 0, Serving: true, Leader: true}
		report("c", damaged, leading)
		want("the leader is corrupt too", 0)
		report("c", damaged, serving)
		report("b", nil, leading)
		want("only the leader is intact", 1)
		report("c", nil, serving)
		time.Sleep(lead.SilentAfter + 1)
		report("b", nil, serving)
		want("the third node is silent", 0)
	})
}

func kindText(k fault.Kind) string { return string(rune('0' + k)) }

// TestProposalsHaveADeadline has the meta group never respond.
func TestProposalsHaveADeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, proposer := balancer(t, states.New(t, "a"))
		proposer.EXPECT().ProposeMeta(gomock.Any(), gomock.Any()).
			DoAndReturn(func(ctx context.Context, _ []byte) ([]byte, error) {
				<-ctx.Done()
				return nil, context.Cause(ctx)
			})
		began := time.Now()
		err := b.Propose(t.Context(), meta.Command{Remove: states.ID(t, "a")})
		if !errors.Is(err, context.DeadlineExceeded) || time.Since(began) != lead.ProposalMax {
			t.Errorf("Propose=%v after %v", err, time.Since(began))
		}
	})
}
