package outbound

import (
	"context"
	"io"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/alerting/notification"
	"github.com/raftmetrics/raftmetrics/domain/alerting/routing"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/ownership"
	"github.com/raftmetrics/raftmetrics/domain/query/consistency"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/query/running"
	"github.com/raftmetrics/raftmetrics/domain/rangefunc"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/domain/target"
)

// Peers gives access to the nodes of the cluster.
type Peers interface {
	// At returns, at once, a handle for calls to a node. For this node's own id that is the node itself, so callers
	// need not distinguish local from remote.
	At(node cluster.NodeID) Node
}

// Node serves requests about itself and its own replicas. It does not forward commands.
//
// If it is another node, Propose, Claim and ProposeMeta return ErrNotProposed also if the node was certainly not
// reached, and ErrAmbiguous if the connection broke or ctx ended after the command may have been proposed. All other
// methods return Unavailable if the node was not reached or stopped responding, and any node does if it holds no
// replica of one of the shards. Report also returns Forbidden (not_a_member) if the node does not accept this one as a
// member of the cluster.
type Node interface {
	BatchProposer
	ShardQuerier
	ArchiveQuerier

	// Flush returns once everything that was acknowledged before the call is on disk in the node's replicas, and fully
	// compacted. A replica that cannot catch up within a second flushes what it has applied.
	Flush(ctx context.Context) error
	// DigestAt returns the digest of the shard's content as of the log entry with the given mark. The caller has
	// proposed that mark as a command to compare replicas at the same entry. DigestAt waits until the entry is applied.
	// It returns Unavailable (mark_unknown) if the entry did not arrive before ctx ended or its digest is no longer
	// kept, because the node restarted or newer marks came.
	DigestAt(ctx context.Context, id shard.ID, mark uint64) (ReplicaDigest, error)
	// TakeSnapshot passes use a new snapshot of the shard with its data. It has every write that was acknowledged by
	// any node before the call. Writes continue meanwhile. The data is valid until use returns. Only Index and Term of
	// the snapshot's state are set. It returns the error of use, or Unavailable if the shard has no leader.
	TakeSnapshot(ctx context.Context, id shard.ID, use func(ShardSnapshot, io.Reader) error) error
	// Shards returns the status of the node's replicas, as Replication does.
	Shards(ctx context.Context) ([]ShardStatus, error)

	// ReadManifest reads a manifest from the archive with the node's own mounts and credentials, and verifies it.
	ReadManifest(ctx context.Context, url string, v archive.Version) error

	// ProposeMeta replicates a command in the meta group, see MetaGroup.
	ProposeMeta(ctx context.Context, command []byte) (outcome []byte, err error)
	// Report records a node's report and returns what the node does not know yet. It returns ErrNotProposed if the
	// called node does not lead the meta group, NotFound (unknown_node) if the reporting node is not a member, and
	// Conflict (other_incarnation) if the member is known in another incarnation.
	Report(ctx context.Context, report NodeReport) (ReportReply, error)
	// Reports returns every member with its newest report, ascending by id. It returns ErrNotProposed if the called
	// node does not lead the meta group.
	Reports(ctx context.Context) ([]HeardReport, error)

	// Queries returns the node's running and recent client queries.
	Queries(ctx context.Context) (running.Report, error)
	// EndQuery ends the node's running queries of the request with this id and returns how many there were.
	EndQuery(ctx context.Context, id string) (ended int, err error)
	// Rules returns what the node knows of rules, and nothing if its version knows none.
	Rules(ctx context.Context) (rule.Report, error)
	// Targets returns what the node knows of the targets that it scrapes, and nothing if its version scrapes none.
	Targets(ctx context.Context) (target.Report, error)
	// Metrics returns the node's own metrics in Prometheus' text format.
	Metrics(ctx context.Context) ([]byte, error)
	// Ownership returns the node's own report and the newest ones that it has of other members. An inventory whose
	// digest is in known comes without its IDs. A node whose version has no reports yields one that is marked Legacy.
	Ownership(ctx context.Context, known []uint64) ([]ownership.Relayed, error)
	// TestAlert sends a test alert from the node to each of its receivers, and returns their responses. It returns
	// Conflict (no_receiver) if the node has none.
	TestAlert(ctx context.Context) ([]notification.Response, error)
	// Alerts returns the newest alerts of the rule groups that the node evaluates, and fails if its version has no
	// router. A snapshot whose digest is in known comes without its alerts.
	Alerts(ctx context.Context, known []uint64) ([]routing.Snapshot, error)
}

// ShardQuerier reads given shards. One node of the cluster offers it to the others for its own replicas, and the
// gateway for the shards of the whole cluster.
type ShardQuerier interface {
	// Partials returns the merged table of the samples that q selects in all of the shards. It never returns a
	// part of them: it returns Unavailable (no_leader, no_replica), with the detail shards, if some cannot be
	// read, and Timeout (stale) if some cannot be read fresh enough. See also consistency.Read.CompleteFrom.
	Partials(ctx context.Context, read consistency.Read, q aggregate.Query) (aggregate.Table, error)
	// Samples returns the samples that q selects in all of the shards, see ShardReader. Its errors are those of
	// Partials.
	Samples(ctx context.Context, read consistency.Read, q rawdata.Query) (rawdata.Result, error)
	// Pushdown returns the result of q for the series in all of the shards. Its errors are those of Samples.
	Pushdown(ctx context.Context, read consistency.Read, q rangefunc.Query) (rangefunc.Result, error)
	// Latest returns the newest selected sample of the metric in all of the shards, and whether there is one. Ties
	// are decided as in inbound.Queries. Its errors are those of Partials.
	Latest(
		ctx context.Context, read consistency.Read, name metric.Metric, matchers metric.Matchers,
	) (metric.Sample, bool, error)
	// ListSeries returns the items in all of the shards that l selects, as ShardReader does: one more than the limit if
	// there are more. Its errors are those of Partials.
	ListSeries(ctx context.Context, read consistency.Read, l metric.Listing) ([]string, error)
}

// ReplicaDigest is a hash of a replica's samples as of one entry of its log. Replicas that hold the same samples
// in the same order have equal digests, however they store them.
type ReplicaDigest struct {
	Index  uint64 // of the entry
	Digest []byte
}
