package bootstrap

import (
	"github.com/raftmetrics/raftmetrics/adapters/promql/ruleengine"
	"github.com/raftmetrics/raftmetrics/application/rules/backfill"
	"github.com/raftmetrics/raftmetrics/application/rules/rulefiles"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
)

// ruleFiles are the use cases about rule files: to keep them, and to give their rules a past.
type ruleFiles struct {
	*rulefiles.Service
	*backfill.Backfiller
}

// buildHistorian builds what gives rules a past.
func (m *member) buildHistorian(engine *ruleengine.Engine) {
	m.ruleFiles.Backfiller = backfill.New(backfill.Config{
		Files: m.ruleFiles.File, Groups: func() []rule.Group { groups, _ := m.monitoring.book.Groups(); return groups }, Engine: engine,
		Recorder: m.ownRecorder(), Queries: m.queries, Retention: m.view.Retention, Clock: m.clock, Timer: m.node.clock,
	})
}
