package admin

import (
	"net/http"
	"net/url"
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
func (a *API) getQueries(x *response.Exchange, r *http.Request, _ map[string]string) error {
	if _, err := params.Parse(r); err != nil {
		return err
	}
	o := a.ports.Running.Queries(r.Context())
	if !x.Caller.May(access.Admin) {
		o.Report = o.RedactedFor(x.Caller.Name())
	}
	return x.SendValue(r, http.StatusOK, queriesJSONOf(o))
}

// deleteQuery cancels the queries of a request.
func (a *API) deleteQuery(x *response.Exchange, r *http.Request, vars map[string]string) error {
	if _, err := params.Parse(r); err != nil {
		return err
	}
	id, err := url.PathUnescape(vars["id"])
	if err != nil || !response.IsRequestID(id) {
		return fault.Field("id", "is not the id of a request", "an id that GET /queries shows")
	}
	if err := a.ports.Running.EndQuery(r.Context(), id); err != nil {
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
