package ownership

import (
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/hang"
)

// HangHoldDown is how long a node whose steps have returned still leaves its work to the others. It catches up
// meanwhile.
const HangHoldDown = 30 * time.Second

// HangDetector decides whether a node gives up its work, from its own late steps and the reports of its peers.
type HangDetector struct {
	Self cluster.NodeID

	heldUntil time.Duration // monotonic
}

// Observe returns the field Resigned of the node's Status. now is monotonic.
func (d *HangDetector) Observe(now time.Duration, own hang.Steps, reports Reports) bool {
	overdue := own.Overdue()
	urgency := overdue.Urgency()
	if urgency > hang.Maintenance {
		d.heldUntil = now + HangHoldDown
	}
	if now >= d.heldUntil {
		return false
	}
	standIns := 0
	for _, r := range reports.Live {
		switch {
		case r.Node == d.Self:
		case sharesLateReplication(overdue, r.Steps):
			return false
		case canStandIn(r, urgency):
			standIns++
		}
	}
	if 2*standIns > reports.Members() {
		return true
	}
	d.heldUntil = 0 // A node that returned early because it was needed stays.
	return false
}

// sharesLateReplication reports whether two nodes are late in the same step of one Raft group, as for a slow entry.
func sharesLateReplication(own, peer hang.Steps) bool {
	return slices.ContainsFunc(own, func(a hang.Step) bool {
		isSame := func(b hang.Step) bool { return a.Kind == b.Kind && a.Subject == b.Subject }
		return a.Kind.Class() == hang.Replication && slices.ContainsFunc(peer, isSame)
	})
}

// canStandIn reports whether a peer can take the work of a node whose hang has this urgency. A peer that has resigned
// for a lesser reason returns when it learns of hung replication.
func canStandIn(peer Report, urgency hang.Class) bool {
	if peer.Disk.State == DiskFailed {
		return false
	}
	if urgency == hang.Replication {
		return peer.Steps.Urgency() < hang.Replication
	}
	return !peer.Resigned && peer.Steps.Urgency() == hang.Maintenance
}

// stepOf has the kind of step that does each kind of task. The other tasks have no loop that is watched.
var stepOf = map[Kind]hang.Kind{
	Target: hang.Scraper, FailingTarget: hang.Scraper, RecordingGroup: hang.RuleGroup, AlertingGroup: hang.RuleGroup,
	Router: hang.Router,
}

// hangsIn reports whether a loop that does such tasks hangs on the node. That counts even if it has not resigned.
func (n *node) hangsIn(t Task) bool {
	if len(n.Steps) == 0 {
		return false
	}
	kind, isWatched := stepOf[t.Kind]
	return isWatched && n.Steps.IsOverdue(kind)
}

// hasHungReplication reports whether an apply or a Raft step is overdue.
func hasHungReplication(steps hang.Steps) bool { return steps.Overdue().Urgency() == hang.Replication }

func (n *node) isImpaired() bool { return n.Disk.State == DiskFailed || n.Resigned }

// HungReplicaNodes returns the live nodes on which the replica of a shard may hang.
func (r Reports) HungReplicaNodes() (nodes []cluster.NodeID) {
	for i := range r.Live {
		if n := &r.Live[i]; hasHungReplication(n.Steps) || n.Steps.IsOverdue(hang.Flush) {
			nodes = append(nodes, n.Node)
		}
	}
	return nodes
}

// IsImpaired reports whether a live node leaves leadership, tasks and reads to the others, because its disk has failed
// or a step hangs.
func (v *View) IsImpaired(id cluster.NodeID) bool {
	n := v.find(id)
	return n != nil && n.isImpaired()
}

// IsHung reports whether a step other than maintenance is overdue on a live node.
func (v *View) IsHung(id cluster.NodeID) bool {
	n := v.find(id)
	return n != nil && n.Steps.Overdue().Urgency() > hang.Maintenance
}

// Hang is an overdue step of a node.
type Hang struct {
	Node cluster.NodeID
	hang.Step
	// Unreplaced is set if the step is no maintenance, and no other node has taken over its work.
	Unreplaced bool
}

// Hangs returns the overdue steps of the live nodes.
func (v *View) Hangs() (hangs []Hang) {
	for i := range v.nodes {
		n := &v.nodes[i]
		for _, s := range n.Steps.Overdue() {
			hangs = append(hangs, Hang{Node: n.Node, Step: s, Unreplaced: v.isUnreplaced(n, s.Kind)})
		}
	}
	return hangs
}

func (v *View) isUnreplaced(n *node, step hang.Kind) bool {
	switch step {
	case hang.Apply, hang.Raft, hang.Flush:
		return !n.Resigned || slices.Contains(v.HungShortage.Nodes, n.Node)
	case hang.RuleGroup, hang.Scraper, hang.Router:
		for kind, does := range stepOf {
			if does == step && v.hasOrphan(n, kind) {
				return true
			}
		}
		return false
	default:
		return false
	}
}

// hasOrphan reports whether a node has a task of this kind whose best candidate hangs in it.
func (v *View) hasOrphan(n *node, kind Kind) bool {
	return slices.ContainsFunc(n.Inventory.IDs[kind], func(id uint64) bool {
		t := Task{Kind: kind, ID: id}
		best := v.bestConfigured(t, cluster.NodeID{})
		return best == nil || best.hangsIn(t)
	})
}
