package span_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/reads"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// errReached is the error of a query that goes to the archive, which begins with a fence.
var errReached = errors.New("the query reached the archive")

func TestListingsForRecentQueriesSpareTheArchive(t *testing.T) {
	t.Parallel()
	w := daily(t, 1)
	w.noLeader = errReached
	all := must(metric.NewListing(metric.ListingSpec{Kind: metric.ListMetrics}))
	for purpose, l := range map[string]metric.Listing{
		"does the metric exist": must(all.Within(metric.Part{}, name)),
		"which metrics to read": all.Needing(since(10).From(), metric.TimestampMax),
	} {
		if got, err := outbound.Read(
			t.Context(),
			w.querier(),
			linearizable,
			reads.List{Listing: l},
		); !slices.Equal(
			got,
			[]string{"m"},
		) {
			t.Errorf("%s: %q, %v", purpose, got, err)
		}
	}
	older := all.Needing(since(10).From()-1, metric.TimestampMax)
	if _, err := outbound.Read(
		t.Context(),
		w.querier(),
		linearizable,
		reads.List{Listing: older},
	); !errors.Is(
		err,
		errReached,
	) {
		t.Errorf("%v, want %v", err, errReached)
	}
}

func TestFillingFromShardsSparesTheArchive(t *testing.T) {
	t.Parallel()
	w := newWorld(t.Context(), []sample{
		{`m{h="ended"}`, since(1).From(), 1}, {`m{h="a"}`, since(11).From(), 2}, {`m{h="a"}`, since(14).From(), 3},
	}, 10, 1)
	w.noLeader = errReached
	q := must(aggregate.NewQuery(aggregate.QuerySpec{
		Metric: name, Range: since(13), GroupBy: []string{"h"}, Window: must(calendar.ParseWindow("1d")),
	}))
	result := must(serviceOf(w.querier()).Aggregate(t.Context(), inbound.AggregateRequest{Request: aggregate.Request{
		Query: q, Aggregations: []aggregate.Aggregation{aggregate.Max}, Fill: aggregate.FillPrevious,
		HoldLimit: int64(since(13).From() - since(10).From()),
	}}))
	defer result.Release()
	if r := result.Read(); !r.NextGroup() || !r.NextWindow() || r.Values[0].Number != 2 {
		t.Errorf("the first window has %v, want 2", r.Values)
	}
}

// TestRateAcrossGapFromArchive has a meter that keeps counting while it is offline, from an archived day until after
// the range.
func TestRateAcrossGapFromArchive(t *testing.T) {
	t.Parallel()
	var samples []sample
	for day := range archive.Day(days) {
		samples = append(samples, sample{`m{h="steady"}`, since(day).From(), float64(day) * 86400})
		if day < 5 || day > 16 {
			samples = append(samples, sample{`m{h="offline"}`, since(day).From(), float64(day) * 86400})
		}
	}
	w := newWorld(t.Context(), samples, 10, 2)
	w.drop(t.Context(), 10)
	f := func(day archive.Day, want float64, wantErr error) {
		t.Helper()
		q := must(aggregate.NewQuery(aggregate.QuerySpec{
			Metric: name, Range: calendar.Between(since(day).From(), since(day+1).From()-1),
		}))
		request := aggregate.Request{
			Query: q, Aggregations: []aggregate.Aggregation{aggregate.Rate}, Now: since(days).From(),
		}
		result, err := serviceOf(w.querier()).Aggregate(t.Context(), inbound.AggregateRequest{Request: request})
		defer result.Release()
		if (err == nil) != (wantErr == nil) {
			t.Fatalf("day %d: %v, want %v", day, err, wantErr)
		}
		if err != nil {
			return
		}
		if r := result.Read(); !r.NextGroup() || !r.NextWindow() || r.Values[0].Number != want {
			t.Errorf("day %d: %v, want %v", day, r.Values, want)
		}
	}
	for day := range archive.Day(days) {
		f(day, 2, nil)
	}
	w.noLeader = errReached
	f(12, 0, errReached)
	f(18, 2, nil)
}

// TestRateAcrossGapBeforeTheSeriesEnds has a meter that is offline from an archived day of the range until after its
// end. Its newest sample does not count, and so does not show that it has returned.
func TestRateAcrossGapBeforeTheSeriesEnds(t *testing.T) {
	t.Parallel()
	f := func(newest float64, where aggregate.Where) {
		t.Helper()
		samples := []sample{{"m", since(18).From(), newest}}
		for _, day := range []archive.Day{3, 4, 5, 16, 17} {
			samples = append(samples, sample{"m", since(day).From(), float64(day) * 86400})
		}
		for day := range archive.Day(days) {
			samples = append(samples, sample{`m{h="steady"}`, since(day).From(), float64(day) * 86400})
		}
		w := newWorld(t.Context(), samples, 10, 2)
		w.drop(t.Context(), 10)
		q := must(aggregate.NewQuery(aggregate.QuerySpec{
			Metric: name, Range: calendar.Between(since(4).From(), since(12).From()-1), Where: where,
		}))
		request := aggregate.Request{
			Query: q, Aggregations: []aggregate.Aggregation{aggregate.Rate}, Now: since(days).From(),
		}
		result := must(serviceOf(w.querier()).Aggregate(t.Context(), inbound.AggregateRequest{Request: request}))
		defer result.Release()
		if r := result.Read(); !r.NextGroup() || !r.NextWindow() || r.Values[0].Number != 2 {
			t.Errorf("with the newest value %v: %v, want a rate of 2", newest, r.Values)
		}
	}
	f(metric.StaleMarker, aggregate.Where{})
	f(0, must(aggregate.NewWhere(aggregate.Greater, 0)))
}

type unlimited struct{}

func (unlimited) Take(int64) error { return nil }

func TestSeriesOfManyPiecesAreChargedOnce(t *testing.T) {
	t.Parallel()
	const archived, series, bytesMax = 400, 5, 64 << 10 // The result takes 11 KiB, and 8 pieces are in flight.
	var samples []sample
	for day := archive.Day(0); day < archived; day += 4 {
		for i := range series {
			samples = append(samples, sample{fmt.Sprintf(`m{h="%d"}`, i), since(day).From(), 1})
		}
	}
	w := newWorld(t.Context(), samples, archived, 4)
	q := samplesSince(0).WithMemoryBudget(outbound.NewLimitedMemoryScope(unlimited{}, bytesMax))
	if got, err := outbound.Read(
		t.Context(),
		w.querier(),
		linearizable,
		reads.Samples{Query: q},
	); got.Len() != len(
		samples,
	) {
		t.Errorf("%d samples and %v, want %d", got.Len(), err, len(samples))
	}
}
