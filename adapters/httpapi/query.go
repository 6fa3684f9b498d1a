package httpapi

import (
	"context"
	"net/http"
	"slices"
	"strconv"

	"github.com/raftmetrics/raftmetrics/adapters/format/params"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/admission"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/query/consistency"
	"github.com/raftmetrics/raftmetrics/ports/confirmed"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// headerLevel reports the consistency level of a response. It is sent with this capitalization, not Go's canonical one.
const headerLevel = "X-RaftMetrics-Level"

// beginRead sets headerLevel and returns the context of a read, with the requested timeout. The read is tracked until
// end is called with its error; end returns the error to respond with.
func (s *Server) beginRead(
	x *response.Exchange, r *http.Request, p params.Params, need consistency.Requirement,
) (_ context.Context, end func(error) error, err error) {
	timeout, err := p.Timeout()
	if err != nil {
		return nil, nil, err
	}
	x.Header()[headerLevel] = []string{levelOf(need)}
	x.Query = describeQuery(x, r)
	ctx, done := s.ports.Running.Watch(r.Context(), admission.Shorter(timeout, s.config.QueryTimeout), x.Query)
	return confirmed.Begin(ctx), func(err error) error { return done(x.SamplesRead, err) }, nil
}

// timedParams is like params.Parse for requests with time parameters.
func (s *Server) timedParams(r *http.Request, known ...string) (params.Params, error) {
	return params.ParseTimed(r.URL.RawQuery, s.ports.Now(), known...)
}

// levelOf returns need in the form of headerLevel: "linearizable", "none" or "none; freshness=5s".
func levelOf(need consistency.Requirement) string {
	if need.FreshnessMax() == 0 {
		return need.Level().String()
	}
	return need.Level().String() + "; freshness=" + need.FreshnessMax().String()
}

// getLatest serves the latest sample of a metric.
func (s *Server) getLatest(x *response.Exchange, r *http.Request, vars map[string]string) (err error) {
	p, err := params.Parse(r, params.TagPrefix, "level", "freshness", "timeout")
	if err != nil {
		return err
	}
	req, err := latestRequest(p, vars["name"])
	if err != nil {
		return err
	}
	ctx, end, err := s.beginRead(x, r, p, req.Requirement)
	if err != nil {
		return err
	}
	defer func() { err = end(err) }()
	sample, err := s.ports.Queries.Latest(ctx, req)
	if err != nil {
		return err
	}
	x.SendJSON(r, http.StatusOK, appendSample(make([]byte, 0, response.ShortBytes), sample))
	return nil
}

func latestRequest(p params.Params, encodedName string) (req inbound.LatestRequest, err error) {
	if req.Metric, err = pathMetric(encodedName); err != nil {
		return req, err
	}
	if req.Matchers, err = p.Matchers(); err != nil {
		return req, err
	}
	req.Requirement, err = p.Requirement()
	return req, err
}

// aggregateParams are the parameters of GET /aggregate.
var aggregateParams = slices.Concat(params.OfAggregate, []string{"level", "freshness", "timeout"})

// getAggregate serves aggregations over the samples of one or more metrics, with a separate result for each metric.
func (s *Server) getAggregate(x *response.Exchange, r *http.Request, _ map[string]string) (err error) {
	p, err := s.timedParams(r, aggregateParams...)
	if err != nil {
		return err
	}
	names := p.All("metric")
	if len(names) > MetricsMax {
		return fault.Field("metric", "is given "+strconv.Itoa(len(names))+" times", "at most "+strconv.Itoa(MetricsMax))
	}
	requests, err := p.AggregateRequests(names)
	if err != nil {
		return err
	}
	ctx, end, err := s.beginRead(x, r, p, requests[0].Requirement)
	if err != nil {
		return err
	}
	defer func() { err = end(err) }()
	results, err := s.aggregateAll(ctx, requests)
	defer func() {
		for i := range results {
			results[i].Release()
		}
	}()
	for i := range results {
		x.SamplesRead += results[i].SamplesRead
	}
	if err != nil {
		return err
	}
	var options resultOptions
	if _, given := p.Get("timezone"); given {
		options.zone = new(p.Zone)
	}
	return x.StreamJSON(ctx, r, estimateBytes(results, len(requests[0].Aggregations)), func(t *response.Encoder) {
		if len(results) == 1 {
			writeResult(t, &results[0], options)
			return
		}
		writeResults(t, results, options)
	})
}
