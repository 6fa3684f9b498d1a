package httpapi

import (
	"context"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/query/running"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/tests/mocks/inboundmock"
)

// watcher records its calls. A query with "end" in its id is canceled immediately.
type watcher struct {
	*inboundmock.MockRunning
	mu   sync.Mutex
	done []running.Query
}

func (w *watcher) Watch(
	ctx context.Context, timeout time.Duration, q running.Query,
) (context.Context, func(int64, error) error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	if strings.Contains(q.ID, "end") {
		cancel()
	}
	return ctx, func(samplesRead int64, err error) error {
		defer cancel()
		w.mu.Lock()
		defer w.mu.Unlock()
		q.SamplesRead = samplesRead
		w.done = append(w.done, q)
		if err != nil && strings.Contains(q.ID, "end") {
			return fault.New(fault.Conflict, "query_ended", "somebody ended the query")
		}
		return err
	}
}

func TestQueriesAreWatched(t *testing.T) {
	rg := newRig(t, nil)
	one := sample(t, "a b", received, 1)
	rg.queries.EXPECT().Latest(gomock.Any(), gomock.Any()).Return(one, nil)
	rg.queries.EXPECT().ListSeries(gomock.Any(), gomock.Any()).
		DoAndReturn(func(ctx context.Context, _ inbound.ListRequest) (inbound.Listed, error) {
			return inbound.Listed{}, ctx.Err()
		})
	rg.do(request("GET", "/metrics/a%20b?tag.x=1&level=none", "", response.HeaderRequestID, "1"))
	if w := rg.do(request("GET", "/series?list=metrics", "", response.HeaderRequestID,
		"end-2")); w.Code != http.StatusConflict {
		t.Errorf("an ended query: %d %s, want 409", w.Code, w.Body)
	}
	want := []running.Query{
		{ID: "1", Route: "/metrics/{name}", Text: "metric=a%20b&tag.x=1", Caller: "admin"},
		{ID: "end-2", Route: "/series", Text: "list=metrics", Caller: "admin"},
	}
	if diff := cmp.Diff(want, rg.running.done); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestGoldenQueries(t *testing.T) {
	rg := newRig(t, func(c *Config) {
		if err := c.Tokens.Replace([]byte("grafana read grafana-token\n")); err != nil {
			t.Fatal(err)
		}
	})
	var tr transcript
	f := func(method, target string) {
		r := request(method, target, "")
		tr.add(r, "", rg.do(r))
	}
	q := running.Query{
		ID: "9f-1", Node: "worker-1", Route: "/aggregate", Text: "metric=cpu&agg=p95",
		Span:    "from=2024-08-01T00:00:00Z",
		Started: time.Unix(1764239400, 0), Took: 1500 * time.Millisecond,
	}
	ended := q
	ended.SamplesRead, ended.Code, ended.Caller = 17, "query_timeout", "grafana"
	q.Caller = "billing"
	rg.running.EXPECT().Queries(gomock.Any()).Times(2).Return(inbound.QueryOverview{
		Report: running.Report{
			Running: []running.Query{q}, Slowest: []running.Query{ended},
			Totals: []running.Total{
				{Route: "/aggregate", Text: "metric=cpu", Caller: "billing", Count: 3, Took: 4 *
					time.Second, Slowest: 2 * time.Second, SamplesRead: 51},
			},
		},
		Missing: map[string]string{"worker-2": "node worker-2 is unreachable; try again"},
	})
	f("GET", "/queries")
	reader := request("GET", "/queries", "", "Authorization", "Bearer grafana-token")
	tr.add(reader, "by grafana, with the scope read", rg.do(reader))
	rg.running.EXPECT().Queries(gomock.Any()).Return(inbound.QueryOverview{})
	f("GET", "/queries")
	f("GET", "/queries?limit=1")
	rg.running.EXPECT().EndQuery(gomock.Any(), "9f-1").Return(nil)
	f("DELETE", "/queries/9f-1")
	rg.running.EXPECT().EndQuery(gomock.Any(), "9f-2").
		Return(fault.New(fault.NotFound, "query_not_found", "no such query"))
	f("DELETE", "/queries/9f-2")
	f("DELETE", "/queries/a%20b")
	f("GET", "/queries/9f-1")
	golden(t, "queries.txt", tr.String())
}
