package span_test

import (
	"errors"
	"slices"
	"testing"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/application/query/span"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/reads"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/mocks/outboundmock"
)

var errStore = fault.New(fault.Unavailable, outbound.CodeObjectStore, "cannot read day=2026-01-22/x/manifest.json")

func TestQueriesMarkDamagedDays(t *testing.T) {
	t.Parallel()
	w := daily(t, 1)
	missing := fault.New(fault.Unavailable, "archive_object_missing", "day=2026-01-23/x/manifest.json is missing")
	for _, failure := range []error{errStore, missing, missing} {
		if _, err := scanSamples(t, w, failure); !errors.Is(err, failure) {
			t.Errorf("%v, want %v", err, failure)
		}
	}
	if !slices.Equal(w.damaged, []archive.Day{firstDay + 3}) {
		t.Fatalf("marked %v, want the day of the missing object once", w.damaged)
	}
	var omissions outbound.Omissions
	partial := linearizable
	partial.Omit = omissions.Add
	got := must(
		outbound.Read(t.Context(), w.querier(), partial, reads.Samples{Query: samplesSince(0)}),
	)
	if omitted := omissions.Cause(); got.Len() != days-1 || omitted == nil {
		t.Errorf("an optional read has %d samples and omits %v, want all other days", got.Len(), omitted)
	}
}

func TestOptionalReadsDoWithoutTheStore(t *testing.T) {
	t.Parallel()
	w := daily(t, 1)
	ctrl := gomock.NewController(t)
	node := outboundmock.NewMockNode(ctrl)
	peers := outboundmock.NewMockPeers(ctrl)
	peers.EXPECT().At(gomock.Any()).Return(node).Times(2)
	node.EXPECT().
		Read(gomock.Any(), gomock.Any(), gomock.AssignableToTypeOf(reads.List{})).
		Return(nil, errStore).
		Times(2)
	list := func(target reads.Target) ([]string, error) {
		return outbound.Read(
			t.Context(),
			span.New(span.Config{Shards: localOf(w.shard), Peers: peers, View: w, Leader: w}),
			target,
			reads.List{Listing: must(metric.NewListing(metric.ListingSpec{Kind: metric.ListMetrics}))},
		)
	}
	if _, err := list(linearizable); !errors.Is(err, errStore) {
		t.Errorf("%v, want %v", err, errStore)
	}
	var omissions outbound.Omissions
	partial := linearizable
	partial.Omit = omissions.Add
	got, err := list(partial)
	if err != nil || !slices.Equal(got, []string{"m"}) || !errors.Is(omissions.Cause(), errStore) {
		t.Errorf("%q, %v, omitted %v; want the shards' metric and the cause", got, err, omissions.Cause())
	}
}
