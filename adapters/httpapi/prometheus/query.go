package prometheus

import (
	"math"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/raftmetrics/raftmetrics/adapters/format/params"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/adapters/promql"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// FormBytesMax bounds the parameters in the body of a POST.
const FormBytesMax = 1 << 20

// The dialects of Prometheus clients and OpenTelemetry exporters.
var (
	dialect     = &response.Dialect{Fail: fail, QueryParams: queryParams, LargeBodies: true}
	otlpDialect = &response.Dialect{Fail: failOTLP, LargeBodies: true}
)

// formParams returns the parameters from the query string and from the body of a POST. The Prometheus API ignores
// unknown ones.
func (a *API) formParams(x *response.Exchange, r *http.Request) (params.Params, error) {
	if err := a.config.ReadBodies.ReadForm(x, r, FormBytesMax); err != nil {
		return params.Params{}, err
	}
	return params.FromForm(r.Form), nil
}

// queryParams returns the parameters that describe a query, as a query string. It omits unknown ones, which may be
// credentials.
func queryParams(form url.Values) string {
	known := url.Values{}
	for _, name := range []string{"query", "match[]", "step", "start", "end", "time"} {
		if values := form[name]; len(values) > 0 {
			known[name] = values
		}
	}
	return known.Encode()
}

// secondsMax bounds a Unix time in seconds. Larger values are usually milliseconds sent by mistake.
const secondsMax = 1e11

// parseTime returns the time in parameter name, given as Unix seconds or in RFC 3339.
func parseTime(p params.Params, name string, missing time.Time) (time.Time, error) {
	text, given := p.Get(name)
	if !given {
		return missing, nil
	}
	if seconds, err := strconv.ParseFloat(text, 64); err == nil && seconds > -secondsMax && seconds < secondsMax {
		return time.UnixMilli(int64(math.Round(seconds * 1000))).UTC(), nil
	}
	at, err := time.Parse(time.RFC3339Nano, text)
	if err != nil {
		return at, fault.Field(name, "is "+fault.Quote(text),
			"seconds since 1970 or a time such as 2025-11-27T10:30:00Z")
	}
	return at, nil
}

// The minimum and maximum times of the Prometheus API, which clients send to mean "unbounded".
const (
	earliestTime = "-292273086-05-16T16:47:06Z"
	latestTime   = "292277025-08-18T07:12:54.999999999Z"
)

// parseBound is like parseTime for the start or end of a listing, which may lie outside the range of sample timestamps.
func parseBound(p params.Params, name string, missing time.Time) (time.Time, error) {
	first, last := metric.TimestampMin.Time(), metric.TimestampMax.Time()
	text, _ := p.Get(name)
	seconds, _ := strconv.ParseFloat(text, 64) // 0 if it is not a number
	switch {
	case text == earliestTime || seconds < float64(first.Unix()):
		return first.Add(time.Microsecond), nil // the zero time would mean unbounded
	case text == latestTime || seconds >= secondsMax:
		return last, nil
	}
	return parseTime(p, name, missing)
}

// parseLimit returns the limit in parameter name, or 0 for no limit. Prometheus clients also send 0 or -1 for that.
func parseLimit(p params.Params, name string) (int, error) {
	text, given := p.Get(name)
	if !given {
		return 0, nil
	}
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return 0, fault.Field(name, "is "+fault.Quote(text), "a whole number; 0 is no limit")
	}
	return int(min(max(n, 0), metric.LongListingMax)), nil
}

// query serves a PromQL instant query.
func (a *API) query(x *response.Exchange, r *http.Request, _ map[string]string) error {
	p, err := a.formParams(x, r)
	if err != nil {
		return err
	}
	at, err := parseTime(p, "time", a.ports.Now())
	if err != nil {
		return err
	}
	return a.exec(x, r, p, promql.Query{Start: at, End: at})
}

// queryRange serves a PromQL range query.
func (a *API) queryRange(x *response.Exchange, r *http.Request, _ map[string]string) error {
	p, err := a.formParams(x, r)
	if err != nil {
		return err
	}
	var q promql.Query
	for _, end := range []struct {
		name string
		at   *time.Time
	}{{"start", &q.Start}, {"end", &q.End}} {
		if _, given := p.Get(end.name); !given {
			return fault.Field(end.name, "is missing", "seconds since 1970 or a time such as 2025-11-27T10:30:00Z")
		}
		if *end.at, err = parseTime(p, end.name, time.Time{}); err != nil {
			return err
		}
	}
	if q.Step, err = p.Duration("step"); err != nil {
		return err
	}
	switch {
	case q.Step < time.Millisecond:
		return fault.Field("step", "is missing or below a millisecond", "a duration, in seconds or such as 5m")
	case q.End.Before(q.Start):
		return fault.Field("end", "is before start", "an end at or after start")
	}
	return a.exec(x, r, p, q)
}

// exec fills in the remaining parameters of q, executes it and sends the result.
func (a *API) exec(x *response.Exchange, r *http.Request, p params.Params, q promql.Query) (err error) {
	q.Text, _ = p.Get("query")
	if q.Lookback, err = p.Duration("lookback_delta"); err != nil {
		return err
	}
	limit, err := parseLimit(p, "limit")
	if err != nil {
		return err
	}
	if q.Requirement, err = p.Requirement(); err != nil {
		return err
	}
	ctx, end, err := a.ports.Reads.Begin(x, r, p, q.Requirement)
	if err != nil {
		return err
	}
	defer func() { err = end(err) }()
	result, err := a.promql.Exec(ctx, q)
	if err != nil {
		return err
	}
	defer result.Close()
	x.SamplesRead = result.SamplesRead
	return x.StreamJSON(ctx, r, estimateBytes(result), func(t *response.Encoder) { writeResult(t, result, limit) })
}

// selectors parses the parameter match[].
func (a *API) selectors(p params.Params) (selectors [][]*labels.Matcher, _ error) {
	for _, text := range p.All("match[]") {
		matchers, err := a.promql.Selector(text)
		if err != nil {
			return nil, err
		}
		selectors = append(selectors, matchers)
	}
	return selectors, nil
}

// names parses the parameters that select labels or series.
func (a *API) names(p params.Params) (n promql.Names, err error) {
	if n.Selectors, err = a.selectors(p); err != nil {
		return n, err
	}
	if n.Limit, err = parseLimit(p, "limit"); err != nil {
		return n, err
	}
	if n.Start, err = parseBound(p, "start", time.Time{}); err != nil {
		return n, err
	}
	if n.End, err = parseBound(p, "end", time.Time{}); err != nil {
		return n, err
	}
	n.Requirement, err = p.Requirement()
	return n, err
}

// list serves a listing. It omits series that ended before start or began after end.
func (a *API) list(
	x *response.Exchange, r *http.Request, list func(*listing) error, write func(*response.Encoder, []string),
) (err error) {
	p, err := a.formParams(x, r)
	if err != nil {
		return err
	}
	n, err := a.names(p)
	if err != nil {
		return err
	}
	ctx, end, err := a.ports.Reads.Begin(x, r, p, n.Requirement)
	if err != nil {
		return err
	}
	defer func() { err = end(err) }()
	l := listing{ctx: ctx, names: n}
	if err := list(&l); err != nil {
		return err
	}
	return x.StreamJSON(ctx, r, response.ShortBytes, func(t *response.Encoder) {
		t.Buf = append(t.Buf, success...)
		write(t, l.listed.Items)
		if l.listed.Truncated {
			t.Buf = append(t.Buf, `,"warnings":["`+truncated+`"]`...)
		}
		t.Buf = append(t.Buf, '}')
	})
}

// labels lists the names of labels.
func (a *API) labels(x *response.Exchange, r *http.Request, _ map[string]string) error {
	return a.list(x, r, func(l *listing) (err error) {
		l.listed, err = a.promql.LabelNames(l.ctx, l.names)
		return err
	}, writeStrings)
}

// labelValues lists the values of a label.
func (a *API) labelValues(x *response.Exchange, r *http.Request, vars map[string]string) error {
	name, err := url.PathUnescape(vars["name"])
	if err != nil {
		return fault.Wrap(err, fault.Invalid, "invalid_argument", "the label's name is not encoded as in URLs")
	}
	if unescaped := model.UnescapeName(name, model.ValueEncodingEscaping); unescaped != "" {
		name = unescaped
	}
	return a.list(x, r, func(l *listing) (err error) {
		l.listed, err = a.promql.LabelValues(l.ctx, name, l.names)
		return err
	}, writeStrings)
}

// series lists series.
func (a *API) series(x *response.Exchange, r *http.Request, _ map[string]string) error {
	return a.list(x, r, func(l *listing) (err error) {
		if len(l.names.Selectors) == 0 {
			return fault.New(fault.Invalid, "invalid_argument", "no match[] parameter provided")
		}
		l.listed, err = a.promql.Series(l.ctx, l.names)
		return err
	}, writeLabelSets)
}

// expressionToParse returns the parameter query.
func (a *API) expressionToParse(x *response.Exchange, r *http.Request) (string, error) {
	p, err := a.formParams(x, r)
	if err != nil {
		return "", err
	}
	text, _ := p.Get("query")
	return text, nil
}

// format serves a PromQL expression as Prometheus formats it.
func (a *API) format(x *response.Exchange, r *http.Request, _ map[string]string) error {
	text, err := a.expressionToParse(x, r)
	if err != nil {
		return err
	}
	if text, err = a.promql.Format(text); err != nil {
		return err
	}
	x.SendJSON(r, http.StatusOK, append(response.AppendText([]byte(success), text), '}'))
	return nil
}
