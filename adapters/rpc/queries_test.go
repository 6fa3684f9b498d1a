package rpc_test

import (
	"context"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/raftmetrics/raftmetrics/domain/query/running"
)

// EndQuery implements outbound.Node: one query is running, with id "known".
func (r *remote) EndQuery(_ context.Context, id string) (int, error) {
	if id == "known" {
		return 1, nil
	}
	return 0, nil
}

// Queries implements outbound.Node.
func (r *remote) Queries(context.Context) (running.Report, error) { return testQueries(), nil }

func testQueries() running.Report {
	q := running.Query{
		ID: "known", Node: "remote", Route: "/aggregate", Text: "metric=a", Span: "from=x",
		Started: time.UnixMicro(1764239400000001).UTC(),
		Took:    time.Second, SamplesRead: 7, Code: "query_timeout", Caller: "grafana",
	}
	return running.Report{
		Running: []running.Query{q}, Slowest: []running.Query{q, q},
		Totals: []running.Total{
			{
				Route:       "/aggregate",
				Text:        "metric=a",
				Caller:      "grafana",
				Count:       3,
				Took:        time.Minute,
				Slowest:     time.Second,
				SamplesRead: 9,
			},
		},
	}
}

func TestQueriesOfAnotherNode(t *testing.T) {
	r := newRemote(t)
	peers := r.peers(t)
	got, err := peers.Client(r.id).Queries(t.Context())
	if diff := cmp.Diff(testQueries(), got); err != nil || diff != "" {
		t.Errorf("Queries: %v (-want +got):\n%s", err, diff)
	}
	for id, want := range map[string]int{"known": 1, "unknown": 0} {
		if ended, err := peers.Client(r.id).EndQuery(t.Context(), id); err != nil || ended != want {
			t.Errorf("EndQuery(%s)=%d, %v, want %d", id, ended, err, want)
		}
	}
}
