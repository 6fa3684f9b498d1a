package monitoring

import (
	"context"
	"slices"

	"github.com/raftmetrics/raftmetrics/application/rules"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// AdvisedRules shows each rule with what this node's MatcherWatch has found in it.
type AdvisedRules struct {
	Overview *rules.Overview
	Watch    *MatcherWatch
}

// Groups implements the method of inbound.Rules.
func (a AdvisedRules) Groups(ctx context.Context) (inbound.RuleOverview, error) {
	all, err := a.Overview.Groups(ctx)
	warnings := a.Watch.last().warnings
	if err != nil || len(warnings) == 0 {
		return all, err
	}
	for i := range all.Groups {
		g := &all.Groups[i]
		g.Rules = slices.Clone(g.Rules) // Those of this node may be the evaluator's own.
		for k := range g.Rules {
			g.Rules[k].Warning = warnings[g.Rules[k].Expression]
		}
	}
	return all, nil
}
