package outbound

import (
	"time"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// NodeReport is the heartbeat that each node sends to the meta group's leader about once a second.
type NodeReport struct {
	Node        cluster.NodeID
	Incarnation cluster.Incarnation
	Key         cluster.NodeKey // by which the node proved its identity
	Role        cluster.Role
	// Address is the address at which the node wants to be reached. The leader ignores it if Epoch is old: the address
	// may have been changed since.
	Address string
	// Epoch is the epoch of the cluster state that the node has stored.
	Epoch uint64
	// Settled lists the Raft groups led by this node whose configuration matches their placement.
	Settled []SettledGroup
	// Corrupt lists the replicas of this node whose data is corrupt or lost. They are replaced under new ids.
	Corrupt []CorruptReplica
	// Shards is the status of the node's replicas, for display.
	Shards []ShardStatus
	// Clock is the time of the node's wall clock, or 0 if the node does not report it.
	Clock metric.Timestamp
	// DiskFree is how many bytes are free on the disk of the node's data, for display. It is nil if unknown.
	DiskFree *int64
	// Upkeep is the state of the work on the node's sealed files, for display.
	Upkeep cluster.Upkeep
	// MakesBackups says that the node has a schedule of backups.
	MakesBackups bool
	// Version is the program's version, for display, and FormatLevel the highest level of formats that it reads.
	Version     string
	FormatLevel cluster.FormatLevel
	// Relocations lists the nodes that the reporting one reaches only at other addresses than those in the cluster
	// state.
	Relocations []Relocation
	// Witness is what clients' own timestamps say about the cluster time.
	Witness Witness
	// Confirmed is the time that an operator has confirmed through this node since its last report, or 0: cut-offs of
	// retention follow it from now on.
	Confirmed metric.Timestamp
}

// Witness counts recent samples that came with timestamps of their clients. Samples older than the retention time say
// nothing about the present and are not counted, except for those that a new cluster rejects as too old.
type Witness struct {
	Agree  uint64 // about as new as the cluster time
	Differ uint64 // older
}

// Relocation is a member that responds at another address than the one in the cluster state.
type Relocation struct {
	Node    cluster.NodeID
	Address string
	Lasting bool // it has been so for longer than a restart takes
}

// SettledGroup identifies a Raft group whose configuration has reached its placement of Epoch.
type SettledGroup struct {
	Group cluster.RaftGroup
	Epoch uint64
}

// CorruptReplica identifies a node's replica by its Raft group and the epoch of the group's placement. The epoch
// keeps a late report from being applied to the replica that has replaced the corrupt one.
type CorruptReplica struct {
	Group cluster.RaftGroup
	Epoch uint64
}

// ReportReply is the response of the meta group's leader to a NodeReport.
type ReportReply struct {
	// State is the newest encoded cluster state, or nil if the node already has it.
	State []byte
	// Silent lists the nodes that have not reported for a while, ascending.
	Silent []cluster.NodeID
	// Clock and ClockLate are HeardClocks.Now and Late. They are 0 until enough nodes have reported to the leader.
	Clock, ClockLate metric.Timestamp
	// Retention is zero if it is unknown, or the leader's version does not have it.
	Retention RetentionTime
	// Unreached reports that other nodes cannot open links to the reporting one.
	Unreached bool
}

// RetentionTime is the time from which cut-offs of retention are computed, see retain.Clock.
type RetentionTime struct {
	At    metric.Timestamp // 0: unknown
	Young bool             // the cluster is so new that the time may still be corrected backwards
}

// Times are what a node knows of the time at one moment. Each of them is 0 while it is unknown.
type Times struct {
	Cluster   metric.Timestamp // the cluster time, see HeardClocks.Now
	Late      metric.Timestamp // see HeardClocks.Late
	Retention RetentionTime
}

// Earliest returns the time from which cut-offs are computed: the earlier one of retention time and cluster time. It
// returns false if the cluster time is unknown.
func (t Times) Earliest() (metric.Timestamp, bool) {
	if t.Retention.At != 0 {
		return min(t.Cluster, t.Retention.At), t.Cluster != 0
	}
	return t.Cluster, t.Cluster != 0
}

// Latest returns the latest time that it may be as far as the cluster knows. It returns false if the cluster time is
// unknown.
func (t Times) Latest() (metric.Timestamp, bool) {
	return max(t.Cluster, t.Late, t.Retention.At), t.Cluster != 0
}

// HeardReport is what the meta group's leader knows of a node from its reports.
type HeardReport struct {
	Node cluster.NodeID
	// Age is the time since the node's last report. Without a report, it is the time since this leader was elected.
	Age time.Duration
	// Shards is the status of the node's replicas, or nil without a report.
	Shards []ShardStatus
	// DiskFree is how many bytes are free on the disk of the node's data, or nil if unknown.
	DiskFree *int64
	// ClockOffset is how far the node's clock is ahead of the cluster time, or nil if either is unknown.
	ClockOffset *time.Duration
	// Version is the version of the node's program, and FormatLevel the highest level of formats that it reads. They
	// are "" and 0 without a report.
	Version     string
	FormatLevel cluster.FormatLevel
	Upkeep      cluster.Upkeep // as reported
	// MakesBackups is false if it is unknown.
	MakesBackups bool
}

// HeardClocks is what the meta group's leader knows of the time.
type HeardClocks struct {
	// Now is the cluster time: the median of the clocks of all live nodes. If their number is even, it is one of the
	// two in the middle: the one closer to the retention time, or the earlier one if that is unknown.
	Now metric.Timestamp
	// Late is the later one of the two in the middle, or Now.
	Late    metric.Timestamp
	Witness Witness // of all live nodes
}
