package monitoring

import (
	"github.com/raftmetrics/raftmetrics/application/health"
	"github.com/raftmetrics/raftmetrics/domain/target"
)

// OverdueEvaluations returns how many evaluations are overdue in the groups that this node evaluates.
func (i *Inspector) OverdueEvaluations() (overdue float64) {
	for _, g := range i.Evaluator.Local() {
		if g.Node != "" {
			overdue += float64(g.Missing)
		}
	}
	return overdue
}

// UnassignedTasks returns how many targets, groups and other tasks no node can do.
func (i *Inspector) UnassignedTasks() (tasks float64) {
	for _, g := range i.Owners.View().Gaps() {
		for _, count := range g.Tasks {
			tasks += float64(count)
		}
	}
	return tasks
}

// SettingsDiffer returns 1 if the live nodes that report their options disagree on one of them, and 0 otherwise.
func (i *Inspector) SettingsDiffer() float64 {
	if health.SettingsDiffer(i.settings(), OptionPrometheus) == "" && i.ReceiversDiffer() == "" &&
		i.SentLabelsDiffer() == "" {
		return 0
	}
	return 1
}

// TargetsByHealth counts the targets that this node scrapes. It has an entry for every state.
func (i *Inspector) TargetsByHealth() map[target.Health]int {
	counts := map[target.Health]int{target.Up: 0, target.Down: 0, target.Unknown: 0}
	for _, t := range i.Scraper.Targets().Active {
		counts[t.Health]++
	}
	return counts
}

// FailuresByPart counts Failures. It has an entry for every part, but for remote_write only if that fails.
func (i *Inspector) FailuresByPart() map[target.Part]int {
	counts := map[target.Part]int{
		target.PartJob: 0, target.PartAlerting: 0, target.PartFile: 0, target.PartStoredRules: 0,
	}
	for _, f := range i.Failures() {
		if !hasOwnProblem(f) {
			counts[f.Part]++
		}
	}
	return counts
}
