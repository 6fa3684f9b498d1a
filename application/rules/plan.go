package rules

import (
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/ports/panics"
)

// plan is the order of evaluation of a group's rules.
type plan struct {
	group rule.Group
	keys  []string // of the rules
	// stages has the end index of each stage. The rules of a stage do not read each other's output, so they are
	// evaluated concurrently and their results are stored together.
	stages []int
	// looksBack marks the recording rules that may read their own output or that of later rules, that is, results of
	// the previous evaluation.
	looksBack []bool
	// reads has the metrics that each rule is known to read.
	reads [][]string
}

func newPlan(g rule.Group, engine outbound.RuleEngine) *plan {
	p := &plan{group: g, keys: g.RuleKeys()}
	var written []string // metrics written in the current stage
	for i := range g.Rules {
		r := &g.Rules[i]
		reads, known := readsOf(engine, r)
		p.reads = append(p.reads, reads)
		if len(written) > 0 &&
			(!known || slices.ContainsFunc(reads, func(name string) bool { return slices.Contains(written, name) })) {
			p.stages, written = append(p.stages, i), nil
		}
		if r.Record != "" {
			written = append(written, r.Record)
		} else {
			written = append(written, alertsName, forStateName)
		}
	}
	p.stages = append(p.stages, len(g.Rules))
	later := map[string]bool{}
	p.looksBack = make([]bool, len(g.Rules))
	for i := range slices.Backward(g.Rules) {
		r := &g.Rules[i]
		if r.Record == "" {
			continue
		}
		later[r.Record] = true
		reads, known := readsOf(engine, r)
		p.looksBack[i] = !known || slices.ContainsFunc(reads, func(name string) bool { return later[name] })
	}
	return p
}

// indexes returns the indexes of all rules.
func (p *plan) indexes() []int {
	all := make([]int, len(p.keys))
	for i := range all {
		all[i] = i
	}
	return all
}

// readsOf is the engine's Reads. A rule whose analysis panics may read anything; its evaluation reports the error.
func readsOf(engine outbound.RuleEngine, r *rule.Rule) (metrics []string, known bool) {
	_ = panics.Catch(func() error {
		metrics, known = engine.Reads(r)
		return nil
	})
	return metrics, known
}
