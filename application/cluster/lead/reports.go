package lead

import (
	"context"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// SilentAfter is how long a node may send no report before it counts as silent.
const SilentAfter = 3 * time.Second

// Reports is that of outbound.Node.
func (b *Balancer) Reports(context.Context) ([]outbound.HeardReport, error) {
	state := b.view.State()
	if state == nil || !b.checkLeading(state) {
		return nil, outbound.ErrNotProposed
	}
	clocks, agreed := b.clocks(state)
	b.mu.Lock()
	defer b.mu.Unlock()
	now := b.clock.Monotonic()
	reports := make([]outbound.HeardReport, 0, len(state.Nodes()))
	for _, n := range state.Nodes() {
		latest := b.mu.latest[n.ID()]
		report := outbound.HeardReport{
			Node: n.ID(), Age: now - b.mu.heard[n.ID()], Shards: latest.Shards, DiskFree: latest.DiskFree,
			Version: latest.Version, FormatLevel: latest.FormatLevel, Upkeep: latest.Upkeep,
			MakesBackups: latest.MakesBackups,
		}
		if agreed && latest.Clock != 0 && report.Age <= SilentAfter {
			report.ClockOffset = new(latest.Clock.Time().Add(report.Age).Sub(clocks.Now.Time()))
		}
		reports = append(reports, report)
	}
	return reports, nil
}

// checkLeading reports whether this node leads the meta group. When that changes, it forgets all reports, so a new
// leader counts the silence of every node from its own election.
func (b *Balancer) checkLeading(state *cluster.State) bool {
	leads := b.meta.LeadsMeta()
	b.mu.Lock()
	defer b.mu.Unlock()
	if leads != b.mu.leading {
		clear(b.mu.heard)
		clear(b.mu.latest)
	}
	b.mu.leading = leads
	if !leads {
		return false
	}
	now := b.clock.Monotonic()
	for _, n := range state.Nodes() {
		if _, ok := b.mu.heard[n.ID()]; !ok {
			b.mu.heard[n.ID()] = now
		}
	}
	return true
}

// haveAllStored reports whether every member has reported that it has stored the cluster state of epoch.
func (b *Balancer) haveAllStored(state *cluster.State, epoch uint64) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return !slices.ContainsFunc(state.Nodes(), func(n cluster.Node) bool { return b.mu.latest[n.ID()].Epoch < epoch })
}

// silence returns the time since the node's last report, or 0 if this node does not know.
func (b *Balancer) silence(id cluster.NodeID) time.Duration {
	b.mu.Lock()
	defer b.mu.Unlock()
	heard, ok := b.mu.heard[id]
	if !ok {
		return 0
	}
	return b.clock.Monotonic() - heard
}

// Silent reports whether the node has not reported for a while. It is valid on the meta group's leader only.
func (b *Balancer) Silent(id cluster.NodeID) bool { return b.silence(id) > SilentAfter }

// isLost reports whether the node has not reported for so long that its replicas are replaced.
func (b *Balancer) isLost(id cluster.NodeID) bool { return b.silence(id) > b.repairAfter }

// isUnheard reports whether the node is silent or has never reported to this leader. Such a node may be dead, or may
// never have started.
func (b *Balancer) isUnheard(id cluster.NodeID) bool {
	b.mu.Lock()
	_, reported := b.mu.latest[id]
	b.mu.Unlock()
	return !reported || b.Silent(id)
}

// reported returns what the node's last report says of its replica of the group. Reports have no status of the meta
// group, but it has a leader: this node.
func (b *Balancer) reported(id cluster.NodeID, group cluster.RaftGroup) (status outbound.ShardStatus, corrupt bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	latest := b.mu.latest[id]
	corrupt = slices.ContainsFunc(latest.Corrupt, func(c outbound.CorruptReplica) bool { return c.Group == group })
	if group.Meta {
		return outbound.ShardStatus{Serving: true}, corrupt
	}
	for _, s := range latest.Shards {
		if s.Shard == group.Shard {
			status = s
		}
	}
	return status, corrupt
}

// Clocks returns what this node has heard of the time. It returns false if it does not lead the meta group, or if no
// majority of the nodes has reported to it yet.
func (b *Balancer) Clocks() (heard outbound.HeardClocks, ok bool) {
	state := b.view.State()
	if state == nil || !b.checkLeading(state) {
		return heard, false
	}
	return b.clocks(state)
}

// clocks computes the median of the clocks of all live nodes, so a few that are wrong do not change it.
func (b *Balancer) clocks(state *cluster.State) (heard outbound.HeardClocks, ok bool) {
	// If half of the clocks differ from the others, the half that is closer to the retention time is right.
	retention := b.replies.Times().Retention.At
	b.mu.Lock()
	defer b.mu.Unlock()
	now := b.clock.Monotonic()
	var clocks []metric.Timestamp
	for _, n := range state.Nodes() {
		report, reported := b.mu.latest[n.ID()]
		if age := now - b.mu.heard[n.ID()]; reported && report.Clock != 0 && age <= SilentAfter {
			clocks = append(clocks, report.Clock+metric.Timestamp(age.Microseconds()))
			heard.Witness.Agree += report.Witness.Agree
			heard.Witness.Differ += report.Witness.Differ
		}
	}
	if len(clocks) <= len(state.Nodes())/2 {
		return outbound.HeardClocks{}, false
	}
	heard.Now, heard.Late = metric.MedianTimes(clocks)
	if retention != 0 && heard.Late-retention < retention-heard.Now {
		heard.Now = heard.Late
	}
	return heard, true
}
