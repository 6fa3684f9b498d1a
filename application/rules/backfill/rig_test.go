package backfill_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/application/cluster/meta"
	"github.com/raftmetrics/raftmetrics/application/retention"
	"github.com/raftmetrics/raftmetrics/application/rules"
	"github.com/raftmetrics/raftmetrics/application/rules/backfill"
	"github.com/raftmetrics/raftmetrics/application/rules/rulefiles"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/write"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/mocks/inboundmock"
	"github.com/raftmetrics/raftmetrics/tests/mocks/outboundmock"
	"github.com/raftmetrics/raftmetrics/tests/support/samplestore"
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

// newRig returns a rig whose stored file "f" has the groups. Rules read the metric that is named like their expression,
// or any metric if that is "*".
func newRig(t *testing.T, groups ...rule.Group) *rig {
	t.Helper()
	ctrl := gomock.NewController(t)
	documents, parser := outboundmock.NewMockDocuments(ctrl), outboundmock.NewMockRuleParser(ctrl)
	engine := outboundmock.NewMockBackfillEngine(ctrl)
	recorder, queries := inboundmock.NewMockRecorder(ctrl), inboundmock.NewMockQueries(ctrl)
	r := &rig{
		t: t, engine: engine.EXPECT(), recorder: recorder.EXPECT(), queries: queries.EXPECT(),
		config: backfill.Config{
			Files: rulefiles.New(documents, parser, nil), Registry: rules.NewRegistry(),
			Engine: engine, Recorder: recorder,
			Queries: queries, View: meta.NewView(states.New(t, "a")), Clock: states.Clock{}, Timer: states.Clock{},
			History: retention.History{Documents: documents},
		},
	}
	documents.EXPECT().Fence(gomock.Any()).DoAndReturn(func(context.Context) error { return r.fenceErr }).AnyTimes()
	documents.EXPECT().Get(gomock.Any(), "f").AnyTimes()
	documents.EXPECT().Get(gomock.Any(), gomock.Any()).
		Return(outbound.Document{}, fault.New(fault.NotFound, "document_unknown", "none")).AnyTimes()
	parser.EXPECT().Parse(gomock.Any(), gomock.Any()).Return(groups, nil).AnyTimes()
	oldest := rawdata.Series{Columns: []rawdata.Column{rawdata.NewColumn([]int64{0}, []float64{1})}} // of every input
	r.queries.SamplesPage(anything, anything).
		Return(inbound.Page{Series: []rawdata.Series{oldest}}, func() {}, nil).AnyTimes()
	r.engine.Lookback(gomock.Any()).AnyTimes()
	r.engine.Reads(gomock.Any()).
		DoAndReturn(func(of *rule.Rule) ([]string, bool) { return []string{of.Expression}, of.Expression != "*" }).
		AnyTimes()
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

var anything = gomock.Any()

// oneRule returns a group that records the metric a, and its timestamp of an hour ago.
func oneRule() (rule.Group, time.Time) {
	g := rule.Group{File: "f", Name: "g", Interval: time.Minute, Rules: []rule.Rule{{Record: "a", Expression: "raw"}}}
	return g, g.Slot(time.Now().Add(-time.Hour))
}

func stamp(at time.Time) metric.Timestamp { return metric.Timestamp(at.UnixMicro()) }

// request returns a request for the file "f".
func request(from, to time.Time) inbound.BackfillRequest {
	return inbound.BackfillRequest{
		File: "f", From: stamp(from), To: stamp(to),
		Watch: func(ctx context.Context, _, _ metric.Timestamp) (context.Context, func(error) error) {
			return ctx, func(err error) error { return err }
		},
	}
}

func (r *rig) backfill(req inbound.BackfillRequest) (inbound.BackfillReply, error) {
	return backfill.New(r.config).Backfill(r.t.Context(), req)
}

// noForeign lets the output metrics be empty.
func (r *rig) noForeign() {
	r.queries.Scan(anything).Return(&samplestore.Pages{}).AnyTimes()
}

// expectRange expects a range query of any rule between two timestamps, or matchers of them.
func (r *rig) expectRange(from, to any) *outboundmock.MockBackfillEngineRecordRangeCall {
	return r.engine.RecordRange(anything, anything, anything, from, to, anything)
}

// output returns the series that oneRule records.
func (r *rig) output() metric.Series {
	s, err := metric.ParseSeriesKey("a")
	if err != nil {
		r.t.Fatal(err)
	}
	return s
}

// resultAt returns a RecordRange whose series has the value 1 at those of the timestamps that are in the range.
func (r *rig) resultAt(times ...time.Time) recordRange {
	return func(_ context.Context, g *rule.Group, _ *rule.Rule, from, to time.Time, use func(
		rule.SeriesResult,
	) error,
	) error {
		result := rule.SeriesResult{Series: r.output()}
		for _, at := range times {
			if !at.Before(from) && !at.After(to) {
				result.Points = append(result.Points, rule.Point{At: stamp(at.Add(-g.QueryOffset)), Value: 1})
			}
		}
		return use(result)
	}
}

type recordRange = func(
	context.Context, *rule.Group, *rule.Rule, time.Time, time.Time, func(rule.SeriesResult) error,
) error

// logWrites accepts all writes, and returns their samples as "minutes since start=value".
func (r *rig) logWrites(start time.Time) *[]string {
	var log []string
	record := func(_ context.Context, req inbound.RecordRequest) (inbound.RecordReply, error) {
		if req.Rule != write.KeepValues {
			r.t.Error("a write is not idempotent")
		}
		for _, o := range req.Observations {
			s := o.At(0)
			value := fmt.Sprint(s.Value())
			if metric.IsStale(s.Value()) {
				value = "stale"
			}
			log = append(log, fmt.Sprint(s.Timestamp().Time().Sub(start).Minutes(), "=", value))
		}
		return inbound.RecordReply{}, nil
	}
	r.recorder.Record(anything, anything).DoAndReturn(record).AnyTimes()
	return &log
}
