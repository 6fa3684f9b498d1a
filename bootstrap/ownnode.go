package bootstrap

import (
	"context"
	"io"
	"slices"

	"github.com/raftmetrics/raftmetrics/application/query"
	"github.com/raftmetrics/raftmetrics/domain/alerting/notification"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/ownership"
	"github.com/raftmetrics/raftmetrics/domain/query/running"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/domain/target"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// ownNode is this node, as itself and the others ask it. Each method belongs to one part of the member.
type ownNode struct {
	*query.Local
	member *member
}

var _ outbound.Node = ownNode{}

// Propose implements outbound.Node.
func (o ownNode) Propose(ctx context.Context, id shard.ID, command []byte) ([]byte, error) {
	return o.member.replication.Propose(ctx, id, command)
}

// ProposeEach implements outbound.Node.
func (o ownNode) ProposeEach(ctx context.Context, commands []outbound.ShardCommand, answered func(int, []byte, error)) {
	o.member.replication.ProposeEach(ctx, commands, answered)
}

// Claim implements outbound.Node.
func (o ownNode) Claim(ctx context.Context, id shard.ID, claim []byte) ([]byte, error) {
	return o.member.registrar.Claim(ctx, id, claim)
}

// Flush implements outbound.Node.
func (o ownNode) Flush(ctx context.Context) error {
	o.CatchUp(ctx)
	return o.member.maintainer.Flush(ctx)
}

// DigestAt implements outbound.Node.
func (o ownNode) DigestAt(ctx context.Context, id shard.ID, mark uint64) (outbound.ReplicaDigest, error) {
	return o.member.machine.DigestAt(ctx, id, mark)
}

// TakeSnapshot implements outbound.Node.
func (o ownNode) TakeSnapshot(ctx context.Context, id shard.ID, use func(outbound.ShardSnapshot, io.Reader) error) error {
	return o.member.replicas.TakeSnapshot(ctx, id, use)
}

// Shards implements outbound.Node.
func (o ownNode) Shards(context.Context) ([]outbound.ShardStatus, error) {
	return o.member.replication.Shards(), nil
}

// ProposeMeta implements outbound.Node.
func (o ownNode) ProposeMeta(ctx context.Context, command []byte) ([]byte, error) {
	return o.member.replication.ProposeMeta(ctx, command)
}

// Report implements outbound.Node.
func (o ownNode) Report(ctx context.Context, report outbound.NodeReport) (outbound.ReportReply, error) {
	return o.member.timekeeper.Report(ctx, report)
}

// Reports implements outbound.Node.
func (o ownNode) Reports(ctx context.Context) ([]outbound.HeardReport, error) {
	return o.member.balancer.Reports(ctx)
}

// Queries implements outbound.Node.
func (o ownNode) Queries(context.Context) (running.Report, error) {
	return o.member.node.journal.Queries(), nil
}

// EndQuery implements outbound.Node.
func (o ownNode) EndQuery(_ context.Context, id string) (int, error) {
	return o.member.node.journal.End(id), nil
}

// Rules implements outbound.Node.
func (o ownNode) Rules(context.Context) (rule.Report, error) { return o.member.ownRules(), nil }

func (m *member) ownRules() rule.Report {
	if m.monitoring == nil {
		return rule.Report{}
	}
	sending := m.monitoring.notifying
	report := rule.Report{Groups: m.monitoring.evaluator.Local(), Alertmanagers: sending.managers.Addresses()}
	// Failures do not count once other nodes have taken over the alerting rules.
	others := m.owners.View().Delivering(ownership.Alertmanagers, ownership.Working)
	if len(others) == 0 || slices.ContainsFunc(report.Groups, evaluatesAlerts) {
		report.Unsent = sending.notifier.Unsent()
	}
	return report
}

// evaluatesAlerts reports whether the group has alerting rules and is evaluated by the node that reports it.
func evaluatesAlerts(g rule.GroupStatus) bool {
	return g.Node != "" && slices.ContainsFunc(g.Group.Rules, func(r rule.Rule) bool { return r.Alert != "" })
}

// Ownership implements outbound.Node.
func (o ownNode) Ownership(_ context.Context, known []uint64) ([]ownership.Relayed, error) {
	return o.member.owners.Reports(known), nil
}

// TestAlert implements outbound.Node.
func (o ownNode) TestAlert(ctx context.Context) ([]notification.Response, error) {
	return o.member.monitoring.notifying.notifier.TryNotifying(ctx)
}

// Targets implements outbound.Node.
func (o ownNode) Targets(context.Context) (target.Report, error) { return o.member.ownTargets(), nil }

func (m *member) ownTargets() target.Report {
	if m.monitoring == nil { // the node starts
		return target.Report{}
	}
	return m.monitoring.scraper.Targets()
}

// Metrics implements outbound.Node.
func (o ownNode) Metrics(context.Context) ([]byte, error) { return o.member.node.metrics.Text() }
