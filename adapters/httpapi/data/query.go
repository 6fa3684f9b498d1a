package data

import (
	"net/http"
	"slices"
	"strconv"

	"github.com/raftmetrics/raftmetrics/adapters/format/params"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// timedParams is like params.Parse for requests with time parameters.
func (a *API) timedParams(r *http.Request, known ...string) (params.Params, error) {
	return params.ParseTimed(r.URL.RawQuery, a.ports.Now(), known...)
}

// getLatest serves the latest sample of a metric.
func (a *API) getLatest(x *response.Exchange, r *http.Request, vars map[string]string) (err error) {
	p, err := params.Parse(r, params.TagPrefix, "level", "freshness", "timeout")
	if err != nil {
		return err
	}
	req, err := latestRequest(p, vars["name"])
	if err != nil {
		return err
	}
	ctx, end, err := a.ports.Reads.Begin(x, r, p, req.Requirement)
	if err != nil {
		return err
	}
	defer func() { err = end(err) }()
	sample, err := a.ports.Queries.Latest(ctx, req)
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
	req.Suspects = p.Suspects()
	req.Requirement, err = p.Requirement()
	return req, err
}

// aggregateParams are the parameters of GET /aggregate.
var aggregateParams = slices.Concat(params.OfAggregate, []string{"level", "freshness", "timeout"})

// getAggregate serves aggregations over the samples of one or more metrics, with a separate result for each metric.
func (a *API) getAggregate(x *response.Exchange, r *http.Request, _ map[string]string) (err error) {
	p, err := a.timedParams(r, aggregateParams...)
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
	ctx, end, err := a.ports.Reads.Begin(x, r, p, requests[0].Requirement)
	if err != nil {
		return err
	}
	defer func() { err = end(err) }()
	results, err := a.aggregateAll(ctx, requests)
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
