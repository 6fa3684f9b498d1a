package httpapi

import (
	"context"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// nest returns a query with nested calls of f around cpu.
func nest(f string, times int) string {
	query := "cpu"
	for range times {
		query = strings.Replace(f, "?", query, 1)
	}
	return query
}

// TestQueriesReserveMemory sends queries for which the engine needs much memory regardless of what they read. They hold
// it until the response is sent.
func TestQueriesReserveMemory(t *testing.T) {
	const mega = 1 << 20
	for _, c := range []struct {
		query string
		least int64
	}{
		{"max_over_time(vector(1)[1h:10ms])", 10 * mega},
		{"max_over_time(vector(1)[100000h:1ms])", 1000 * mega},
		{"max_over_time(cpu[1h:10ms])", 5 * mega},
		{"max_over_time(max_over_time(cpu[100y:1y])[1h:10ms])", 5 * mega},
		{nest(`label_join(?,"a","","a","a")`, 12), mega},
		{nest(`label_join(?,"a","`+strings.Repeat("-", 1000)+`","a","a")`, 8), mega},
		{nest(`label_replace(?,"a","$1$1$1","a","(.*)")`, 8), mega},
		{`count_values("v",cpu)`, 0},
		{`label_replace(cpu,"a","$1","b","(.*)")`, 0},
		{"rate(cpu[1d])", 0},
	} {
		rg := newRig(t, nil)
		rg.queries.EXPECT().Samples(gomock.Any(), gomock.Any()).AnyTimes().DoAndReturn(
			func(_ context.Context, req inbound.SamplesRequest) (rawdata.Result, func(), error) {
				response := make(rawdata.Result, len(req.Query.Selectors()))
				response[0] = []rawdata.Series{storedSeries(t, `cpu{host="a"}`, 1, 2, 3)}
				return response, func() {}, nil
			})
		w := rg.prom("query", url.Values{"query": {c.query}, "time": {"1700000020"}})
		held, most := rg.memory.held, rg.memory.peak
		if most < c.least || c.least == 0 && most > 64<<10 {
			t.Errorf("%.60s reserved %d bytes, want at least %d, and little for a small query; %d %.200s",
				c.query, most, c.least, w.Code, w.Body)
		}
		if held != 0 {
			t.Errorf("%.60s still holds %d bytes after the response", c.query, held)
		}
	}
}

// TestCountedValuesReserveMemory queries one series for each value of a metric. Most have a single point, but the
// engine allocates all steps for each.
func TestCountedValuesReserveMemory(t *testing.T) {
	const steps = 1001
	for query, values := range map[string]int64{
		`count_values("v",cpu)`: 3, `count_values("v",cpu*2)`: steps,
		`count_values("v",cpu)+count_values("v",-cpu)`: 2 * steps,
	} {
		rg := newRig(t, nil)
		rg.queries.EXPECT().Samples(gomock.Any(), gomock.Any()).DoAndReturn(
			func(_ context.Context, req inbound.SamplesRequest) (rawdata.Result, func(), error) {
				response := make(rawdata.Result, len(req.Query.Selectors()))
				for i := range response {
					response[i] = []rawdata.Series{storedSeries(t, `cpu{host="a"}`, 1, 2, 3)}
				}
				return response, func() {}, nil
			})
		w := rg.prom("query_range",
			url.Values{"query": {query}, "start": {"1700000000"}, "end": {"1700001000"}, "step": {"1"}})
		total := rg.memory.peak
		if least := values * steps * 16; total < least && least > 64<<10 || total > 2*least+steps*16*64 {
			t.Errorf("%s reserved %d bytes, want about %d; %d %.200s", query, total, least, w.Code, w.Body)
		}
	}
}

// TestCostlyPatternsAreRejected sends patterns that take gigabytes to compile or minutes to match.
func TestCostlyPatternsAreRejected(t *testing.T) {
	rg := newRig(t, nil)
	repeated := "(?:" + strings.Repeat(".?", 400) + "){1000}"
	for _, c := range []struct{ path, name, text, want string }{
		{"query", "query", `cpu{host=~"` + repeated + `"}`, "more than 100000 states"},
		{"query", "query", `cpu{host!~"` + repeated + `"}`, "more than 100000 states"},
		{"query", "query", "cpu{host=~`" + repeated + "`}", "more than 100000 states"},
		{"format_query", "query", `cpu{host=~"` + repeated + `"}`, "more than 100000 states"},
		{"analyze_query", "query", `cpu{host=~"` + repeated + `"}`, "more than 100000 states"},
		{"series", "match[]", `cpu{host=~"` + repeated + `"}`, "more than 100000 states"},
		{"series", "match[]", `{__name__=~"x(?:` + strings.Repeat(".?", 80) + `){100}"}`, "at most 10000"},
		{"query", "query", `{__name__=~"x(?:` + strings.Repeat(".?", 80) + `){100}"}`, "at most 10000"},
		{"query", "query", `label_replace(cpu,"a","$1","b","` + repeated + `")`, "at most 10000"},
		{"query", "query", `label_replace(cpu,"a","$1","b",("` + repeated + `"))`, "at most 10000"},
	} {
		if w := rg.prom(c.path, url.Values{c.name: {c.text}}); w.Code != http.StatusBadRequest ||
			!strings.Contains(w.Body.String(), c.want) {
			t.Errorf("%s %.40s…: %d %.300s, want 400 with %q", c.path, c.text, w.Code, w.Body, c.want)
		}
	}
}
