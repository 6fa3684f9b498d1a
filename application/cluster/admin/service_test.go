package admin_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/application/cluster/admin"
	"github.com/raftmetrics/raftmetrics/application/cluster/join"
	"github.com/raftmetrics/raftmetrics/application/cluster/meta"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/mocks/outboundmock"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

var (
	errUnreachable = fault.New(fault.Unavailable, "unreachable", "no answer")
	applied        = []byte(`{"format":1}`)
)

// service returns the service of node d, which is no member of the meta group of a, b and c.
func service(t *testing.T) (*admin.Service, *meta.View, *outboundmock.MockNode) {
	t.Helper()
	ctrl := gomock.NewController(t)
	node, shards := outboundmock.NewMockNode(ctrl), outboundmock.NewMockReplication(ctrl)
	shards.EXPECT().Shards().Return(nil).AnyTimes()
	view := meta.NewView(states.New(t, "a", "b", "c", "d"))
	locator := outboundmock.NewMockLocator(gomock.NewController(t))
	locator.EXPECT().Contact(gomock.Any()).AnyTimes().DoAndReturn(func(id cluster.NodeID) (bool, time.Duration, bool) {
		return id == states.ID(t, "a"), time.Minute, id != states.ID(t, "c")
	})
	return admin.New(admin.Config{
		Health: states.Healthy{},
		Self:   states.ID(t, "d"), View: view, Peers: &states.Members{Any: node}, Replicas: shards,
		RepairAfter: time.Minute, Timer: states.Clock{},
		Locator: locator, Search: meta.NewSearch(states.MetaReplica(0)),
	}), view, node
}

func codeOf(err error) string {
	if err == nil {
		return ""
	}
	return fault.From(err).Code()
}

// TestAProposalIsRepeatedOnlyIfItWasNotMade calls a node that is down, one that does not lead, and one whose response
// is lost.
func TestAProposalIsRepeatedOnlyIfItWasNotMade(t *testing.T) {
	s, _, node := service(t)
	gomock.InOrder(
		node.EXPECT().ProposeMeta(gomock.Any(), gomock.Any()).Return(nil, errUnreachable),
		node.EXPECT().ProposeMeta(gomock.Any(), gomock.Any()).Return(nil, outbound.ErrNotProposed),
		node.EXPECT().ProposeMeta(gomock.Any(), gomock.Any()).Return(nil, outbound.ErrAmbiguous),
	)
	_, err := s.RemoveNode(t.Context(), states.ID(t, "b"))
	if codeOf(err) != codeOf(outbound.ErrAmbiguous) || strings.Contains(fault.From(err).Message(), "Idempotency-Key") {
		t.Errorf("RemoveNode=%v, want the unknown outcome, without advice that is for writes", err)
	}
	wantCalled(t, s.Peers, "a", "b", "c")
}

// TestAReadIsRepeatedWhateverItsOutcome loses more responses than the meta group has members.
func TestAReadIsRepeatedWhateverItsOutcome(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, view, node := service(t)
		next := view.State().Clone()
		if err := next.SetFormatLevel(meta.FormatLevel()); err != nil {
			t.Fatal(err)
		}
		view.Update(next)
		gomock.InOrder(
			node.EXPECT().ProposeMeta(gomock.Any(), gomock.Any()).Return(nil, outbound.ErrAmbiguous).Times(4),
			node.EXPECT().ProposeMeta(gomock.Any(), gomock.Any()).Return(applied, nil).Times(2),
		)
		documents := admin.NewDocuments(s, nil)
		for range 2 {
			if err := documents.Fence(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		wantCalled(t, s.Peers, "a", "b", "c", "a", "b", "b")
	})
}

func wantCalled(t *testing.T, peers outbound.Peers, names ...string) {
	t.Helper()
	members, _ := peers.(*states.Members)
	if got := fmt.Sprint(members.Called()); got != fmt.Sprint(names) {
		t.Errorf("called %v, want %v", got, names)
	}
}

// TestWithoutALeader has all members of the meta group hang or say that they do not lead.
func TestWithoutALeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, _, node := service(t)
		node.EXPECT().ProposeMeta(gomock.Any(), gomock.Any()).Return(nil, outbound.ErrNotProposed).MinTimes(3)
		node.EXPECT().Reports(gomock.Any()).DoAndReturn(func(ctx context.Context) ([]outbound.HeardReport, error) {
			<-ctx.Done()
			return nil, errUnreachable
		}).MinTimes(1)
		began := time.Now()
		if _, err := s.RemoveNode(t.Context(), states.ID(t, "b")); codeOf(err) != "no_leader" ||
			time.Since(began) != 5*time.Second {
			t.Errorf("RemoveNode=%v after %v", err, time.Since(began))
		}
		began = time.Now()
		overview, err := s.Overview(t.Context())
		if err != nil || len(overview.Nodes) != 4 || !overview.Meta.Leader.IsZero() ||
			time.Since(began) != 2*time.Second {
			t.Errorf("Overview=%+v, %v after %v, want what this node knows", overview, err, time.Since(began))
		}
		for i, want := range []inbound.NodeState{
			inbound.NodeAlive, inbound.NodeSilent, inbound.NodeUnknown, inbound.NodeAlive,
		} {
			if n := overview.Nodes[i]; n.State != want || want == inbound.NodeSilent && n.LastHeard != time.Minute {
				t.Errorf("node %v is %s, heard %v ago, want %s", n.Node.ID(), n.State, n.LastHeard, want)
			}
		}
	})
}

// TestReplacePolicyWaitsForTheView has the change reach this node late, and then not at all.
func TestReplacePolicyWaitsForTheView(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, view, node := service(t)
		node.EXPECT().ProposeMeta(gomock.Any(), gomock.Any()).Return(applied, nil).Times(2)
		policy := metric.RetentionPolicy{Default: 24 * time.Hour}
		next := view.State().Clone()
		if err := next.SetRetention(policy); err != nil {
			t.Fatal(err)
		}
		late := time.AfterFunc(time.Second, func() { view.Update(next) })
		defer late.Stop()
		began := time.Now()
		if err := s.ReplacePolicy(t.Context(), policy); err != nil || time.Since(began) != time.Second {
			t.Errorf("ReplacePolicy=%v after %v, want one second", err, time.Since(began))
		}
		if err := s.ReplacePolicy(t.Context(),
			metric.RetentionPolicy{Default: 48 * time.Hour}); codeOf(err) != "retention_unseen" {
			t.Errorf("ReplacePolicy=%v, want retention_unseen", err)
		}
	})
}

// TestRemoveNodeWaitsForTheView removes a node that others have removed already: this node hears of it late, and then
// not at all.
func TestRemoveNodeWaitsForTheView(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, view, node := service(t)
		gone := fault.New(fault.NotFound, "unknown_node", "gone")
		node.EXPECT().ProposeMeta(gomock.Any(), gomock.Any()).Return(nil, gone).Times(2)
		next := states.New(t, "a", "c", "d")
		if err := next.SetRetention(metric.RetentionPolicy{Default: 24 * time.Hour}); err != nil {
			// a view takes newer states only
			t.Fatal(err)
		}
		late := time.AfterFunc(time.Second, func() { view.Update(next) })
		defer late.Stop()
		began := time.Now()
		if r, err := s.RemoveNode(t.Context(), states.ID(t, "b")); err != nil || !r.Gone ||
			time.Since(began) != time.Second {
			t.Errorf("RemoveNode=%+v, %v after %v, want it gone after one second", r, err, time.Since(began))
		}
		if _, err := s.RemoveNode(t.Context(), states.ID(t, "c")); codeOf(err) != "removal_unseen" {
			t.Errorf("RemoveNode=%v, want removal_unseen", err)
		}
	})
}

// TestNoNodeTakesAsLongEverywhere adds addresses at which a port is closed, or open and silent: to clients they look
// alike.
func TestNoNodeTakesAsLongEverywhere(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, view, _ := service(t)
		contact := outboundmock.NewMockRecruiter(gomock.NewController(t))
		contact.EXPECT().Introduce(gomock.Any(), gomock.Any()).AnyTimes().
			DoAndReturn(func(ctx context.Context, address string) (outbound.Introduction, error) {
				if address == "silent:1" {
					<-ctx.Done()
				}
				return outbound.Introduction{}, outbound.ErrNoNode
			})
		s.Recruiter = join.NewRecruiter(join.RecruiterConfig{
			View: view, Contact: contact, Clock: states.Clock{}, Timer: states.Clock{},
		})
		observer := outboundmock.NewMockObserver(gomock.NewController(t))
		observer.EXPECT().NodeNotFound("closed:1", gomock.Any())
		observer.EXPECT().NodeNotFound("silent:1", gomock.Any())
		s.SecretOfNodes, s.Observer = true, observer
		var took []time.Duration
		for _, address := range []string{"closed:1", "silent:1"} {
			began := time.Now()
			if _, err := s.AddNode(t.Context(), address); codeOf(err) != "no_node" {
				t.Errorf("%s: %v, want no_node", address, err)
			}
			took = append(took, time.Since(began))
		}
		if took[0] != took[1] || took[0] < join.ContactMax {
			t.Errorf("took %v, want the same", took)
		}
	})
}
