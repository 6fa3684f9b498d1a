package model

import (
	"slices"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
)

// quorumWithout returns the nodes that belong to a quorum of every Raft group, wherever its replicas are: all nodes but
// one, if they are fit and reach each other.
func (w *world) quorumWithout(isUnfit func(part string) bool) []*fleet.Node {
	if len(w.Nodes) < replicas {
		return w.nodesWithout(isUnfit)
	}
	inQuorum := map[string]bool{}
	for _, spare := range w.Nodes {
		isMissing := func(n *fleet.Node) bool {
			cutFrom := w.faultOf(n.Name).cutFrom
			return isUnfit(n.Name) || (cutFrom != "" && cutFrom != spare.Name)
		}
		if others := w.Others(spare); !slices.ContainsFunc(others, isMissing) {
			for _, n := range others {
				inQuorum[n.Name] = true
			}
		}
	}
	return w.nodesWithout(func(name string) bool { return !inQuorum[name] })
}

func (w *world) mayLackQuorum() bool { return len(w.quorumWithout(w.isDown)) == 0 }

func (w *world) lacksQuorum() bool {
	voters := w.nodesWithout(func(name string) bool { return w.isDown(name) && !w.faultOf(name).mayVote })
	return 2*len(voters) < len(w.Nodes)
}

// timelyNodes returns the nodes whose quorum commits entries within the deadlines of requests.
func (w *world) timelyNodes() []*fleet.Node {
	return w.quorumWithout(func(name string) bool { return w.isDown(name) || w.faultOf(name).late })
}

// writableNodes returns the nodes that must acknowledge writes. Three replicas can spare one full disk.
func (w *world) writableNodes() []*fleet.Node {
	full := len(w.Nodes) - len(w.nodesWithout(func(name string) bool { return w.faultOf(name).full }))
	if full > 1 || (full == 1 && len(w.Nodes) < replicas) {
		return nil
	}
	return w.timelyNodes()
}

func (w *world) mayRejectWrites() bool { return len(w.writableNodes()) == 0 }

// gateways returns the nodes that are best suited for requests.
func (w *world) gateways() []*fleet.Node {
	nodes := w.writableNodes()
	if len(nodes) == 0 {
		nodes = w.quorumWithout(w.isDown)
	}
	if len(nodes) == 0 {
		nodes = w.Nodes
	}
	isFaulty := func(n *fleet.Node) bool { return w.isFaulty(n.Name) }
	if sound := slices.DeleteFunc(slices.Clone(nodes), isFaulty); len(sound) > 0 {
		return sound
	}
	return nodes
}

func TestFaultsThatLeaveAQuorumAreNotExcused(t *testing.T) {
	f := func(wantQuorum, wantWritable string, faults ...fault) {
		t.Helper()
		w := &world{Fleet: &fleet.Fleet{Nodes: []*fleet.Node{{Name: "a"}, {Name: "b"}, {Name: "c"}}}, faults: faults}
		names := func(nodes []*fleet.Node) string {
			var all strings.Builder
			for _, n := range nodes {
				all.WriteString(n.Name)
			}
			return all.String()
		}
		quorum, writable := names(w.quorumWithout(w.isDown)), names(w.writableNodes())
		if quorum != wantQuorum || writable != wantWritable {
			t.Errorf("quorum %q and writable %q, want %q and %q", quorum, writable, wantQuorum, wantWritable)
		}
	}
	down := fault{part: "a", down: true}
	f("abc", "abc")
	f("bc", "bc", down, fault{part: "b"})
	f("bc", "bc", down, fault{part: "b", full: true})
	f("abc", "", fault{part: "a", full: true}, fault{part: "b", full: true})
	f("bc", "", down, fault{part: "b", late: true})
	f("bc", "bc", down, fault{part: "b", cutFrom: "a"})
	f("", "", down, fault{part: "b", cutFrom: "c"})
	f("", "", down, fault{part: "b", down: true})
	f("ab", "ab", fault{part: "a", cutFrom: "c"}, fault{part: "b", cutFrom: "c"})
}
