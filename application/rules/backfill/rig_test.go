package backfill_test

import (
	"context"
	"testing"
	"time"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/application/cluster/meta"
	"github.com/raftmetrics/raftmetrics/application/rules"
	"github.com/raftmetrics/raftmetrics/application/rules/backfill"
	"github.com/raftmetrics/raftmetrics/application/rules/rulefiles"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/mocks/inboundmock"
	"github.com/raftmetrics/raftmetrics/tests/mocks/outboundmock"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

// rig has the mocks of a backfiller. Use it in a synctest bubble.
type rig struct {
	t        *testing.T
	config   backfill.Config
	engine   *outboundmock.MockBackfillEngineMockRecorder
	recorder *inboundmock.MockRecorderMockRecorder
	queries  *inboundmock.MockQueriesMockRecorder
	fenceErr error // of reading the stored files
}

// newRig returns a rig whose stored file "f" has the groups. Rules read the metric that is named like their expression.
func newRig(t *testing.T, groups ...rule.Group) *rig {
	t.Helper()
	ctrl := gomock.NewController(t)
	documents, parser := outboundmock.NewMockDocuments(ctrl), outboundmock.NewMockRuleParser(ctrl)
	engine := outboundmock.NewMockBackfillEngine(ctrl)
	recorder, queries := inboundmock.NewMockRecorder(ctrl), inboundmock.NewMockQueries(ctrl)
	r := &rig{t: t, engine: engine.EXPECT(), recorder: recorder.EXPECT(), queries: queries.EXPECT(), config: backfill.Config{
		Files: rulefiles.New(documents, parser), Registry: rules.NewRegistry(), Engine: engine, Recorder: recorder,
		Queries: queries, View: meta.NewView(states.New(t, "a")), Clock: states.Clock{}, Timer: states.Clock{},
	}}
	documents.EXPECT().Fence(gomock.Any()).DoAndReturn(func(context.Context) error { return r.fenceErr }).AnyTimes()
	documents.EXPECT().Get(gomock.Any(), "f").AnyTimes()
	documents.EXPECT().Get(gomock.Any(), gomock.Any()).
		Return(outbound.Document{}, fault.New(fault.NotFound, "document_unknown", "none")).AnyTimes()
	parser.EXPECT().Parse(gomock.Any(), gomock.Any()).Return(groups, nil).AnyTimes()
	r.engine.Lookback(gomock.Any()).AnyTimes()
	r.engine.Reads(gomock.Any()).
		DoAndReturn(func(of *rule.Rule) ([]string, bool) { return []string{of.Expression}, true }).AnyTimes()
	return r
}

// retain sets the retention of a metric.
func (r *rig) retain(pattern string, keep time.Duration) {
	r.t.Helper()
	state := states.New(r.t, "a")
	err := state.SetRetention(metric.RetentionPolicy{Rules: []metric.RetentionRule{{Pattern: pattern, Keep: keep}}})
	if err != nil {
		r.t.Fatal(err)
	}
	r.config.View = meta.NewView(state)
}
