package rules

import (
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// plan is how a group is evaluated.
type plan struct {
	group rule.Group
	keys  []string // of the rules
	// stages has the end of each stage. The rules of a stage do not read what others of it write, so they are evaluated side by side,
	// and their results are stored together.
	stages []int
	// looksBack has the recording rules that may read what they or later ones have written: the results of the evaluation before.
	looksBack []bool
}

func newPlan(g rule.Group, engine outbound.RuleEngine) *plan {
	p := &plan{group: g, keys: g.RuleKeys()}
	var written []string // in the stage
	for i := range g.Rules {
		r := &g.Rules[i]
		reads, known := engine.Reads(r)
		if len(written) > 0 && (!known || slices.ContainsFunc(reads, func(name string) bool { return slices.Contains(written, name) })) {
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
		reads, known := engine.Reads(r)
		p.looksBack[i] = !known || slices.ContainsFunc(reads, func(name string) bool { return later[name] })
	}
	return p
}
