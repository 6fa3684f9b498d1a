package rules

import (
	"context"
	"maps"
	"slices"

	"github.com/raftmetrics/raftmetrics/application/route"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/ownership"
	"github.com/raftmetrics/raftmetrics/domain/target"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

var _ inbound.Targets = (*Overview)(nil)

// Owners is the part of owners.Tracker that shows what all nodes report.
type Owners interface {
	// View returns the current view, without blocking.
	View() *ownership.View
}

// Overview collects the status of rules and targets from all nodes.
type Overview struct {
	view   outbound.ClusterView
	peers  outbound.Peers
	owners Owners
}

// NewOverview returns an overview of the nodes in view.
func NewOverview(view outbound.ClusterView, peers outbound.Peers, owners Owners) *Overview {
	return &Overview{view: view, peers: peers, owners: owners}
}

// Groups implements the method of inbound.Rules.
func (s *Overview) Groups(ctx context.Context) (inbound.RuleOverview, error) {
	reports, missing := route.Broadcast(ctx, s.peers, s.view.NodeIDs(),
		func(ctx context.Context, n outbound.Node) (rule.Report, error) { return n.Rules(ctx) })
	all := inbound.RuleOverview{Report: rule.Merge(reports...), Missing: missing}
	if !slices.ContainsFunc(all.Groups, func(g rule.GroupStatus) bool { return g.Node == "" }) {
		maps.DeleteFunc(all.Missing, func(node, _ string) bool {
			return s.owners.View().TakenOver(node, ownership.AlertingGroup, ownership.RecordingGroup)
		})
	}
	return all, nil
}

// Targets implements inbound.Targets.
func (s *Overview) Targets(ctx context.Context) (inbound.TargetOverview, error) {
	reports, missing := route.Broadcast(ctx, s.peers, s.view.NodeIDs(),
		func(ctx context.Context, n outbound.Node) (target.Report, error) { return n.Targets(ctx) })
	all := inbound.TargetOverview{Report: target.Merge(reports...), Missing: missing}
	view := s.owners.View()
	for _, node := range slices.Sorted(maps.Keys(missing)) {
		if view.TakenOver(node, ownership.Target, ownership.FailingTarget) && len(all.Active) >= view.CountTargets() {
			delete(all.Missing, node)
			all.TakenOver = append(all.TakenOver, node)
		}
	}
	return all, nil
}
