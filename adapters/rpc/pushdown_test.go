package rpc_test

import (
	"context"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/consistency"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/query/reads"
	"github.com/raftmetrics/raftmetrics/domain/rangefunc"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

var pushdownRead = reads.InShards(consistency.Read{Shards: []shard.ID{3, 1}})

func pushdownQuery(t *testing.T) rangefunc.Query {
	t.Helper()
	part := rangefunc.Part{
		Metric: testQuery(t).Metric(), Matchers: testQuery(t).Matchers(), Function: rangefunc.SumOverTime,
		Range: time.Minute, First: -7,
		Parameter:   0.5,
		Aggregation: rangefunc.Sum, Tags: []string{"dc", "host"}, Without: true,
	}
	extreme, count := part, part
	extreme.Aggregation, count.Aggregation, count.Without = rangefunc.Max, rangefunc.Count, false
	q, err := rangefunc.NewQuery(15_000, 3, part, extreme, count)
	if err != nil {
		t.Fatal(err)
	}
	return q
}

func TestPushdownGroupsRoundTrip(t *testing.T) {
	r := newRemote(t)
	q := pushdownQuery(t)
	tags := []metric.Tag{{Key: "rack", Value: "7"}}
	want := rangefunc.Result{
		{SamplesRead: 5, Metadata: "m", Groups: []*rangefunc.Group{
			{Tags: tags, Counts: []uint32{1, 0, math.MaxUint32}, Sums: []aggregate.Compensated{
				{High: 0.1}, {}, {High: 1e300, Low: 0.5},
			}},
			{Tags: []metric.Tag{}, First: 2, Counts: []uint32{4}, Sums: []aggregate.Compensated{{High: 3, Low: 0.25}}},
		}},
		{Groups: []*rangefunc.Group{{Tags: tags, Counts: []uint32{1, 2, 3}, Extremes: []float64{-1, 0, 5}}, {
			Tags: []metric.Tag{}, First: 1, Counts: []uint32{1}, Extremes: []float64{7},
		}}},
		{Rejected: true, SamplesRead: 7},
	}
	r.EXPECT().Read(gomock.Any(), pushdownRead, gomock.AssignableToTypeOf(reads.Pushdown{})).DoAndReturn(
		func(_ context.Context, _ reads.Target, op reads.Op) (reads.Result, error) {
			got, _ := op.(reads.Pushdown)
			same := cmp.Comparer(func(a, b metric.Matchers) bool { return cmp.Equal(a.List(), b.List()) })
			name := cmp.Comparer(func(a, b metric.Metric) bool { return a == b })
			if diff := cmp.Diff(q.Parts(), got.Parts(), same, name); diff != "" || got.Step() != 15_000 ||
				got.Steps() != 3 {
				t.Errorf("%d steps of %d ms, parts %s", got.Steps(), got.Step(), diff)
			}
			return want, nil
		})
	got, err := outbound.Read(t.Context(), r.peers(t).Client(r.id), pushdownRead, reads.Pushdown{Query: q})
	if diff := cmp.Diff(want, got); err != nil || diff != "" {
		t.Errorf("error %v, %s", err, diff)
	}
	r.EXPECT().
		Read(gomock.Any(), pushdownRead, gomock.AssignableToTypeOf(reads.Pushdown{})).
		Return(nil, rawdata.ErrTooMany)
	if _, err := outbound.Read(
		t.Context(),
		r.peers(t).Client(r.id),
		pushdownRead,
		reads.Pushdown{Query: q},
	); fault.From(err).
		Code() !=
		"too_many_samples" {
		t.Errorf("error=%v, want too_many_samples", err)
	}
	many := rangefunc.Result{
		{}, {}, {Groups: slices.Repeat([]*rangefunc.Group{{Counts: make([]uint32, 3)}}, 1_400_000)},
	}
	r.EXPECT().Read(gomock.Any(), pushdownRead, gomock.AssignableToTypeOf(reads.Pushdown{})).Return(many, nil)
	if _, err := outbound.Read(
		t.Context(),
		r.peers(t).Client(r.id),
		pushdownRead,
		reads.Pushdown{Query: q},
	); fault.From(err).
		Code() !=
		"too_many_samples" {
		t.Errorf(
			"more cells than a response may have: %v, want too_many_samples, at which the gateway takes fewer steps",
			err,
		)
	}
	r.EXPECT().Read(gomock.Any(), pushdownRead, gomock.AssignableToTypeOf(reads.Pushdown{})).Return(want[:1], nil)
	if _, err := outbound.Read(
		t.Context(),
		r.peers(t).Client(r.id),
		pushdownRead,
		reads.Pushdown{Query: q},
	); err == nil {
		t.Error("the result of another query was accepted")
	}
}

// TestDeferredSeriesRoundTrip covers the fields that a streamed read adds to the request and the response.
func TestDeferredSeriesRoundTrip(t *testing.T) {
	series, err := metric.ParseSeriesKey(`cpu{rack="7"}`)
	if err != nil {
		t.Fatal(err)
	}
	selector := rawdata.Selector{
		Metric: series.Name(), Keys: []string{series.Key()}, Windows: rawdata.Windows{Start: -5, Step: 9, Width: 2},
	}
	q, err := rawdata.NewQuery(selector)
	if err != nil {
		t.Fatal(err)
	}
	want := rawdata.Summary{Samples: 5000, First: -3, Last: 1 << 50}
	r := newRemote(t)
	r.EXPECT().Read(gomock.Any(), pushdownRead, gomock.AssignableToTypeOf(reads.Samples{})).DoAndReturn(
		func(_ context.Context, _ reads.Target, op reads.Op) (reads.Result, error) {
			got, _ := op.(reads.Samples)
			if s := got.Selectors()[0]; got.InlineMax() != 100 || s.Windows != selector.Windows ||
				!slices.Equal(s.Keys, selector.Keys) {
				t.Errorf("%+v with %d samples inline, want %+v with 100", s, got.InlineMax(), selector)
			}
			return rawdata.Result{{{Series: series, Deferred: want}}}, nil
		})
	got, err := outbound.Read(
		t.Context(),
		r.peers(t).Client(r.id),
		pushdownRead,
		reads.Samples{Query: q.Deferring(100)},
	)
	if err != nil || len(got[0]) != 1 || got[0][0].Deferred != want {
		t.Errorf("result %+v, %v, want one series deferred as %+v", got, err, want)
	}
}
