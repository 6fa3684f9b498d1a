package httpapi

import (
	"context"
	"net/http"
	"strconv"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/httpapi/admission"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/params"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/query/consistency"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// headerLevel reports how fresh an answer is. It is sent in this spelling, not in Go's canonical one.
const headerLevel = "X-RaftMetrics-Level"

// reading returns the context of a read, with the timeout that the parameters ask for, and sets headerLevel. The read
// is watched until end is called with its error; end returns the error to answer with.
func (s *Server) reading(x *response.Exchange, r *http.Request, p params.Params, need consistency.Requirement) (_ context.Context, end func(error) error, err error) {
	timeout, err := p.Timeout()
	if err != nil {
		return nil, nil, err
	}
	x.Header()[headerLevel] = []string{levelOf(need)}
	x.Asked = askedBy(x, r)
	ctx, done := s.ports.Running.Watch(r.Context(), admission.Shorter(timeout, s.config.QueryTimeout), x.Asked)
	return ctx, func(err error) error { return done(x.SamplesRead, err) }, nil
}

// timedParams is Parse for requests with times.
func (s *Server) timedParams(r *http.Request, known ...string) (params.Params, error) {
	p, err := params.Parse(r, known...)
	p.Now = s.ports.Now()
	if name, given := p.Get("timezone"); given && err == nil {
		p.Zone, err = params.Zone("timezone", name)
	}
	return p, err
}

// levelOf returns need in the form of headerLevel: "linearizable", "none" or "none; freshness=5s".
func levelOf(need consistency.Requirement) string {
	if need.FreshnessMax() == 0 {
		return need.Level().String()
	}
	return need.Level().String() + "; freshness=" + need.FreshnessMax().String()
}

// getLatest answers with a metric's newest sample.
func (s *Server) getLatest(x *response.Exchange, r *http.Request, vars map[string]string) (err error) {
	p, err := params.Parse(r, params.TagPrefix, "level", "freshness", "timeout")
	if err != nil {
		return err
	}
	req, err := latestRequest(p, vars["name"])
	if err != nil {
		return err
	}
	ctx, end, err := s.reading(x, r, p, req.Requirement)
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
	if req.Metric, err = nameInPath(encodedName); err != nil {
		return req, err
	}
	if req.Matchers, err = p.Matchers(); err != nil {
		return req, err
	}
	req.Requirement, err = p.Requirement()
	return req, err
}

// aggregateParams are the parameters of GET /aggregate.
var aggregateParams = []string{
	"metric" + params.Repeatable, "from", "to", "timezone", "agg", "where", "window", "fill", params.TagPrefix, "group_by", "top", "bottom", "limit", "approx",
	"level", "freshness", "timeout",
}

// getAggregate answers values of aggregations over the samples of a metric, or of several, one by one.
func (s *Server) getAggregate(x *response.Exchange, r *http.Request, _ map[string]string) (err error) {
	p, err := s.timedParams(r, aggregateParams...)
	if err != nil {
		return err
	}
	names := p.All("metric")
	if len(names) > MetricsMax {
		return fault.Field("metric", "is given "+strconv.Itoa(len(names))+" times", "at most "+strconv.Itoa(MetricsMax))
	}
	requests, err := aggregateRequests(p, names)
	if err != nil {
		return err
	}
	approx, _ := p.Get("approx")
	if approx != "" && approx != "0" && approx != "1" {
		return fault.Field("approx", "is "+strconv.Quote(approx), "1 or 0; quantiles are exact with both")
	}
	ctx, end, err := s.reading(x, r, p, requests[0].Requirement)
	if err != nil {
		return err
	}
	defer func() { err = end(err) }()
	responses, err := s.aggregateAll(ctx, requests)
	defer func() {
		for i := range responses {
			responses[i].Release()
		}
	}()
	for i := range responses {
		x.SamplesRead += responses[i].SamplesRead
	}
	if err != nil {
		return err
	}
	return x.SendMade(ctx, r, textBytes(responses, len(requests[0].Aggregations)), func(t *response.Text) {
		if len(responses) == 1 {
			writeResponse(t, &responses[0], approx == "1")
			return
		}
		writeResponses(t, responses, approx == "1")
	})
}

// aggregateRequests reads one request for each of the metrics names. They differ only in the metric.
func aggregateRequests(p params.Params, names []string) ([]inbound.AggregateRequest, error) {
	if len(names) == 0 {
		return nil, fault.Field("metric", "is missing", "the name of a metric")
	}
	requests := make([]inbound.AggregateRequest, len(names))
	var spec aggregate.QuerySpec
	for i, name := range names {
		var err error
		if spec.Metric, err = params.MetricOf(name); err != nil {
			return nil, err
		}
		if i == 0 {
			if requests[0], err = aggregateRequest(p, &spec); err != nil {
				return nil, err
			}
			continue
		}
		requests[i] = requests[0]
		if requests[i].Query, err = aggregate.NewQuery(spec); err != nil {
			return nil, err
		}
	}
	return requests, nil
}

// aggregateRequest reads the request about the metric in spec, and completes spec.
func aggregateRequest(p params.Params, spec *aggregate.QuerySpec) (req inbound.AggregateRequest, err error) {
	if err := readSpec(p, spec); err != nil {
		return req, err
	}
	if req.Query, err = aggregate.NewQuery(*spec); err != nil {
		return req, err
	}
	req.Aggregations = aggregate.DefaultAggregations()
	if text, given := p.Get("agg"); given {
		if req.Aggregations, err = aggregate.ParseAggregations(text); err != nil {
			return req, err
		}
	}
	if text, given := p.Get("fill"); given {
		if spec.Window.IsZero() {
			return req, fault.Field("fill", "is given without window", "also window=")
		}
		if req.Fill, err = aggregate.ParseFill(text); err != nil {
			return req, err
		}
	}
	if err := chooseGroups(p, &req); err != nil {
		return req, err
	}
	req.Requirement, err = p.Requirement()
	return req, err
}

// chooseGroups reads which groups the answer has.
func chooseGroups(p params.Params, req *inbound.AggregateRequest) (err error) {
	for _, name := range []string{"top", "bottom", "limit"} {
		n, err := p.Whole(name, aggregate.GroupsMax)
		switch {
		case err != nil:
			return err
		case n == 0:
			continue
		case len(req.Query.GroupBy()) == 0:
			return fault.Field(name, "is given without group_by", "also group_by=")
		case name == "limit":
			req.Limit = n
			continue
		case req.Ranking != nil:
			return fault.Field(name, "is given with top", "only one of them")
		}
		ranking, err := aggregate.NewRanking(name, n, name == "bottom")
		if err != nil {
			return err
		}
		req.Ranking = &ranking
	}
	return nil
}

// readSpec reads what all metrics of the request have in common.
func readSpec(p params.Params, spec *aggregate.QuerySpec) (err error) {
	if spec.Matchers, err = p.Matchers(); err != nil {
		return err
	}
	if spec.Range, err = p.TimeRange(); err != nil {
		return err
	}
	if text, given := p.Get("window"); given {
		if spec.Window, err = aggregate.ParseWindowIn(text, p.Zone); err != nil {
			return err
		}
	}
	if text, given := p.Get("where"); given {
		if spec.Where, err = aggregate.ParseWhere(text); err != nil {
			return err
		}
	}
	if text, given := p.Get("group_by"); given {
		for key := range strings.SplitSeq(text, ",") {
			spec.GroupBy = append(spec.GroupBy, strings.TrimSpace(key))
		}
	}
	return nil
}
