package rules

import (
	"context"

	"github.com/raftmetrics/raftmetrics/application/route"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/target"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

var _ inbound.Targets = (*Overview)(nil)

// Overview collects the status of rules and targets from all nodes.
type Overview struct {
	view  outbound.ClusterView
	peers outbound.Peers
}

// NewOverview returns an overview of the nodes in view.
func NewOverview(view outbound.ClusterView, peers outbound.Peers) *Overview {
	return &Overview{view: view, peers: peers}
}

// Groups implements the method of inbound.Rules.
func (s *Overview) Groups(ctx context.Context) (inbound.RuleOverview, error) {
	reports, missing := route.Broadcast(ctx, s.peers, s.view.NodeIDs(),
		func(ctx context.Context, n outbound.Node) (rule.Report, error) { return n.Rules(ctx) })
	return inbound.RuleOverview{Report: rule.Merge(reports...), Missing: missing}, nil
}

// Targets implements inbound.Targets.
func (s *Overview) Targets(ctx context.Context) (inbound.TargetOverview, error) {
	reports, missing := route.Broadcast(ctx, s.peers, s.view.NodeIDs(),
		func(ctx context.Context, n outbound.Node) (target.Report, error) { return n.Targets(ctx) })
	return inbound.TargetOverview{Report: target.Merge(reports...), Missing: missing}, nil
}
