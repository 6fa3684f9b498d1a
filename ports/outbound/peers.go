package outbound

import (
	"context"
	"io"

	"github.com/raftmetrics/raftmetrics/domain/alerting/notification"
	"github.com/raftmetrics/raftmetrics/domain/alerting/routing"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/outbox"
	"github.com/raftmetrics/raftmetrics/domain/ownership"
	"github.com/raftmetrics/raftmetrics/domain/query/reads"
	"github.com/raftmetrics/raftmetrics/domain/query/running"
	"github.com/raftmetrics/raftmetrics/domain/sender"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/domain/target"
)

// ErrUnreachable is wrapped by the error of a call whose link to the other node is down.
var ErrUnreachable = fault.New(fault.Unavailable, "node_unreachable", "the node is unreachable; try again")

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
	Reader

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
	// Deleted samples are erased from the files first; if that fails, the snapshot's Unerased says so.
	// The sealed files in omit are listed in the snapshot, but are neither read nor part of the data.
	TakeSnapshot(ctx context.Context, id shard.ID, omit shard.SealedSet, use func(ShardSnapshot, io.Reader) error) error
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
	// digest is in known comes without its IDs.
	// If seen is the current Version, the node waits some time for a change. The call still fails within three seconds
	// if the node stops responding.
	Ownership(ctx context.Context, known []uint64, seen uint64) ([]ownership.Relayed, error)
	// TestAlert sends a test alert from the node to the selected receivers, and returns their responses. It returns
	// Conflict (no_receiver) if there is none.
	TestAlert(ctx context.Context, test notification.Test) ([]notification.Response, error)
	// Alerts returns the newest alerts of the rule groups that the node evaluates, and fails if its version has no
	// router. A snapshot whose digest is in known comes without its alerts.
	Alerts(ctx context.Context, known []uint64) ([]routing.Snapshot, error)
	// Outbox returns what the node has of a shard's outbox, also without a replica. The records are those of
	// Outbox.Read.
	Outbox(ctx context.Context, id shard.ID, wanted outbox.Range) (outbox.Page, error)
	// ObserveSenders passes probes to the node's sender.Tracker, and returns a verdict for each.
	ObserveSenders(ctx context.Context, probes []sender.Probe) ([]sender.Verdict, error)
}

// Reader serves reads of all kinds. A Node reads its own replicas or any archived days; the readers of a gateway take
// shards of the whole cluster.
type Reader interface {
	// Read returns the result of op for the whole target, as ShardReader or ArchiveReader define it, and a part of
	// that only with target.Omit. It returns Unavailable (no_leader, no_replica), with the detail shards, if some
	// cannot be read, and Timeout (stale) if some cannot be read fresh enough. See also consistency.Read.CompleteFrom.
	Read(ctx context.Context, target reads.Target, op reads.Op) (reads.Result, error)
}

// Read is Reader.Read with a typed result.
func Read[R any](ctx context.Context, from Reader, target reads.Target, op reads.Of[R]) (none R, _ error) {
	result, err := from.Read(ctx, target, op)
	if err != nil {
		return none, err
	}
	return op.Typed(result), nil
}

// ReplicaDigest is a hash of a replica's samples as of one entry of its log. Replicas that hold the same samples
// in the same order have equal digests, however they store them.
type ReplicaDigest struct {
	Index  uint64 // of the entry
	Digest []byte
	// Days are those of the ContentDigest, ascending. If there are more than DigestDaysMax, DaysOmitted is set instead.
	Days        []DayDigest
	DaysOmitted bool
}

// DigestDaysMax bounds the days of a ReplicaDigest.
const DigestDaysMax = 100_000
