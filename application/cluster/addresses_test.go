package cluster_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// moveTo gives a running node another address, of which it knows nothing itself.
func (w *world) moveTo(name, address string) {
	n := w.nodes[name]
	delete(w.nodes, name)
	n.name, w.nodes[address] = address, n
	w.order[slices.Index(w.order, name)] = address
}

func (w *world) wantAddresses(want ...string) {
	w.t.Helper()
	var got []string
	for _, n := range w.newest().Nodes() {
		got = append(got, n.Address())
	}
	if !slices.Equal(got, want) {
		w.t.Errorf("the cluster has the addresses %q, want %q", got, want)
	}
}

func TestANodeThatMovedIsFound(t *testing.T) {
	for _, name := range []string{control, worker2} { // the meta group's leader, and another node
		t.Run(name, func(t *testing.T) {
			w := trio(t)
			moved := strings.Replace(name, ":1", ":2", 1)
			w.moveTo(name, moved)
			w.turns(3) // as long as a restart takes
			if w.relocated != 0 {
				t.Fatal("the address was changed at once")
			}
			w.turns(10)
			if n, _ := w.newest().Node(w.nodes[moved].node().ID()); n.Address() != moved || w.relocated != 1 {
				t.Errorf("the cluster has %s at %s after %d changes", n.ID(), n.Address(), w.relocated)
			}
			for _, node := range w.nodes[worker1].overview().Nodes {
				if node.State != inbound.NodeAlive {
					t.Errorf("node %s is %s", node.Node.ID(), node.State)
				}
			}
			if w.nodes[moved].host.IsUnreached {
				t.Error("the node says that others do not reach it")
			}
		})
	}
}

// TestAllNodesMoved gives one control node the new addresses. The others learn them from it.
func TestAllNodesMoved(t *testing.T) {
	w := trio(t)
	w.moveTo(control, "control:2")
	w.moveTo(worker1, "worker-1:2")
	w.moveTo(worker2, "worker-2:2")
	c := w.nodes["control:2"]
	c.hosts = []string{"worker-1:2", "worker-2:2"}
	c.begin(c.founding, c.view.State())
	w.turns(20)
	w.wantAddresses("control:2", "worker-1:2", "worker-2:2")
	for _, name := range w.order {
		if got := statesOf(w.nodes[name].overview()); !slices.Equal(got,
			[]inbound.NodeState{"alive", "alive", "alive"}) {
			t.Errorf("%s shows the nodes as %v", name, got)
		}
	}
}

func TestANodeThatOthersDoNotReachKnows(t *testing.T) {
	w := trio(t)
	n := w.nodes[worker2]
	n.walled = true
	w.turns(3)
	if n.host.IsUnreached {
		t.Error("it is reported at once")
	}
	w.turns(5)
	if !n.host.IsUnreached || w.nodes[worker1].host.IsUnreached {
		t.Errorf("worker 2 is unreached: %v, worker 1: %v", n.host.IsUnreached, w.nodes[worker1].host.IsUnreached)
	}
	n.walled = false
	w.turns(3)
	if n.host.IsUnreached {
		t.Error("it is not reported that it is reached again")
	}
}

func TestALeaderThatOthersDoNotReachKnows(t *testing.T) {
	w := trio(t)
	w.nodes[control].walled = true
	w.turns(30)
	if !w.nodes[control].host.IsUnreached {
		t.Error("no node reports to the leader, and it does not know why")
	}
	w.nodes[control].walled = false
	w.turns(3)
	if w.nodes[control].host.IsUnreached {
		t.Error("it does not know that it is reached again")
	}
}

// TestAnOperatorMovesANode sets a node's new address. It stays, although the node advertised another one when it
// started.
func TestAnOperatorMovesANode(t *testing.T) {
	w := trio(t)
	w.moveTo(worker2, "worker-2:2")
	a := w.nodes[worker1].admin
	added, err := a.AddNode(t.Context(), "worker-2:2")
	if err != nil || added.New || added.Node.Address() != "worker-2:2" {
		t.Fatalf("AddNode=%+v, %v", added, err)
	}
	w.turns(10)
	w.wantAddresses(control, worker1, "worker-2:2")
	w.nodes["worker-2:2"].walled = true
	_, err = a.AddNode(t.Context(), "worker-2:2")
	if err != nil {
		t.Errorf("the same address again: %v", err)
	}
}

// TestASingleNodeGrows has a node start again as a control node, with data, and four workers.
func TestASingleNodeGrows(t *testing.T) {
	w := newWorld(t)
	c := w.start(control, cluster.Control)
	w.quiet()
	c.role = cluster.Embedded
	c.begin(c.founding, c.view.State())
	w.turns(2)
	if n, _ := w.newest().Node(c.node().ID()); n.Role() != cluster.Embedded {
		t.Fatalf("the single node is called %s", n.Role())
	}
	workers := []string{worker1, worker2, worker3, "worker-4:1"}
	for _, name := range workers {
		w.start(name, cluster.Worker)
	}
	c.role, c.hosts = cluster.Control, workers
	c.begin(c.founding, c.view.State())
	s := w.quiet()
	if n, _ := s.Node(c.node().ID()); n.Role() != cluster.Control || len(s.ShardsOn(n.ID())) != 0 {
		t.Errorf("the first node is called %s and holds %d shards, want control and none",
			n.Role(), len(s.ShardsOn(n.ID())))
	}
	for _, name := range workers {
		if got := len(s.ShardsOn(w.nodes[name].node().ID())); got != 6 {
			t.Errorf("%s holds %d shards, want 6", name, got)
		}
	}
}
