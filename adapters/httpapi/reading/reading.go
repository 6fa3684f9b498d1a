// Package reading has what the queries of all HTTP APIs share: their timeout, and their entry in the list of running
// queries and in the log.
package reading

import (
	"context"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/format/params"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/admission"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/domain/query/consistency"
	"github.com/raftmetrics/raftmetrics/domain/query/running"
	"github.com/raftmetrics/raftmetrics/ports/confirmed"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// headerLevel reports the consistency level of a response. It is sent with this capitalization, not Go's canonical one.
const headerLevel = "X-RaftMetrics-Level"

// Tracker begins queries.
type Tracker struct {
	Running    inbound.Running
	TimeoutMax time.Duration
}

// Begin sets headerLevel and returns the context of a read, with the requested timeout. The read is tracked until end
// is called with its error; end returns the error to respond with.
func (t Tracker) Begin(
	x *response.Exchange, r *http.Request, p params.Params, need consistency.Requirement,
) (_ context.Context, end func(error) error, err error) {
	timeout, err := p.Timeout()
	if err != nil {
		return nil, nil, err
	}
	x.Header()[headerLevel] = []string{levelOf(need)}
	x.Query = Describe(x, r)
	ctx, done := t.Running.Watch(r.Context(), admission.Shorter(timeout, t.TimeoutMax), x.Query)
	return confirmed.Begin(ctx), func(err error) error { return done(x.SamplesRead, err) }, nil
}

// levelOf returns need in the form of headerLevel: "linearizable", "none" or "none; freshness=5s".
func levelOf(need consistency.Requirement) string {
	if need.FreshnessMax() == 0 {
		return need.Level().String()
	}
	return need.Level().String() + "; freshness=" + need.FreshnessMax().String()
}

// spanParams are the parameters that select a query's time range.
var spanParams = []string{"from", "to", "start", "end", "time"}

// optionParams are the parameters that control how a query is executed, as opposed to what it selects.
var optionParams = []string{"level", "freshness", "timeout"}

// Describe describes a query for tracking and logging. Its parameters must have been validated, so that none is a
// credential.
func Describe(x *response.Exchange, r *http.Request) running.Query {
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
