// Package node is this node as the rest of the cluster sees it: Local serves the requests that nodes send each other,
// Host acts on what the cluster says about the node, and the functions decide its address and how it recovers from a
// lost log.
package node

import (
	"context"
	"io"

	"github.com/raftmetrics/raftmetrics/application/apply"
	"github.com/raftmetrics/raftmetrics/application/cluster/lead"
	"github.com/raftmetrics/raftmetrics/application/ingest"
	runningqueries "github.com/raftmetrics/raftmetrics/application/query/running"
	"github.com/raftmetrics/raftmetrics/application/retention"
	"github.com/raftmetrics/raftmetrics/application/senders"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/query/reads"
	"github.com/raftmetrics/raftmetrics/domain/query/running"
	"github.com/raftmetrics/raftmetrics/domain/sender"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

var _ outbound.Node = (*Local)(nil)

// Local implements outbound.Node for this node, for its own use cases and for the requests of other nodes. It delegates
// each method to the part that is responsible for it. Most of those parts reach other nodes, and this one, through
// outbound.Peers. So a Local is created empty, and its fields are set before the node serves.
type Local struct {
	Querier
	Scanner      outbound.Reader // of archived days
	ArchiveFiles outbound.ArchiveFiles
	Replication  Replication
	Registrar    *ingest.Registrar
	DeletionGate *ingest.DeletionGate // nil if the shards are in memory
	Maintainer   Flusher
	Erasure      outbound.Eraser // nil if the shards are in memory
	Machine      *apply.StateMachine
	Snapshots    Snapshots
	Timekeeper   *retention.Timekeeper
	Balancer     *lead.Balancer
	Journal      *runningqueries.Journal
	Senders      *senders.Service
	Telemetry    Telemetry
	Monitoring
}

// Querier reads this node's replicas: query.Local.
type Querier interface {
	outbound.Reader
	// CatchUp waits briefly until the replicas have applied all acknowledged writes.
	CatchUp(ctx context.Context)
}

// Replication is Raft on this node.
type Replication interface {
	outbound.Replication
	outbound.MetaGroup
}

// Snapshots takes snapshots of this node's replicas.
type Snapshots interface {
	// TakeSnapshot is that of outbound.Node.
	TakeSnapshot(
		ctx context.Context,
		id shard.ID,
		omit shard.SealedSet,
		use func(outbound.ShardSnapshot, io.Reader) error,
	) error
}

// Telemetry has the node's own metrics.
type Telemetry interface {
	// Text returns them in Prometheus' text format.
	Text() ([]byte, error)
}

// Read implements outbound.Node.
func (l *Local) Read(ctx context.Context, target reads.Target, op reads.Op) (reads.Result, error) {
	if target.Days != nil {
		return l.Scanner.Read(ctx, target, op)
	}
	return l.Querier.Read(ctx, target, op)
}

// Propose implements outbound.Node.
func (l *Local) Propose(ctx context.Context, id shard.ID, command []byte) ([]byte, error) {
	if err := l.admit(ctx, outbound.ShardCommand{Shard: id, Command: command}); err != nil {
		return nil, err
	}
	return l.Replication.Propose(ctx, id, command)
}

// ProposeEach implements outbound.Node.
func (l *Local) ProposeEach(ctx context.Context, commands []outbound.ShardCommand, done func(int, []byte, error)) {
	admitted, indexes := make([]outbound.ShardCommand, 0, len(commands)), make([]int, 0, len(commands))
	for i, c := range commands {
		if err := l.admit(ctx, c); err != nil {
			done(i, nil, err)
		} else {
			admitted, indexes = append(admitted, c), append(indexes, i)
		}
	}
	l.Replication.ProposeEach(ctx, admitted, func(k int, outcome []byte, err error) { done(indexes[k], outcome, err) })
}

func (l *Local) admit(ctx context.Context, c outbound.ShardCommand) error {
	if l.DeletionGate == nil {
		return nil
	}
	return l.DeletionGate.AdmitWrite(ctx, c)
}

// Claim implements outbound.Node.
func (l *Local) Claim(ctx context.Context, id shard.ID, claim []byte) ([]byte, error) {
	return l.Registrar.Claim(ctx, id, claim)
}

// DigestAt implements outbound.Node.
func (l *Local) DigestAt(ctx context.Context, id shard.ID, mark uint64) (outbound.ReplicaDigest, error) {
	return l.Machine.DigestAt(ctx, id, mark)
}

// TakeSnapshot implements outbound.Node.
func (l *Local) TakeSnapshot(
	ctx context.Context, id shard.ID, omit shard.SealedSet, use func(outbound.ShardSnapshot, io.Reader) error,
) error {
	return l.Snapshots.TakeSnapshot(ctx, id, omit, use)
}

// Shards implements outbound.Node.
func (l *Local) Shards(context.Context) ([]outbound.ShardStatus, error) {
	return l.Replication.Shards(), nil
}

// ProposeMeta implements outbound.Node.
func (l *Local) ProposeMeta(ctx context.Context, command []byte) ([]byte, error) {
	return l.Replication.ProposeMeta(ctx, command)
}

// Report implements outbound.Node.
func (l *Local) Report(ctx context.Context, report outbound.NodeReport) (outbound.ReportReply, error) {
	return l.Timekeeper.Report(ctx, report)
}

// Reports implements outbound.Node.
func (l *Local) Reports(ctx context.Context) ([]outbound.HeardReport, error) {
	return l.Balancer.Reports(ctx)
}

// Queries implements outbound.Node.
func (l *Local) Queries(context.Context) (running.Report, error) {
	return l.Journal.Queries(), nil
}

// ReadManifest implements outbound.Node.
func (l *Local) ReadManifest(ctx context.Context, url string, v archive.Version) error {
	_, err := l.ArchiveFiles.Manifest(ctx, url, v)
	return err
}

// ObserveSenders implements outbound.Node.
func (l *Local) ObserveSenders(_ context.Context, probes []sender.Probe) ([]sender.Verdict, error) {
	return l.Senders.Observe(probes), nil
}

// EndQuery implements outbound.Node.
func (l *Local) EndQuery(_ context.Context, id string) (int, error) {
	return l.Journal.End(id), nil
}

// Metrics implements outbound.Node.
func (l *Local) Metrics(context.Context) ([]byte, error) { return l.Telemetry.Text() }
