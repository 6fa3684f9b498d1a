package monitoring

import (
	"slices"

	"github.com/raftmetrics/raftmetrics/application/health"
	"github.com/raftmetrics/raftmetrics/domain/target"
)

// Stalls returns this node's stalled rule groups, as it reports them to the others.
func (i *Inspector) Stalls() (failures []target.Failure) {
	stalls := i.Evaluator.Stalled()
	for _, s := range stalls[:min(len(stalls), failuresMax)] {
		failures = append(failures, target.NewFailure(target.PartRuleGroup, s.Group.String(),
			"%s in %s: %s", s.Group.Name, s.Group.File, s.Reason))
	}
	return failures
}

// StalledGroups returns the number of this node's stalled rule groups.
func (i *Inspector) StalledGroups() float64 { return float64(len(i.Evaluator.Stalled())) }

// RulesStalled finds the stalled rule groups of all live nodes.
func (i *Inspector) RulesStalled() string {
	reports := []target.NodeFailures{{Node: i.Self.String(), Failures: i.Stalls()}}
	for _, r := range i.Owners.View().Live {
		if r.Node != i.Self {
			reports = append(reports, target.NodeFailures{Node: r.Node.String(), Failures: r.Failures})
		}
	}
	isOther := func(f target.SharedFailure) bool { return !isStall(f.Failure) }
	return health.RulesStalled(slices.DeleteFunc(target.MergeFailures(reports), isOther))
}

func isStall(f target.Failure) bool { return f.Part == target.PartRuleGroup }
