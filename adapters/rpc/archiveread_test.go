package rpc_test

import (
	"context"
	"errors"
	"reflect"
	"testing"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/consistency"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/query/reads"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

func TestReadsOfTheArchiveCarryTheirView(t *testing.T) {
	t.Parallel()
	r, q := newRemote(t), testQuery(t)
	client := r.peers(t).Client(r.id)
	view := archive.View{
		Months: []archive.Version{{Day: 31, Attempt: "m", Checksum: "c"}},
		URL:    "s3://bucket", Versions: []archive.Version{{Day: -3, Attempt: "a", Checksum: "00"}},
		Hidden: archive.Hidden{
			Tombstones: []archive.Tombstone{
				{Metric: q.Metric(), Matchers: q.Matchers(), Range: q.Range(), WholeRecords: true},
				{Metric: q.Metric(), Range: q.Range(), Event: metric.UnpackEventID([]byte("\x01a"))},
			},
			Cutoffs: []archive.Cutoffs{
				{Cutoffs: metric.Cutoffs{Default: 5, Rules: []metric.CutoffRule{{Pattern: "a*", Before: -7}}}},
				{Cutoffs: metric.Cutoffs{Default: 9}, Since: new(archive.Day(0))},
			},
		},
	}
	series, errSeries := metric.ParseSeriesKey(`cpu{host="a"}`)
	samples, errSamples := rawdata.NewQuery(rawdata.Selector{Metric: q.Metric()})
	listing, errListing := metric.NewListing(metric.ListingSpec{Kind: metric.ListMetrics})
	if err := errors.Join(errSeries, errSamples, errListing); err != nil {
		t.Fatal(err)
	}
	edge := aggregate.Edge{
		Series: series, First: aggregate.Point{At: -1, Value: 2}, Last: aggregate.Point{At: 3, Value: 4},
		Increase: aggregate.Compensated{High: 5, Low: 6},
	}
	r.EXPECT().Read(gomock.Any(), reads.InDays(view), gomock.AssignableToTypeOf(reads.Partials{})).
		Return(aggregate.Table{Edges: []aggregate.Edge{edge}}, nil)
	r.EXPECT().
		Read(gomock.Any(), reads.InDays(view), gomock.AssignableToTypeOf(reads.Samples{})).
		Return(rawdata.Result{{{Series: series}}}, nil)
	r.EXPECT().Read(gomock.Any(), reads.InDays(view), gomock.AssignableToTypeOf(reads.Latest{}))
	r.EXPECT().
		Read(gomock.Any(), reads.InDays(view), gomock.AssignableToTypeOf(reads.List{})).
		Return([]string{"cpu"}, nil)

	table, err := outbound.Read(t.Context(), client, reads.InDays(view), reads.Partials{Query: q})
	if err != nil || !reflect.DeepEqual(table.Edges, []aggregate.Edge{edge}) {
		t.Errorf("edges %+v, %v, want %+v", table.Edges, err, edge)
	}
	if result, err := outbound.Read(
		t.Context(),
		client,
		reads.InDays(view),
		reads.Samples{Query: samples},
	); err != nil ||
		len(result[0]) != 1 {
		t.Errorf("samples %v, %v, want one series", result, err)
	}
	if got, err := outbound.Read(
		t.Context(),
		client,
		reads.InDays(view),
		reads.Latest{Metric: q.Metric(), Matchers: q.Matchers()},
	); err != nil ||
		got.Found {
		t.Errorf("latest found %v, %v, want none", got, err)
	}
	if items, err := outbound.Read(
		t.Context(),
		client,
		reads.InDays(view),
		reads.List{Listing: listing},
	); err != nil ||
		len(items) != 1 {
		t.Errorf("items %v, %v, want one", items, err)
	}
}

// TestReadsOfShardsCarryTheBoundary also sends a range that the boundary has closed, with more windows than a client
// may ask for.
func TestReadsOfShardsCarryTheBoundary(t *testing.T) {
	t.Parallel()
	r := newRemote(t)
	read := consistency.Read{Shards: []shard.ID{1}, CompleteFrom: new(metric.Timestamp(0))}
	wide, err := calendar.NewTimeRange(read.CompleteFrom, new(metric.TimestampMax-1))
	if err != nil {
		t.Fatal(err)
	}
	r.EXPECT().Read(gomock.Any(), reads.InShards(read), gomock.AssignableToTypeOf(reads.Partials{})).DoAndReturn(
		func(_ context.Context, _ reads.Target, op reads.Op) (reads.Result, error) {
			q, _ := op.(reads.Partials)
			if q.Range() != wide || q.Window().IsZero() {
				t.Errorf("range %v and window %v, want %v with a window", q.Range(), q.Window(), wide)
			}
			return aggregate.Table{}, consistency.ErrBoundaryMoved
		})
	_, err = outbound.Read(
		t.Context(),
		r.peers(t).Client(r.id),
		reads.InShards(read),
		reads.Partials{Query: testQuery(t).Within(wide)},
	)
	if !errors.Is(err, consistency.ErrBoundaryMoved) {
		t.Errorf("%v, want %v", err, consistency.ErrBoundaryMoved)
	}
}
