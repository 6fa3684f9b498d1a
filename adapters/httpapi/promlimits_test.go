package httpapi

import (
	"context"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/adapters/httpapi/prometheus"
	"github.com/raftmetrics/raftmetrics/adapters/promql"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// prom sends a form to a path of Prometheus' API.
func (rg *rig) prom(path string, form url.Values) *httptest.ResponseRecorder {
	return rg.do(request("POST", "/api/v1/"+path, form.Encode(), "Content-Type", "application/x-www-form-urlencoded"))
}

// TestComplexQueriesAreRejected sends queries that the parser would need hours for, whatever their timeout.
func TestComplexQueriesAreRejected(t *testing.T) {
	rg := newRig(t, nil)
	const parts = 50_000
	for _, query := range []string{
		strings.Repeat("(", parts) + "1" + strings.Repeat(")", parts),
		"1" + strings.Repeat("+1", parts),
		strings.Repeat("abs(", parts) + "a" + strings.Repeat(")", parts),
		"a" + strings.Repeat("[1m:]", parts),
		"a" + strings.Repeat(" or a", parts),
	} {
		for _, path := range []string{"format_query", "analyze_query", "query"} {
			if w := rg.prom(path, url.Values{"query": {query}}); w.Code != http.StatusBadRequest ||
				!strings.Contains(w.Body.String(), "more than 1000 operators") {
				t.Errorf("%s of %.20s…: %d %.200s", path, query, w.Code, w.Body)
			}
		}
	}
	// Patterns and lists are as long as they need to be.
	long := `sum by (` + strings.Repeat("host,", promql.OperatorsMax) + `host) ({a="b"` + strings.Repeat(`,c!="d"`,
		promql.OperatorsMax) + `})`
	if w := rg.prom("format_query", url.Values{"query": {long}}); w.Code != http.StatusOK {
		t.Errorf("a query with long lists: %d %.200s", w.Code, w.Body)
	}
	if w := rg.prom("format_query",
		url.Values{"query": {"1" + strings.Repeat("+1", promql.OperatorsMax)}}); w.Code != http.StatusOK {
		t.Errorf("a query at the limit: %d %.200s", w.Code, w.Body)
	}
}

func TestFormsAreBounded(t *testing.T) {
	w := newRig(t, nil).prom("query", url.Values{"query": {strings.Repeat("1", prometheus.FormBytesMax)}})
	if w.Code != http.StatusRequestEntityTooLarge ||
		!strings.Contains(w.Body.String(), "the form exceeds 1048576 bytes") {
		t.Errorf("%d %.200s, want 413 with the limit", w.Code, w.Body)
	}
}

// memoryRecorder records how much memory the query holds when the end of its response is written.
type memoryRecorder struct {
	*httptest.ResponseRecorder
	memory *queryMemory
	held   int64
}

func (k *memoryRecorder) Write(b []byte) (int, error) {
	k.held = k.memory.held
	return k.ResponseRecorder.Write(b)
}

// TestComputedSeriesTakeMemory checks that computed series count against the budget like those that are read, until the
// response is sent.
func TestComputedSeriesTakeMemory(t *testing.T) {
	for query, points := range map[string]int64{
		"query?query=cpu&time=1700000020":                                            1,
		"query?query=rate(cpu[1h])&time=1700000020":                                  1,
		"query_range?query=cpu&start=1700000000&end=1700000020&step=1":               21,
		"query_range?query=rate(cpu[1h])&start=1700000000&end=1700000020&step=1":     21,
		"query?query=max_over_time(cpu[1h:1s])&time=1700000020":                      3600,
		"query?query=cpu%2Bmax_over_time(rate(cpu[1d])[1h:1s])&time=1700000020":      3600,
		"query_range?query=cpu%20offset%201h&start=1700000000&end=1700000001&step=1": 2,
	} {
		rg := newRig(t, nil)
		rg.queries.EXPECT().Samples(gomock.Any(), gomock.Any()).MinTimes(1).DoAndReturn(
			func(_ context.Context, req inbound.SamplesRequest) (rawdata.Result, func(), error) {
				response := make(rawdata.Result, len(req.Query.Selectors()))
				response[0] = []rawdata.Series{storedSeries(t, `cpu{host="a"}`, 1, 2, 3)}
				return response, func() {}, nil
			})
		w := &memoryRecorder{ResponseRecorder: httptest.NewRecorder(), memory: &rg.memory}
		rg.ServeHTTP(w, request("GET", "/api/v1/"+query, ""))
		if w.Code != http.StatusOK || w.held < points*16 || rg.memory.held != 0 {
			t.Errorf("%s: %d %s; %d bytes held while the response is sent and %d afterwards, "+
				"want %d points and nothing",
				query, w.Code, w.Body, w.held, rg.memory.held, points)
		}
	}
}

// TestListingsFilterNamesOnNodes checks that nodes omit unwanted names, which would otherwise displace matching names
// beyond the first metric.ListingMax.
func TestListingsFilterNamesOnNodes(t *testing.T) {
	rg := newRig(t, nil)
	rg.queries.EXPECT().ListSeries(gomock.Any(), gomock.Any()).Times(2).
		DoAndReturn(func(_ context.Context, r inbound.ListRequest) (inbound.Listed, error) {
			for name, want := range map[string]bool{"a": false, "zebra": true, "zoo": false} {
				if of, err := metric.New(name); err != nil || r.Listing.Covers(of) != want {
					t.Errorf("the listing covers %s: %v, want %v (%v)", name, !want, want, err)
				}
			}
			return inbound.Listed{Items: []string{"zebra"}}, nil
		})
	if w := rg.prom("label/__name__/values",
		url.Values{"match[]": {`{__name__=~"z.*",__name__!="zoo"}`}}); !strings.Contains(w.Body.String(), `["zebra"]`) {
		t.Errorf("%d %s", w.Code, w.Body)
	}
}

// TestMetricsBeyondAListingAreNotMissed checks that a query which selects metrics by pattern does not silently omit
// those beyond the listing limit.
func TestMetricsBeyondAListingAreNotMissed(t *testing.T) {
	rg := newRig(t, nil)
	rg.queries.EXPECT().ListSeries(gomock.Any(), gomock.Any()).AnyTimes().
		Return(inbound.Listed{Items: []string{"a"}, Truncated: true}, nil)
	form := url.Values{"query": {`{__name__=~"z.*"}`}}
	if w := rg.prom("query", form); w.Code != http.StatusUnprocessableEntity ||
		!strings.Contains(w.Body.String(), "metrics") {
		t.Errorf("%d %s, want 422", w.Code, w.Body)
	}
	if w := rg.prom("label/__name__/values", nil); w.Code != http.StatusOK ||
		!strings.Contains(w.Body.String(), `"data":["a"],"warnings":["results truncated due to limit`) {
		t.Errorf("%d %s, want what there is, with a warning", w.Code, w.Body)
	}
}
