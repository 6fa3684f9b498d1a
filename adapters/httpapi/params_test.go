package httpapi

import (
	"context"
	"testing"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// TestNowIsThatOfTheCluster asks with times before now through a node whose own clock shows something else.
func TestNowIsThatOfTheCluster(t *testing.T) {
	rg := newRig(t, nil)
	var asked []aggregate.TimeRange
	rg.queries.EXPECT().Aggregate(gomock.Any(), gomock.Any()).AnyTimes().DoAndReturn(func(_ context.Context, req inbound.AggregateRequest) (aggregate.Result, error) {
		asked = append(asked, req.Query.Range())
		return aggregate.Result{}, nil
	})
	f := func(query, from, to string) {
		t.Helper()
		asked = nil
		rg.do(request("GET", "/aggregate?metric=cpu&"+query, ""))
		if len(asked) != 1 || asked[0].From().String() != from || asked[0].To().String() != to {
			t.Errorf("%s asks for %v, want %s to %s", query, asked, from, to)
		}
	}
	f("from=-1h&to=now", "2024-08-01T11:00:00Z", "2024-08-01T12:00:00Z")
	f("from=2024-08-01+10:30&to=2024-08-01T12:00:00+01:00", "2024-08-01T10:30:00Z", "2024-08-01T11:00:00Z")
	f("from=2024&to=2024-08-01+12:00+0100", "2024-01-01T00:00:00Z", "2024-08-01T11:00:00Z")
}
