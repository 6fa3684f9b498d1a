package telemetry

import (
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// ruleObserver implements outbound.RuleObserver.
type ruleObserver struct {
	outbound.Observer
	t *Telemetry
}

// Rules returns an observer that counts the evaluations of rules and passes other events to next.
func (t *Telemetry) Rules(next outbound.Observer) outbound.RuleObserver {
	t.Counter(RulesEvaluations) // exported from 0 on, so that the first failure is an increase
	t.Counter(RulesFailures)
	return ruleObserver{next, t}
}

func (o ruleObserver) Evaluated(g rule.GroupStatus) {
	o.t.Counter(RulesEvaluations).Inc()
	o.t.Histogram(RulesSeconds).Observe(g.Took.Seconds())
	for _, r := range g.Rules {
		if r.Error != "" {
			o.t.Counter(RulesFailures).Inc()
		}
	}
}
