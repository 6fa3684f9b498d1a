package outbound

import (
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// TaskObserver receives the failures of background tasks.
type TaskObserver interface {
	// TaskFailed reports that an action failed and will be retried. It must not block.
	TaskFailed(action string, err error)
}

// Observer receives the events of use cases, for the log. No method may block.
type Observer interface {
	TaskObserver

	// JoinWaiting reports each new reason why this node belongs to no cluster yet.
	JoinWaiting(self cluster.Node, reason string)
	// DiskSpaceWaiting reports, about once a minute, that this node cannot open its data for lack of disk space.
	DiskSpaceWaiting(reason string)
	// NodeUnreachable reports that other nodes cannot connect to this one, with advice for the operator.
	NodeUnreachable(advice string)
	// NodeReachable reports that they can connect to it again.
	NodeReachable(address string)
	// NodeRelocated reports that this node, as the meta group's leader, has changed a member's address.
	NodeRelocated(node cluster.Node, address string)
	// NodeNotFound reports why no node responded at an address that was to be added. Clients do not get the reason.
	NodeNotFound(address string, err error)

	// FlushFailed reports a failed flush. It is retried; after a Corrupt error once a minute, because the cluster may
	// replace the replica.
	FlushFailed(id shard.ID, err error)
	// CompactionFailed reports a failed compaction, which is retried like a flush.
	CompactionFailed(id shard.ID, err error)
	// FlushesAbandoned reports how many shards a stop did not flush in time. The next start replays their logs.
	FlushesAbandoned(shards int)

	// RuleFilesFailed reports that stored rule files do not load, and again if they change and still do not.
	RuleFilesFailed(err error)
	// RuleGroupWaits reports that a group's evaluations are postponed: once for clients, and once for other groups.
	RuleGroupWaits(group rule.Key, w rule.Wait)

	// BackupEnded reports a scheduled backup that began at the given time, with its error if it failed.
	BackupEnded(began time.Time, err error)
}
