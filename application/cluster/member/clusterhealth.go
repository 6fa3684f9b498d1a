package member

import (
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/application/health"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

var _ health.ClusterStatus = (*Heartbeat)(nil)

// repairMax is how long repairs may take, after RepairAfter, before they are overdue.
const repairMax = time.Minute

// repair is a shard that misses live replicas, or whose placement is changing.
type repair struct {
	epoch uint64        // of the placement
	since time.Duration // monotonic
	began time.Time
}

// Silent reports whether the meta group's leader, at its last reply, had not received a report of the node for a while.
// Without a leader it reports whether this node cannot reach it.
func (h *Heartbeat) Silent(id cluster.NodeID) bool {
	if !h.HasLeader() && id != h.Self.Node {
		if reachable, _, known := h.Locator.Contact(id); known {
			return !reachable
		}
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Contains(h.mu.silent, id)
}

// Cluster implements health.ClusterStatus.
func (h *Heartbeat) Cluster() string {
	if state := h.View.State(); state != nil {
		return state.Blueprint().ClusterID
	}
	return ""
}

// Rejection implements health.ClusterStatus: it returns the leader's message.
func (h *Heartbeat) Rejection() string {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.mu.rejection
}

// Bypassed implements health.ClusterStatus.
func (h *Heartbeat) Bypassed() bool { return len(h.Locator.Severed()) > 0 }

// Impeded implements health.ClusterStatus. A shard is impeded if this node does not reach its leader, which others
// follow. Otherwise one with a voter on this node is impeded if that voter knows no leader, and any other if it has
// lost its majority, or if this node reaches no other member of the meta group.
func (h *Heartbeat) Impeded(own []outbound.ShardStatus) []shard.ID {
	state := h.View.State()
	if state == nil {
		return nil
	}
	lost, cutOff, severed := state.WithoutQuorum(h.Silent), h.isCutOff(), h.Locator.Severed()
	var impeded []shard.ID
	for i := range state.Blueprint().Shards.Count() {
		id := shard.ID(i)
		at := slices.IndexFunc(own, func(s outbound.ShardStatus) bool { return s.Shard == id })
		_, isSevered := severed[id]
		switch {
		case isSevered:
			impeded = append(impeded, id)
		case at >= 0 && own[at].Serving:
		case at >= 0 && !own[at].Learner, cutOff, slices.Contains(lost, id):
			impeded = append(impeded, id)
		}
	}
	return impeded
}

func (h *Heartbeat) isCutOff() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.mu.failedRounds >= failedRoundsMax
}

// Placed implements health.ClusterStatus.
func (h *Heartbeat) Placed() (placed []shard.ID) {
	for i := range h.ShardCount() {
		if _, here := h.View.State().Shard(shard.ID(i)).On(h.Self.Node); here {
			placed = append(placed, shard.ID(i))
		}
	}
	return placed
}

// ShardCount implements health.ClusterStatus.
func (h *Heartbeat) ShardCount() int {
	if state := h.View.State(); state != nil {
		return state.Blueprint().Shards.Count()
	}
	return 0
}

// SilentNodes returns the members that are Silent.
func (h *Heartbeat) SilentNodes() (silent []cluster.NodeID) {
	state := h.View.State()
	if state == nil {
		return nil
	}
	for _, n := range state.Nodes() {
		if h.Silent(n.ID()) {
			silent = append(silent, n.ID())
		}
	}
	return silent
}

// UnderReplicated implements health.ClusterStatus.
func (h *Heartbeat) UnderReplicated() []shard.ID {
	state := h.View.State()
	if state == nil {
		return nil
	}
	return state.UnderReplicated(h.Silent)
}

// Overdue implements health.ClusterStatus: it returns the shards whose repair takes longer than RepairAfter and
// repairMax, ascending, and the time when the first of these repairs began.
func (h *Heartbeat) Overdue() (ids []shard.ID, since time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	now := h.Clock.Monotonic()
	for id, r := range h.mu.repairs {
		if now-r.since <= h.RepairAfter+repairMax {
			continue
		}
		ids = append(ids, id)
		if since.IsZero() || r.began.Before(since) {
			since = r.began
		}
	}
	slices.Sort(ids)
	return ids, since
}

// watchRepairs records since when each shard needs a repair.
func (h *Heartbeat) watchRepairs() {
	state := h.View.State()
	under := state.UnderReplicated(h.Silent)
	now, wall := h.Clock.Monotonic(), h.Clock.Now()
	repairs := map[shard.ID]repair{}
	h.mu.Lock()
	defer h.mu.Unlock()
	for i := range state.Blueprint().Shards.Count() {
		id := shard.ID(i)
		p := state.Shard(id)
		_, missing := slices.BinarySearch(under, id)
		if !missing && p.Settled {
			continue
		}
		r, known := h.mu.repairs[id]
		// A new change of a placement restarts the time, unless replicas have been missing all along.
		if !known || !missing && r.epoch != p.Epoch {
			r.since, r.began = now, wall
		}
		r.epoch = p.Epoch
		repairs[id] = r
	}
	h.mu.repairs = repairs
}

// CountNodes counts the members by their state. One that is unreachable does not count as draining.
func (h *Heartbeat) CountNodes() (alive, unreachable, draining int) {
	for _, n := range h.View.State().Nodes() {
		switch {
		case h.Silent(n.ID()):
			unreachable++
		case n.Draining():
			draining++
		default:
			alive++
		}
	}
	return alive, unreachable, draining
}
