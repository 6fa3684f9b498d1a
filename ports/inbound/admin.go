package inbound

import (
	"context"
	"io"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// NodeState is the state of a node as the meta group's leader sees it or, without a leader, as the serving node does.
type NodeState string

// The node states.
const (
	NodeAlive    NodeState = "alive"
	NodeSilent   NodeState = "silent"   // has not reported for a while, or does not respond
	NodeDraining NodeState = "draining" // alive, and moves its replicas away before it is removed
	NodeUnknown  NodeState = "unknown"  // there is no leader, and this node has not called that one yet
)

// NodeOverview describes one member of the cluster.
type NodeOverview struct {
	Node      cluster.Node
	State     NodeState
	LastHeard time.Duration  // since the node's last report or response; meaningless if State is NodeUnknown
	DiskFree  *int64         // bytes free on the disk of the node's data, as last reported; nil if unknown
	Upkeep    cluster.Upkeep // as last reported
	// ClockOffset is how far the node's clock is ahead of the cluster time, the median of all; nil if unknown.
	ClockOffset *time.Duration
	Version     string // of the node's program, as last reported; "" if unknown
	// MakesBackups says that the node has reported a schedule of backups.
	MakesBackups bool
	// Problems has the messages of the problems that degrade the node, by code; none if unknown.
	Problems map[string]string
	// CutFrom lists the live nodes to which the node has no working link.
	CutFrom []cluster.NodeID
	// DiskFailed says that the node's disk has stalled, or is much slower than the others.
	DiskFailed bool
	// Hung says that a step other than maintenance is overdue on the node.
	Hung bool
}

// MetaOverview describes the meta group.
type MetaOverview struct {
	Leader  cluster.NodeID // zero if no leader is known
	Members []cluster.Replica
}

// ReplicaRole is the role of a replica in its Raft group.
type ReplicaRole string

// The replica roles.
const (
	ReplicaVoter     ReplicaRole = "voter"
	ReplicaLearner   ReplicaRole = "learner"   // receives the log but does not vote yet
	ReplicaDeparting ReplicaRole = "departing" // not in the placement any more, but not removed yet
)

// ReplicaOverview describes one replica of a shard, as its node last reported it.
type ReplicaOverview struct {
	Replica  cluster.Replica
	Role     ReplicaRole
	Reported bool // the fields below are known
	Leader   bool
	Term     uint64
	Commit   uint64
	Applied  uint64
	Lag      uint64 // number of entries that the leader has committed and this replica has not applied
}

// ShardOverview describes one shard.
type ShardOverview struct {
	Shard    shard.ID
	Leader   cluster.NodeID // zero if no leader is known
	Epoch    uint64         // of the placement
	Settled  bool           // the Raft configuration matches the placement
	Replicas []ReplicaOverview
}

// ClusterOverview describes the whole cluster as one node knows it.
type ClusterOverview struct {
	ClusterID string
	Epoch     uint64
	Nodes     []NodeOverview // ascending by id
	Meta      MetaOverview
	Shards    []ShardOverview // ascending
	Retention metric.RetentionPolicy
	// FormatLevel is the level whose formats the cluster writes.
	FormatLevel cluster.FormatLevel
}

// AddedNode is the result of Cluster.AddNode.
type AddedNode struct {
	Node cluster.Node
	New  bool // false: it was a member already
	// Warnings say what the operator should do next.
	Warnings []string
}

// Removal is the result of Cluster.RemoveNode.
type Removal struct {
	Gone     bool // the node is not a member any more
	Replicas int  // number of replicas that it still has to move away
}

// Rebalance is the result of Cluster.Rebalance.
type Rebalance struct {
	Moves    []cluster.Move // started by this call
	UnderWay int            // number of placements that have not settled yet, including the new ones
}

// KeyChange is the result of Cluster.ChangeKey.
type KeyChange struct {
	// Pending reports that the former key is still accepted, because some nodes have not stored the new one.
	Pending bool
	// WaitsFor lists the unreachable nodes. The change ends when they respond or are removed.
	WaitsFor []cluster.NodeID
}

// RetentionBacklog describes samples that are kept only because the cluster's clocks have jumped, or have not been
// confirmed since the cluster was down.
type RetentionBacklog struct {
	// ClusterTime is what the clocks show, and RetentionTime the time by which samples are deleted until then.
	ClusterTime, RetentionTime metric.Timestamp
	// Spans has what would be deleted by the cluster time, for each rule of the policy, and last for all other metrics.
	// Rules by which nothing would be deleted are missing.
	Spans []BacklogSpan
	// Unmatched has the patterns of the rules that apply to no metric.
	Unmatched []string
	// Hidden has the rules that would keep metrics longer than the earlier rule that applies to them.
	Hidden []metric.HiddenRule
	// Partial reports that there was no time to count all samples: there are more.
	Partial bool
	// Estimated reports that a size limit applies, which may take more or fewer days than Spans has.
	Estimated bool
	// OverSize has the days that are estimated not to fit the size limit, or is nil.
	OverSize *ExpiringDays
}

// ExpiringDays are the days from First to Last.
type ExpiringDays struct{ First, Last archive.Day }

// BacklogSpan is a part of a RetentionBacklog. Samples of exemplars and metadata go too, but are not counted.
type BacklogSpan struct {
	Pattern  string // of the rule, "" for all other metrics
	Keep     time.Duration
	From, To metric.Timestamp // without To
	Samples  int64
	Metrics  []ExpiringMetric // those that lose most samples first
}

// ExpiringMetric is a metric with the number of samples that it loses.
type ExpiringMetric struct {
	Name    string
	Samples int64
}

// ReplicaVerification is one replica's result in Storage.Verify.
type ReplicaVerification struct {
	Node    cluster.NodeID
	Digest  []byte // nil if the replica did not respond
	Failure string // human-readable reason why it did not respond
}

// VerificationResult is the result of a comparison of replicas.
type VerificationResult string

// The results. An unreachable replica is not a sign of corruption, so it never causes ReplicasDifferent.
const (
	ReplicasEqual      VerificationResult = "equal"      // all replicas returned the same digest
	ReplicasDifferent  VerificationResult = "different"  // two replicas hold different content
	ReplicasIncomplete VerificationResult = "incomplete" // some did not respond, the others have the same digest
)

// ShardVerification compares the replicas of a shard.
type ShardVerification struct {
	Shard    shard.ID
	Index    uint64 // log index at which the digests were taken; 0 if no replica responded
	Result   VerificationResult
	Replicas []ReplicaVerification
	// Days are those on which replicas differ, ascending.
	Days []archive.Day
}

// Verification compares the replicas of all shards.
type Verification struct {
	Result VerificationResult  // ReplicasDifferent if one shard's is, else ReplicasIncomplete if one shard's is
	Shards []ShardVerification // ascending
	// TimedOut says that the time ran out before some replica's digest was complete. A longer deadline may help.
	TimedOut bool
}

// Cluster shows and changes the cluster: its nodes, the key that they share, the formats that they write, and how long
// samples are kept. It works on every node. Methods that change something return Unavailable (no_leader) if the meta
// group has no leader, and those that are about nodes and keys Conflict (single_node) on a node that runs without a
// cluster.
type Cluster interface {
	// Overview combines what this node knows with the reports that the meta group's leader has received. If no leader
	// responds, that part is missing. It returns Unavailable (not_adopted) on a node without a cluster.
	Overview(ctx context.Context) (ClusterOverview, error)

	// AddNode adopts the waiting node at address, host:port. It is idempotent. It returns Conflict (other_cluster,
	// node_exists) if the node cannot be adopted, Conflict (cluster_secret_missing) if the nodes have no secret of
	// their own, and Unavailable (no_node) for everything that is not a node, whatever responds there.
	AddNode(ctx context.Context, address string) (AddedNode, error)
	// RemoveNode starts to move the node's replicas away and returns at once. The node is removed when it has none
	// left. Callers may repeat the call to follow the progress. It returns Conflict (last_node) if no other node
	// would remain.
	RemoveNode(ctx context.Context, id cluster.NodeID) (Removal, error)
	// Rebalance starts as many moves as may run at once to balance the cluster. The cluster does the same by itself,
	// but later.
	Rebalance(ctx context.Context) (Rebalance, error)

	// Upgrade switches on the highest format level that a member can read, and returns it. It changes nothing if that
	// is on. It returns Conflict (version_behind) if another member cannot read it, and Unavailable if the meta group
	// has no leader (no_leader) or has not heard of any node's version yet (versions_unknown). Earlier versions cannot
	// be started afterwards.
	Upgrade(ctx context.Context) (cluster.FormatLevel, error)
	// ChangeKey replaces the key by a random one and returns when the former is not accepted any more, or when that
	// takes long. While a change is pending, a further call joins it. No request of a client fails meanwhile. It
	// returns Unavailable (no_leader) if the meta group has no leader, and Conflict (single_node) on a node that runs
	// without a cluster.
	ChangeKey(ctx context.Context) (KeyChange, error)

	// Retention returns the current policy or, without a leader, the one that this node knows. It returns Unavailable
	// (not_adopted) on a node without a cluster.
	Retention(ctx context.Context) (metric.RetentionPolicy, error)
	// SetRetention replaces the policy and returns once all shards follow it: samples that it does not keep are deleted
	// permanently, and samples that it keeps are accepted from then on. It is idempotent. It returns Invalid for an
	// invalid policy, Unavailable (no_leader) if the meta group has no leader, and Unavailable (retention_pending) if
	// the policy was replaced but some shards do not follow it yet.
	SetRetention(ctx context.Context, policy metric.RetentionPolicy) error
	// Backlog counts what Confirm would delete, for at most 10 seconds. It returns Unavailable (time_unknown) if this
	// node does not know the cluster time. Unless without is zero, it counts as if that node had been removed, and
	// returns NotFound (unknown_node) if it is no member.
	Backlog(ctx context.Context, without cluster.NodeID) (RetentionBacklog, error)
	// Expiring counts, as Backlog does, what a new policy would delete at once. Its spans begin with the first sample.
	Expiring(ctx context.Context, policy metric.RetentionPolicy) (RetentionBacklog, error)
	// Confirm lets retention follow the clocks, if these show clusterTime or a little more. It returns once all shards
	// have deleted the backlog. It returns Conflict (time_not_confirmed) if the clocks show something else, and
	// Unavailable (no_leader, retention_pending) if the meta group has no leader or some shards have not done so yet.
	// It also makes all current replicas count towards the size limit, as SetRetention does.
	Confirm(ctx context.Context, clusterTime metric.Timestamp) error
}

// Storage flushes, verifies and backs up what the cluster's nodes store. It works on every node.
type Storage interface {
	// Flush returns once every node has flushed and compacted what it had applied when it received the request. It
	// returns Unavailable (not_flushed), which names the nodes that failed.
	Flush(ctx context.Context) error
	// Verify compares the digests of all replicas of every shard at one entry of the shard's log. It takes time in
	// proportion to the data that is not sealed. A shard or replica that fails is part of the result, not an error.
	Verify(ctx context.Context) (Verification, error)
	// WriteBackup writes a backup of all shards to to. Each shard's part has every sample that was acknowledged
	// before the call. Nothing is written before the first shard's snapshot is ready; if that takes long, an empty
	// write says that the backup has begun. After an error the backup is incomplete, which its readers detect.
	// It returns Exhausted (backup_running) while this node makes another one,
	// and Unavailable (no_replica) if no replica of a shard responds.
	WriteBackup(ctx context.Context, to io.Writer) error
	// WriteIncrement is like WriteBackup, but writes what a client needs for an incremental backup beyond its base.
	WriteIncrement(ctx context.Context, base shard.Base, to io.Writer) error
}
