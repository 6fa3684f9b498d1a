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
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/consistency"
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
	return ctx, func(err error) error { return done(x.SamplesRead, err) }, nil
}

// timedParams is like params.Parse for requests with time parameters.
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
var aggregateParams = []string{
	"metric" + params.Repeatable, "from", "to", "timezone", "agg", "where", "window", "fill", "hold",
	params.TagPrefix, "group_by", "top", "bottom", "limit", "approx",
	"level", "freshness", "timeout",
}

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
	requests, err := aggregateRequests(p, names)
	if err != nil {
		return err
	}
	approx, _ := p.Get("approx")
	if approx != "" && approx != "0" && approx != "1" {
		return fault.Field("approx", "is "+strconv.Quote(approx), "1 or 0; quantiles are exact with both")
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
	options := resultOptions{approximate: approx == "1"}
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

// aggregateRequests builds one request for each metric in names. The requests differ only in the metric.
func aggregateRequests(p params.Params, names []string) ([]inbound.AggregateRequest, error) {
	if len(names) == 0 {
		return nil, fault.Field("metric", "is missing", "the name of a metric")
	}
	requests := make([]inbound.AggregateRequest, len(names))
	var spec aggregate.QuerySpec
	for i, name := range names {
		var err error
		if spec.Metric, err = params.ParseMetric(name); err != nil {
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

// aggregateRequest builds the request for the metric in spec, and fills in the rest of spec.
func aggregateRequest(p params.Params, spec *aggregate.QuerySpec) (req inbound.AggregateRequest, err error) {
	if err := parseSpec(p, spec); err != nil {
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
	from, _ := p.Get("from")
	req.Now, req.EndsNow = metric.Timestamp(p.Now.UnixMicro()), calendar.IsRelativeTime(from)
	if req.HoldLimit, err = parseHold(p, &req.Request); err != nil {
		return req, err
	}
	if err := parseGroupSelection(p, &req); err != nil {
		return req, err
	}
	req.Requirement, err = p.Requirement()
	return req, err
}

// parseHold returns the limit in the parameter hold, in microseconds, or 0 if it is missing.
func parseHold(p params.Params, req *aggregate.Request) (int64, error) {
	text, given := p.Get("hold")
	switch {
	case !given:
		return 0, nil
	case !req.IsTimeWeighted():
		return 0, fault.Field("hold", "is given without a time-weighted aggregation",
			"also agg= with time_avg, integral or duration")
	case text == "forever":
		return aggregate.HoldForever, nil
	}
	limit, err := p.Duration("hold")
	if err != nil || limit.Microseconds() <= 0 {
		return 0, fault.Field("hold", "is "+strconv.Quote(text), "a duration above zero, such as 15m, or forever")
	}
	return limit.Microseconds(), nil
}

// parseGroupSelection parses the parameters that select the groups of the result.
func parseGroupSelection(p params.Params, req *inbound.AggregateRequest) (err error) {
	for _, name := range []string{"top", "bottom", "limit"} {
		n, err := p.PositiveInt(name, aggregate.CellsMax)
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

// parseSpec parses the parameters that apply to all metrics of the request.
func parseSpec(p params.Params, spec *aggregate.QuerySpec) (err error) {
	if spec.Matchers, err = p.Matchers(); err != nil {
		return err
	}
	if spec.Range, err = p.TimeRange(); err != nil {
		return err
	}
	if text, given := p.Get("window"); given {
		if spec.Window, err = calendar.ParseWindowIn(text, p.Zone); err != nil {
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
