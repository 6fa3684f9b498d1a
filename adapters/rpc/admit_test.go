package rpc

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/rs/zerolog"
	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/adapters/admit"
	"github.com/raftmetrics/raftmetrics/adapters/rpc/workerpb"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/reads"
	"github.com/raftmetrics/raftmetrics/ports/workload"
	"github.com/raftmetrics/raftmetrics/tests/mocks/outboundmock"
)

var costlySelection = selection{{Key: "a", Op: uint32(metric.MatchPattern), Values: []string{`\pL{990}`}}}

func TestReadsOfClientsAreAdmitted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const lane = 10 << 20
		gate := admit.NewGate(admit.Limits{Lane: lane, Parked: lane})
		local := outboundmock.NewMockNode(gomock.NewController(t))
		s := NewServer(local, gate, zerolog.Nop())
		_, other := gate.Open(t.Context(), admit.Options{})
		defer other.Close()
		if err := other.Add(lane); err != nil {
			t.Fatal(err)
		}
		ctx, selector := t.Context(), &workerpb.Selector{Matchers: costlySelection}
		latest := func(ctx context.Context, matchers selection) error {
			return errorOf(s.Latest(ctx, &workerpb.LatestRequest{
				Read: &workerpb.Read{Shards: []uint32{0}}, Metric: "m", Matchers: matchers,
			}))
		}
		for i, err := range []error{
			latest(ctx, costlySelection),
			errorOf(s.Partials(ctx, &workerpb.PartialsRequest{Query: &workerpb.Query{Matchers: costlySelection}})),
			errorOf(s.PlanPage(ctx, &workerpb.PlanPageRequest{Selector: selector})),
			errorOf(s.ListSeries(ctx, &workerpb.ListSeriesRequest{Matchers: costlySelection})),
			errorOf(s.ListSeries(ctx, &workerpb.ListSeriesRequest{Names: costlySelection})),
			errorOf(s.Sweep(ctx, &workerpb.SweepRequest{Parts: []*workerpb.SweepPart{{Matchers: costlySelection}}})),
			s.Samples(ctx, &workerpb.SamplesRequest{Selectors: []*workerpb.Selector{selector}},
				workerpb.WorkerSamplesServerStream{}),
		} {
			if got := decodeFault(err); got.Code() != admit.ErrBusy.Code() {
				t.Errorf("call %d: %v, want %v", i, err, admit.ErrBusy)
			}
		}

		local.EXPECT().Read(gomock.Any(), gomock.Any(), gomock.Any()).Times(2).Return(reads.Newest{}, nil)
		if err := latest(ctx, nil); err != nil {
			t.Errorf("a small read: %v", err)
		}
		if err := latest(workload.With(ctx, workload.Rules), costlySelection); err != nil {
			t.Errorf("the read of a rule: %v", err)
		}
	})
}

func errorOf[R any](_ R, err error) error { return err }

func TestSelectionOfManyMetricsIsCompiledOnce(t *testing.T) {
	one := []*workerpb.Selector{{Metric: "m", Matchers: costlySelection}}
	many := slices.Repeat(one, 20)
	allocations := func(selectors []*workerpb.Selector) float64 {
		return testing.AllocsPerRun(1, func() {
			if _, err := decodeSelectors(selectors); err != nil {
				t.Fatal(err)
			}
		})
	}
	if got, most := allocations(many), 2*allocations(one); got > most {
		t.Errorf("decoding allocates %v times, want at most %v", got, most)
	}
	_, got := weighSelections(selectionsOf(many))
	if _, want := weighSelections(selectionsOf(one)); got != want {
		t.Errorf("the patterns weigh %d, want %d", got, want)
	}
}
