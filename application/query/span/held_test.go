package span_test

import (
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// TestValueHoldsFromTheArchive queries two days in the shards, for a series whose only sample is archived.
func TestValueHoldsFromTheArchive(t *testing.T) {
	t.Parallel()
	const day = 24 * time.Hour
	w := newWorld(t.Context(), []sample{{`m{h="quiet"}`, since(9).From(), 5}}, 10, 1)
	w.drop(t.Context(), 10)
	f := func(holdLimit int64, wantHeld time.Duration) {
		t.Helper()
		request := aggregate.Request{
			Query:        must(aggregate.NewQuery(aggregate.QuerySpec{Metric: name, Range: since(12)})),
			Aggregations: must(aggregate.ParseAggregations("integral")),
			Now:          since(14).From(), EndsNow: true, HoldLimit: holdLimit,
		}
		result := must(serviceOf(w.querier()).Aggregate(t.Context(), inbound.AggregateRequest{Request: request}))
		defer result.Release()
		want := 5 * wantHeld.Seconds()
		if r := result.Read(); !r.NextGroup() || !r.NextWindow() || r.Values[0].Number != want {
			t.Errorf("the integral is %v, want %v", r.Values, want)
		}
	}
	f(aggregate.HoldForever, 2*day)
	f((4 * day).Microseconds(), day)
}
