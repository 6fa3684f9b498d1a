package bootstrap

import (
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/telemetry"
	"github.com/raftmetrics/raftmetrics/application/health"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/target"
)

const (
	// behindAfter is how long the evaluation of rules may take to catch up, as after a takeover.
	behindAfter = 30 * time.Second
	// setupAfter is how long it may take to give all nodes the same files and options.
	setupAfter = 30 * time.Second
	// downAfter is how long a target may take to start again.
	downAfter = time.Minute
)

// setupDigest returns a digest of the files of PROMETHEUS_CONFIG, or "" without any.
func (n *Node) setupDigest() string {
	if n.setup == nil {
		return ""
	}
	return n.setup.Current().Digest
}

func (m *member) findRulesBehind() string {
	return health.RulesBehind(m.ownRules().Groups)
}

func (m *member) findRulesFailing() string {
	return health.RulesFailing(m.ownRules().Groups)
}

func (m *member) findTargetsDown() string {
	return health.TargetsDown(m.ownTargets().Active)
}

// showMonitoring adds the metrics of rules and targets. Call it once.
func (m *member) showMonitoring() {
	t := m.node.metrics
	t.Counter(telemetry.RulesEvaluations) // from 0 on, so that the first failure is an increase
	t.Counter(telemetry.RulesFailures)
	t.Watch(telemetry.RulesMissing, func() float64 {
		missing := 0
		for _, g := range m.ownRules().Groups {
			if g.Node != "" {
				missing += g.Missing
			}
		}
		return float64(missing)
	})
	t.WatchEach(telemetry.Targets, func(show telemetry.Show) {
		counts := map[target.Health]int{}
		for _, of := range m.ownTargets().Active {
			counts[of.Health]++
		}
		for _, health := range []target.Health{target.Up, target.Down, target.Unknown} {
			show(float64(counts[health]), string(health))
		}
	})
}

// countEvaluation counts an evaluation of a group of rules.
func (m *member) countEvaluation(g rule.GroupStatus) {
	t := m.node.metrics
	t.Counter(telemetry.RulesEvaluations).Inc()
	t.Histogram(telemetry.RulesSeconds).Observe(g.Took.Seconds())
	for _, r := range g.Rules {
		if r.Error != "" {
			t.Counter(telemetry.RulesFailures).Inc()
		}
	}
}
