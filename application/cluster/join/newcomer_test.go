package join

import (
	"errors"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/application/cluster/meta"
	"github.com/raftmetrics/raftmetrics/application/health"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/mocks/outboundmock"
)

// records is a Store and a Keyring in memory.
type records struct {
	outbound.StateStore
	self       cluster.Node
	membership outbound.Membership
	state      []byte
	former     string
}

func (r *records) FormerCluster() (string, error) { return r.former, nil }

func (r *records) Membership() (outbound.Membership, bool, error) {
	return r.membership, r.membership.ClusterID != "", nil
}

func (r *records) SaveMembership(m outbound.Membership) error {
	r.membership = m
	return nil
}

func (r *records) SaveState(encoded []byte) error {
	r.state = encoded
	return nil
}

func (r *records) Self() cluster.Node    { return r.self }
func (r *records) NewClusterKey() []byte { return []byte("key") }

func (r *records) ClusterID() string         { return r.membership.ClusterID }
func (r *records) Join(string, []byte) error { return nil }

// constant is an Entropy without any.
type constant uint64

func (c constant) Uint64() uint64 { return uint64(c) }

// bubbleClock is the clock of a synctest bubble.
type bubbleClock struct{ outbound.Clock }

func (bubbleClock) After(d time.Duration) <-chan time.Time { return time.After(d) }
func (bubbleClock) Monotonic() time.Duration               { return 0 }

func node(t *testing.T, name string, role cluster.Role, incarnation cluster.Incarnation) cluster.Node {
	t.Helper()
	id, err := cluster.NewNodeID(name)
	if err != nil {
		t.Fatal(err)
	}
	n, err := cluster.NewNode(id, role, name+":1", incarnation)
	if err != nil {
		t.Fatal(err)
	}
	return n
}

// newNewcomer returns the Newcomer of a node with these hosts, its records, and the reasons to wait that it reports.
func newNewcomer(
	t *testing.T, self cluster.Node, hosts ...string,
) (*Newcomer, *records, *outboundmock.MockRecruiter, *[]string) {
	t.Helper()
	contact := outboundmock.NewMockRecruiter(gomock.NewController(t))
	r, reasons := &records{self: self}, &[]string{}
	observer := outboundmock.NewMockObserver(gomock.NewController(t))
	observer.EXPECT().JoinWaiting(gomock.Any(), gomock.Any()).AnyTimes().
		Do(func(_ cluster.Node, reason string) { *reasons = append(*reasons, reason) })
	return NewNewcomer(NewcomerConfig{
		Store: r, Keyring: r, Plan: plan(t, ""), Hosts: hosts,
		Contact: contact, Clock: bubbleClock{}, Timer: bubbleClock{}, Entropy: constant(7),
		Health: health.New(health.Node{}, bubbleClock{}), Observer: observer,
	}), r, contact, reasons
}

func plan(t *testing.T, id string) cluster.Blueprint {
	t.Helper()
	shards, err := shard.NewMap(1, 1)
	if err != nil {
		t.Fatal(err)
	}
	return cluster.Blueprint{ClusterID: id, Shards: shards, ReplicationFactor: 1}
}

// offer returns the membership and the state of a cluster of these nodes.
func offer(t *testing.T, id string, nodes ...cluster.Node) (outbound.Membership, []byte) {
	t.Helper()
	state, err := cluster.NewState(plan(t, id), nodes, 1)
	if err != nil {
		t.Fatal(err)
	}
	encoded, err := meta.EncodeState(state)
	if err != nil {
		t.Fatal(err)
	}
	return outbound.Membership{ClusterID: id, Key: []byte("key"), Founding: encoded}, encoded
}

func TestASingleNodeFoundsItsClusterOnce(t *testing.T) {
	n, r, _, _ := newNewcomer(t, node(t, "node-1", cluster.Embedded, 1))
	if err := n.FoundAlone(); err != nil {
		t.Fatal(err)
	}
	first := r.membership
	if first.ClusterID == "" || string(first.Key) != "key" || first.Address != "node-1:1" || len(r.state) == 0 {
		t.Errorf("membership=%+v with state %s", first, r.state)
	}
	r.membership.Address = "elsewhere:1"
	if err := n.FoundAlone(); err != nil || r.membership.Address != "elsewhere:1" {
		t.Errorf("the second FoundAlone=%v replaced the membership by %+v", err, r.membership)
	}
}

func TestAdoption(t *testing.T) {
	control, worker := node(t, "control", cluster.Control, 1), node(t, "worker", cluster.Worker, 2)
	synctest.Test(t, func(t *testing.T) {
		n, r, _, reasons := newNewcomer(t, worker)
		ended := make(chan error, 1)
		go func() { ended <- n.Wait(t.Context()) }()
		synctest.Wait()
		if got := *reasons; len(got) != 1 || got[0] != "waits to be adopted by a control node" ||
			n.Waiting() != got[0] {
			t.Errorf("reasons=%q, Waiting=%q", got, n.Waiting())
		}
		membership, state := offer(t, "a", control, node(t, "worker", cluster.Worker, 1))
		if err := n.Adopt(membership, state); !errors.Is(err, ErrWrongNode) {
			t.Errorf("adoption of another incarnation=%v, want ErrWrongNode", err)
		}
		membership, state = offer(t, "a", control, worker)
		for range 2 { // a control node repeats an offer when it missed the response
			if err := n.Adopt(membership, state); err != nil {
				t.Fatal(err)
			}
		}
		if err := <-ended; err != nil || r.membership.ClusterID != "a" {
			t.Errorf("Wait=%v, membership=%+v", err, r.membership)
		}
		membership, state = offer(t, "b", control, worker)
		if err := n.Adopt(membership, state); !errors.Is(err, errOtherCluster) || r.membership.ClusterID != "a" {
			t.Errorf("adoption by another cluster=%v, membership=%+v", err, r.membership)
		}
	})
}

func TestAControlNodeFoundsACluster(t *testing.T) {
	control, worker := node(t, "control", cluster.Control, 1), node(t, "worker", cluster.Worker, 2)
	synctest.Test(t, func(t *testing.T) {
		n, r, contact, reasons := newNewcomer(t, control, worker.Address())
		silent := contact.EXPECT().Introduce(gomock.Any(), worker.Address()).
			Return(outbound.Introduction{}, errors.New("connection refused"))
		contact.EXPECT().Introduce(gomock.Any(), worker.Address()).After(silent.Call).
			Return(outbound.Introduction{
				Node: worker.ID(), Role: worker.Role(), Incarnation: worker.Incarnation(),
				Settings: cluster.Settings{FormatLevel: cluster.LevelMin},
			}, nil)
		if err := n.Wait(t.Context()); err != nil || r.membership.ClusterID == "" {
			t.Fatalf("Wait=%v, membership=%+v", err, r.membership)
		}
		if state, err := meta.DecodeState(r.state); err != nil || len(state.Nodes()) != 2 {
			t.Errorf("state=%s, %v, want both nodes", r.state, err)
		}
		if got := strings.Join(*reasons, "\n"); !strings.Contains(got, "worker:1 (connection refused)") {
			t.Errorf("reasons=%q, want the host that did not respond", got)
		}
	})
}

// TestAdoptionWhileFounding adopts a control node between its decision to found a cluster and the join.
func TestAdoptionWhileFounding(t *testing.T) {
	control := node(t, "control", cluster.Control, 1)
	n, r, _, _ := newNewcomer(t, control)
	own, err := cluster.NewState(plan(t, "b"), []cluster.Node{control}, 1)
	if err != nil {
		t.Fatal(err)
	}
	if err := n.Adopt(offer(t, "a", control)); err != nil {
		t.Fatal(err)
	}
	if err := n.found(own); err != nil || r.membership.ClusterID != "a" {
		t.Errorf("found=%v, membership=%+v, want that of the cluster that adopted the node", err, r.membership)
	}
}

func TestRejections(t *testing.T) {
	n, r, _, _ := newNewcomer(t, node(t, "worker", cluster.Worker, 1))
	if !n.Reject(Rejection{Reason: "a"}) || n.Reject(Rejection{Reason: "a"}) ||
		!strings.HasSuffix(n.Waiting(), "; rejected: a") {
		t.Errorf("Waiting=%q, want the first rejection to be new and the second not", n.Waiting())
	}
	for i := range 3 * rejectionsMax {
		n.Reject(Rejection{Reason: strconv.Itoa(i)})
	}
	if got := len(n.rejections.mu.known); got > rejectionsMax {
		t.Errorf("%d rejections are remembered, want at most %d", got, rejectionsMax)
	}
	r.membership.ClusterID = "a"
	if n.Reject(Rejection{ClusterID: "a", Reason: "too late"}) ||
		!n.Reject(Rejection{ClusterID: "b", Reason: "another cluster"}) {
		t.Error("want only the rejection by another cluster to be reported")
	}
}

func TestFormerMemberJoinsOnlyItsCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		control := node(t, "control", cluster.Control, 1)
		n, r, _, _ := newNewcomer(t, control) // Without hosts, a new node founds a cluster immediately.
		r.former = "old"
		done := make(chan error, 1)
		go func() { done <- n.Wait(t.Context()) }()
		synctest.Wait()
		if !strings.Contains(n.Waiting(), "raftmetrics recover") {
			t.Errorf("Waiting=%q, want what the operator can do", n.Waiting())
		}
		if n.FoundAlone() == nil || n.Adopt(offer(t, "new", control)) == nil || r.membership.ClusterID != "" {
			t.Fatalf("it accepted another cluster: %+v", r.membership)
		}
		if err := errors.Join(n.Adopt(offer(t, "old", control)), <-done); err != nil {
			t.Error(err)
		}
	})
}
