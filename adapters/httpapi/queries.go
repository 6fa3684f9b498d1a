package httpapi

import (
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/access"
	"github.com/raftmetrics/raftmetrics/adapters/format/params"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/query/running"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// queryTotalsMax bounds the per-query totals in the response to GET /queries.
const queryTotalsMax = 20

// These types are the response to GET /queries. Clients depend on the JSON names.
type (
	queryJSON struct {
		ID          string    `json:"id"`
		Node        string    `json:"node"`
		Route       string    `json:"route"`
		Query       string    `json:"query"` // empty if the client may not see it, as are Span and Caller
		Span        string    `json:"span,omitempty"`
		Started     time.Time `json:"started"`
		Duration    int64     `json:"duration_ms"`
		SamplesRead *int64    `json:"samples_read,omitempty"` // omitted while the query runs
		Code        string    `json:"code,omitempty"`
		Caller      string    `json:"caller,omitempty"`
	}
	queryTotalJSON struct {
		Route       string `json:"route"`
		Query       string `json:"query"`
		Count       int64  `json:"count"`
		Total       int64  `json:"total_ms"`
		Slowest     int64  `json:"slowest_ms"`
		SamplesRead int64  `json:"samples_read"`
		Caller      string `json:"caller,omitempty"`
	}
	queriesJSON struct {
		Running  []queryJSON       `json:"running"`
		Slowest  []queryJSON       `json:"slowest"`
		MostTime []queryTotalJSON  `json:"most_time"`
		Missing  map[string]string `json:"missing,omitempty"`
	}
)

// getQueries serves the running queries of the cluster and the cost of recent ones. Only administrators see the queries
// of other callers.
func (s *Server) getQueries(x *response.Exchange, r *http.Request, _ map[string]string) error {
	if _, err := params.Parse(r); err != nil {
		return err
	}
	o := s.ports.Running.Queries(r.Context())
	if !x.Caller.May(access.Admin) {
		o.Report = o.RedactedFor(x.Caller.Name())
	}
	return x.SendValue(r, http.StatusOK, queriesJSONOf(o))
}

// deleteQuery cancels the queries of a request.
func (s *Server) deleteQuery(x *response.Exchange, r *http.Request, vars map[string]string) error {
	if _, err := params.Parse(r); err != nil {
		return err
	}
	id, err := url.PathUnescape(vars["id"])
	if err != nil || !response.IsRequestID(id) {
		return fault.Field("id", "is not the id of a request", "an id that GET /queries shows")
	}
	if err := s.ports.Running.EndQuery(r.Context(), id); err != nil {
		return err
	}
	x.WriteHeader(http.StatusNoContent)
	return nil
}

func queriesJSONOf(o inbound.QueryOverview) queriesJSON {
	response := queriesJSON{
		Running: []queryJSON{}, Slowest: []queryJSON{}, MostTime: []queryTotalJSON{}, Missing: o.Missing,
	}
	for _, q := range o.Running {
		response.Running = append(response.Running, queryJSONOf(q))
	}
	for _, q := range o.Slowest {
		ended := queryJSONOf(q)
		ended.SamplesRead = &q.SamplesRead
		response.Slowest = append(response.Slowest, ended)
	}
	for _, t := range o.Totals[:min(len(o.Totals), queryTotalsMax)] {
		response.MostTime = append(response.MostTime, queryTotalJSON{
			Route: t.Route, Query: t.Text, Count: t.Count, Total: t.Took.Milliseconds(),
			Slowest: t.Slowest.Milliseconds(), SamplesRead: t.SamplesRead,
			Caller: t.Caller,
		})
	}
	return response
}

func queryJSONOf(q running.Query) queryJSON {
	return queryJSON{
		ID: q.ID, Node: q.Node, Route: q.Route, Query: q.Text, Span: q.Span, Started: q.Started.UTC(),
		Duration: q.Took.Milliseconds(), Code: q.Code, Caller: q.Caller,
	}
}

// spanParams are the parameters that select a query's time range.
var spanParams = []string{"from", "to", "start", "end", "time"}

// optionParams are the parameters that control how a query is executed, as opposed to what it selects.
var optionParams = []string{"level", "freshness", "timeout"}

// describeQuery describes a query for tracking and logging. Its parameters must have been validated, so that none is a
// credential.
func describeQuery(x *response.Exchange, r *http.Request) running.Query {
	q := running.Query{ID: x.ID, Route: x.Route, Caller: x.Caller.Name()}
	raw := r.URL.RawQuery
	if x.Dialect != nil && x.Dialect.QueryParams != nil {
		raw = x.Dialect.QueryParams(r.Form)
	}
	if x.Statement != "" {
		raw = "statement=" + url.QueryEscape(x.Statement[:min(len(x.Statement), running.TextBytesMax)])
	}
	q.Text, q.Span = splitQuery(raw)
	if name, found := strings.CutPrefix(r.URL.EscapedPath(), "/metrics/"); found {
		q.Text = joinParams("metric="+name, q.Text)
	}
	q.Text, q.Span = truncate(q.Text), truncate(q.Span)
	return q
}

// truncate returns at most running.TextBytesMax bytes of text, without retaining the rest in memory.
func truncate(text string) string {
	if len(text) <= running.TextBytesMax {
		return text
	}
	return strings.Clone(text[:running.TextBytesMax])
}

// splitQuery splits a query string into its spanParams and the parameters that describe the query. It drops
// optionParams.
func splitQuery(raw string) (text, span string) {
	for pair := range strings.SplitSeq(raw, "&") {
		name, _, _ := strings.Cut(pair, "=")
		switch {
		case slices.Contains(spanParams, name):
			span = joinParams(span, pair)
		case pair != "" && !slices.Contains(optionParams, name):
			text = joinParams(text, pair)
		}
	}
	return text, span
}

// joinParams appends more to params, unless params already exceeds the length that is shown.
func joinParams(params, more string) string {
	switch {
	case more == "" || len(params) > running.TextBytesMax:
		return params
	case params == "":
		return more
	}
	return params + "&" + more
}
