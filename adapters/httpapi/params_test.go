package httpapi

import (
	"context"
	"testing"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// TestRelativeTimesUseClusterTime sends relative times to a node whose own clock differs from the cluster's.
func TestRelativeTimesUseClusterTime(t *testing.T) {
	rg := newRig(t, nil)
	var requested []calendar.TimeRange
	rg.queries.EXPECT().Aggregate(gomock.Any(), gomock.Any()).AnyTimes().
		DoAndReturn(func(_ context.Context, req inbound.AggregateRequest) (aggregate.Result, error) {
			requested = append(requested, req.Query.Range())
			return aggregate.Result{}, nil
		})
	f := func(query, from, to string) {
		t.Helper()
		requested = nil
		rg.do(request("GET", "/aggregate?metric=cpu&"+query, ""))
		if len(requested) != 1 || requested[0].From().String() != from || requested[0].To().String() != to {
			t.Errorf("%s requests %v, want %s to %s", query, requested, from, to)
		}
	}
	f("from=-1h&to=now", "2024-08-01T11:00:00Z", "2024-08-01T12:00:00Z")
	f("from=2024-08-01+10:30&to=2024-08-01T12:00:00+01:00", "2024-08-01T10:30:00Z", "2024-08-01T11:00:00Z")
	f("from=2024&to=2024-08-01+12:00+0100", "2024-01-01T00:00:00Z", "2024-08-01T11:00:00Z")
}
