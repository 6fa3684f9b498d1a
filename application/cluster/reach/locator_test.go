package reach_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/application/cluster/lead"
	"github.com/raftmetrics/raftmetrics/application/cluster/meta"
	"github.com/raftmetrics/raftmetrics/application/cluster/reach"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/mocks/outboundmock"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

// lastingRounds is how many rounds a node must not respond at its address before the address is changed.
const lastingRounds = 5

var errUnreachable = fault.New(fault.Unavailable, "unreachable", "no answer")

// rig is the locator of node a in a cluster of a, b and c, with mocked ports.
type rig struct {
	*reach.Locator
	t         *testing.T
	view      *meta.View
	prober    *outboundmock.MockMemberProber
	peers     *states.Members
	proposer  *outboundmock.MockMetaGroup
	replicas  *follower
	logged    []error
	relocated []string // the new addresses
}

func newRig(t *testing.T, leads bool) *rig {
	t.Helper()
	ctrl := gomock.NewController(t)
	r := &rig{
		t: t, view: meta.NewView(states.New(t, "a", "b", "c")),
		prober: outboundmock.NewMockMemberProber(ctrl), peers: &states.Members{},
		proposer: outboundmock.NewMockMetaGroup(ctrl), replicas: &follower{},
	}
	idle := outboundmock.NewMockNode(ctrl)
	idle.EXPECT().Shards(gomock.Any()).AnyTimes()
	r.peers.Any = idle
	r.proposer.EXPECT().LeadsMeta().Return(leads).AnyTimes()
	observer := outboundmock.NewMockObserver(ctrl)
	observer.EXPECT().TaskFailed(gomock.Any(), gomock.Any()).AnyTimes().
		Do(func(_ string, err error) { r.logged = append(r.logged, err) })
	observer.EXPECT().NodeRelocated(gomock.Any(), gomock.Any()).AnyTimes().
		Do(func(_ cluster.Node, address string) { r.relocated = append(r.relocated, address) })
	clock := states.Clock{}
	r.Locator = reach.New(reach.Config{
		Self: states.ID(t, "a"), View: r.view, Clock: clock, Timer: clock, Observer: observer,
	})
	r.Connect(r.prober, r.peers,
		lead.NewBalancer(r.view, states.NoReplies, r.proposer, clock, clock, time.Minute, observer), r.replicas)
	return r
}

// responds sets the result of every probe of a node's address.
func (r *rig) responds(node, address string, err error) {
	r.prober.EXPECT().Probe(gomock.Any(), states.ID(r.t, node), address).Return(err).AnyTimes()
}

func (r *rig) wantAddress(node, want string) {
	r.t.Helper()
	if got, member := r.Address(states.ID(r.t, node)); got != want || !member {
		r.t.Errorf("node %s is called at %q, member %v; want %q", node, got, member, want)
	}
}

// TestAFailedCorrectionIsRepeated has the change of an address end without a response, and then be rejected.
func TestAFailedCorrectionIsRepeated(t *testing.T) {
	r := newRig(t, true)
	r.responds("b", "b:1", errUnreachable)
	r.responds("b", "b:2", nil)
	r.responds("c", "c:1", nil)
	r.Learn(states.ID(t, "b"), "b:2")
	for range lastingRounds - 1 { // the mock expects no proposal yet
		r.Round(t.Context())
	}
	rejected := []byte(`{"format":1,"kind":5,"code":"node_exists"}`)
	gomock.InOrder(
		r.proposer.EXPECT().ProposeMeta(gomock.Any(), gomock.Any()).Return(nil, outbound.ErrAmbiguous),
		r.proposer.EXPECT().ProposeMeta(gomock.Any(), gomock.Any()).Return(rejected, nil),
		r.proposer.EXPECT().ProposeMeta(gomock.Any(), gomock.Any()).Return([]byte(`{"format":1}`), nil),
	)
	for round := range 2 {
		r.Round(t.Context())
		if len(r.logged) != round+1 || r.relocated != nil {
			t.Fatalf("after failure %d: logged %v, relocated %v", round+1, r.logged, r.relocated)
		}
	}
	if !errors.Is(r.logged[0], outbound.ErrAmbiguous) || fault.From(r.logged[1]).Code() != "node_exists" {
		t.Errorf("logged %v, want both reasons", r.logged)
	}
	r.wantAddress("b", "b:2")
	r.Round(t.Context())
	if len(r.logged) != 2 || !slices.Equal(r.relocated, []string{"b:2"}) {
		t.Errorf("logged %v, relocated %v, want the new address at last", r.logged, r.relocated)
	}
}

// TestABadAddressIsNotProposed has another node report that it reaches this one at something that is no address.
func TestABadAddressIsNotProposed(t *testing.T) {
	r := newRig(t, true)
	r.responds("b", "b:1", nil)
	r.responds("c", "c:1", nil)
	_, err := r.Report(t.Context(), outbound.NodeReport{
		Node: states.ID(t, "b"), Incarnation: 1, Address: "b:1",
		Relocations: []outbound.Relocation{{Node: states.ID(t, "a"), Address: "nowhere", Lasting: true}},
	})
	if err != nil {
		t.Fatal(err)
	}
	for range 2 { // the second round has forgotten it
		r.Round(t.Context())
	}
	if len(r.logged) != 1 || fault.KindOf(r.logged[0]) != fault.Invalid || r.relocated != nil {
		t.Errorf("logged %v, relocated %v, want one invalid address", r.logged, r.relocated)
	}
}

// TestReportsTeachAddressesWithoutALeader has a node that does not lead the meta group get a report. It rejects the
// report but uses the address in it.
func TestReportsTeachAddressesWithoutALeader(t *testing.T) {
	r := newRig(t, false)
	r.responds("b", "b:1", errUnreachable)
	r.responds("b", "b:2", nil)
	_, err := r.Report(t.Context(), outbound.NodeReport{
		Node: states.ID(t, "c"), Relocations: []outbound.Relocation{{Node: states.ID(t, "b"), Address: "b:2"}},
	})
	if !errors.Is(err, outbound.ErrNotProposed) {
		t.Errorf("Report=%v, want that this node does not lead", err)
	}
	r.Round(t.Context())
	r.wantAddress("b", "b:1") // nothing says yet that it does not respond there
	r.Suspect(states.ID(t, "b"))
	r.Round(t.Context())
	r.wantAddress("b", "b:2")
}

// TestACanceledRoundChangesNothing has the node stop while it looks for another, which responds nowhere then.
func TestACanceledRoundChangesNothing(t *testing.T) {
	r := newRig(t, false)
	b := states.ID(t, "b")
	r.Learn(b, "b:2")
	r.Suspect(b)
	ctx, cancel := context.WithCancel(t.Context())
	gomock.InOrder(
		r.prober.EXPECT().Probe(gomock.Any(), b, "b:1").Return(errUnreachable),
		r.prober.EXPECT().Probe(gomock.Any(), b, "b:2").Return(nil),
		r.prober.EXPECT().Probe(gomock.Any(), b, gomock.Any()).Times(2).
			DoAndReturn(func(ctx context.Context, _ cluster.NodeID, _ string) error {
				cancel()
				<-ctx.Done()
				return context.Cause(ctx)
			}),
	)
	r.Round(ctx)
	r.Round(ctx)
	r.wantAddress("b", "b:2")
}

// TestAProbeOfAnOldAddressIsIgnored has the cluster state change while a node is looked for at its earlier addresses.
func TestAProbeOfAnOldAddressIsIgnored(t *testing.T) {
	r := newRig(t, false)
	b := states.ID(t, "b")
	r.Learn(b, "b:2")
	r.Suspect(b)
	r.prober.EXPECT().Probe(gomock.Any(), b, "b:1").Return(errUnreachable)
	r.prober.EXPECT().Probe(gomock.Any(), b, "b:2").DoAndReturn(func(context.Context, cluster.NodeID, string) error {
		next := r.view.State().Clone()
		node, _ := next.Node(b)
		moved, err := node.WithAddress("b:3")
		if err == nil {
			err = next.Readmit(moved)
		}
		if err != nil || !r.view.Update(next) {
			t.Errorf("the address did not change: %v", err)
		}
		return nil
	})
	r.Round(t.Context())
	r.wantAddress("b", "b:3")
	if list := r.Relocations(); list != nil {
		t.Errorf("relocations %v, want none", list)
	}
}

// TestAProbeHasADeadline has a node accept connections and never respond.
func TestAProbeHasADeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, false)
		b := states.ID(t, "b")
		r.Suspect(b)
		r.prober.EXPECT().Probe(gomock.Any(), b, "b:1").
			DoAndReturn(func(ctx context.Context, _ cluster.NodeID, _ string) error {
				<-ctx.Done()
				return context.Cause(ctx)
			})
		began := time.Now()
		r.Round(t.Context())
		if took := time.Since(began); took != 4*time.Second {
			t.Errorf("the round took %v, want one deadline", took)
		}
		r.wantAddress("b", "b:1")
	})
}

// TestContactCountsFromTheLastResponse has a node respond, stop, and come back at another address.
func TestContactCountsFromTheLastResponse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, false)
		b := states.ID(t, "b")
		expect := func(when string, results bool, age time.Duration, known bool) {
			t.Helper()
			if a, since, k := r.Contact(b); a != results || since != age || k != known {
				t.Errorf("%s: reachable %v since %v, known %v; want %v, %v, %v", when, a, since, k, results, age, known)
			}
		}
		probe := func(address string, err error) {
			r.prober.EXPECT().Probe(gomock.Any(), b, address).Return(err)
		}
		expect("before any probe", false, 0, false)
		probe("b:1", nil)
		r.Suspect(b)
		r.Round(t.Context())
		time.Sleep(time.Minute) // virtual
		expect("it answered", true, time.Minute, true)
		if err := r.Failure(b); err != nil {
			t.Errorf("it responded, and Failure=%v", err)
		}
		for range 2 {
			probe("b:1", errUnreachable)
			r.Suspect(b)
			r.Round(t.Context())
			time.Sleep(time.Second)
		}
		expect("it ended", false, 2*time.Second, true)
		if err := r.Failure(b); !errors.Is(err, errUnreachable) {
			t.Errorf("it ended, and Failure=%v, want %v", err, errUnreachable)
		}
		r.Learn(b, "b:2")
		probe("b:1", errUnreachable)
		probe("b:2", nil)
		r.Round(t.Context())
		expect("it moved", true, 0, true)
	})
}

// TestObservedAddressDoesNotReplaceAName has the name service fail, and then an operator give an IP address.
func TestObservedAddressDoesNotReplaceAName(t *testing.T) {
	r := newRig(t, true)
	r.responds("b", "b:1", errUnreachable)
	r.responds("b", "127.0.0.2:1", nil)
	r.responds("c", "c:1", nil)
	b, _ := r.view.State().Node(states.ID(t, "b"))
	r.LearnFromLink(b, "127.0.0.2:40000")
	for range 2 * lastingRounds { // the mock expects no proposal
		r.Round(t.Context())
	}
	r.wantAddress("b", "127.0.0.2:1")

	r.Learn(b.ID(), "127.0.0.2:1")
	r.proposer.EXPECT().ProposeMeta(gomock.Any(), gomock.Any()).Return([]byte(`{"format":1}`), nil)
	r.Round(t.Context())
}

func TestOnlyNewAndSuspectAddressesAreProbed(t *testing.T) {
	r := newRig(t, true)
	r.prober.EXPECT().Probe(gomock.Any(), gomock.Any(), "b:1").Times(2)
	r.prober.EXPECT().Probe(gomock.Any(), gomock.Any(), "c:1")
	r.Round(t.Context())
	r.Round(t.Context())
	r.Suspect(states.ID(t, "b"))
	r.Round(t.Context())
	r.Round(t.Context())
}

func TestWorkingAddressesAreProbedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, true)
		r.prober.EXPECT().Probe(gomock.Any(), gomock.Any(), gomock.Any()).Times(4)
		r.Round(t.Context())
		time.Sleep(time.Minute) // fake time
		r.Round(t.Context())
	})
}
