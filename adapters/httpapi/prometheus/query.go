package prometheus

import (
	"math"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/prometheus/common/model"

	"github.com/raftmetrics/raftmetrics/adapters/httpapi/params"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/adapters/promql"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// FormBytesMax bounds the parameters in the body of a POST.
const FormBytesMax = 1 << 20

// The dialects of clients of Prometheus, and of exporters of OpenTelemetry.
var (
	dialect     = &response.Dialect{Fail: fail, Asked: asked, LongBodies: true}
	otlpDialect = &response.Dialect{Fail: failOTLP, LongBodies: true}
)

// formParams returns the parameters of a request of Prometheus' API: of the query string, and of the body of a POST.
// Unknown ones are ignored there.
func (a *API) formParams(x *response.Exchange, r *http.Request) (params.Params, error) {
	if err := a.config.Bodies.ReadForm(x, r, FormBytesMax); err != nil {
		return params.Params{}, err
	}
	return params.OfForm(r.Form), nil
}

// asked returns the parameters of a request that say what it asks for, as a query string. Unknown ones are left out:
// they may be credentials.
func asked(form url.Values) string {
	known := url.Values{}
	for _, name := range []string{"query", "match[]", "step", "start", "end", "time"} {
		if values := form[name]; len(values) > 0 {
			known[name] = values
		}
	}
	return known.Encode()
}

// secondsMax bounds a time in seconds since 1970. Greater numbers are mostly milliseconds by mistake.
const secondsMax = 1e11

// instant returns the time in parameter name: seconds since 1970, or RFC 3339.
func instant(p params.Params, name string, missing time.Time) (time.Time, error) {
	text, given := p.Get(name)
	if !given {
		return missing, nil
	}
	if seconds, err := strconv.ParseFloat(text, 64); err == nil && seconds > -secondsMax && seconds < secondsMax {
		return time.UnixMilli(int64(math.Round(seconds * 1000))).UTC(), nil
	}
	at, err := time.Parse(time.RFC3339Nano, text)
	if err != nil {
		return at, fault.Field(name, "is "+strconv.Quote(text), "seconds since 1970 or a time such as 2025-11-27T10:30:00Z")
	}
	return at, nil
}

// The earliest and the latest time of Prometheus' API, which its clients send for "no bound".
const (
	earliestTime = "-292273086-05-16T16:47:06Z"
	latestTime   = "292277025-08-18T07:12:54.999999999Z"
)

// bound is instant for the start or end of a listing, which may lie beyond the times that samples can have.
func bound(p params.Params, name string, missing time.Time) (time.Time, error) {
	first, last := metric.TimestampMin.Time(), metric.TimestampMax.Time()
	text, _ := p.Get(name)
	seconds, _ := strconv.ParseFloat(text, 64) // Other texts give 0.
	switch {
	case text == earliestTime || seconds < float64(first.Unix()):
		return first.Add(time.Microsecond), nil // The zero time would be no bound.
	case text == latestTime || seconds >= secondsMax:
		return last, nil
	}
	return instant(p, name, missing)
}

// most returns the limit in parameter name. It is 0 if there is none, which clients of Prometheus also say as 0 or -1.
func most(p params.Params, name string) (int, error) {
	text, given := p.Get(name)
	if !given {
		return 0, nil
	}
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return 0, fault.Field(name, "is "+strconv.Quote(text), "a whole number; 0 is no limit")
	}
	return int(min(max(n, 0), metric.ListingMax)), nil
}

// query answers a question in PromQL at one time.
func (a *API) query(x *response.Exchange, r *http.Request, _ map[string]string) error {
	p, err := a.formParams(x, r)
	if err != nil {
		return err
	}
	at, err := instant(p, "time", a.ports.Now())
	if err != nil {
		return err
	}
	return a.ask(x, r, p, promql.Query{Start: at, End: at})
}

// queryRange answers a question in PromQL at each step of a range.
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
		if *end.at, err = instant(p, end.name, time.Time{}); err != nil {
			return err
		}
	}
	if q.Step, err = p.Span("step"); err != nil {
		return err
	}
	switch {
	case q.Step < time.Millisecond:
		return fault.Field("step", "is missing or below a millisecond", "a duration, in seconds or such as 5m")
	case q.End.Before(q.Start):
		return fault.Field("end", "is before start", "an end at or after start")
	}
	return a.ask(x, r, p, q)
}

// ask completes and answers a question.
func (a *API) ask(x *response.Exchange, r *http.Request, p params.Params, q promql.Query) (err error) {
	q.Text, _ = p.Get("query")
	if q.Lookback, err = p.Span("lookback_delta"); err != nil {
		return err
	}
	limit, err := most(p, "limit")
	if err != nil {
		return err
	}
	if q.Requirement, err = p.Requirement(); err != nil {
		return err
	}
	ctx, end, err := a.ports.Reading(x, r, p, q.Requirement)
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
	return x.SendMade(ctx, r, bytesOf(result), func(t *response.Text) { writeResult(t, result, limit) })
}

// names reads which labels or series are asked for.
func (a *API) names(p params.Params) (n promql.Names, err error) {
	for _, text := range p.All("match[]") {
		matchers, err := a.promql.Selector(text)
		if err != nil {
			return n, err
		}
		n.Selectors = append(n.Selectors, matchers)
	}
	if n.Limit, err = most(p, "limit"); err != nil {
		return n, err
	}
	if n.Start, err = bound(p, "start", time.Time{}); err != nil {
		return n, err
	}
	// An end that cannot be read is no bound, because earlier releases accepted any.
	n.End, _ = bound(p, "end", time.Time{})
	n.Requirement, err = p.Requirement()
	return n, err
}

// list answers with items. It leaves out series that ended before start or began after end.
func (a *API) list(x *response.Exchange, r *http.Request, list func(*listing) error, write func(*response.Text, []string)) (err error) {
	p, err := a.formParams(x, r)
	if err != nil {
		return err
	}
	n, err := a.names(p)
	if err != nil {
		return err
	}
	ctx, end, err := a.ports.Reading(x, r, p, n.Requirement)
	if err != nil {
		return err
	}
	defer func() { err = end(err) }()
	l := listing{ctx: ctx, names: n}
	if err := list(&l); err != nil {
		return err
	}
	return x.SendMade(ctx, r, response.ShortBytes, func(t *response.Text) {
		t.Text = append(t.Text, success...)
		write(t, l.listed.Items)
		if l.listed.Truncated {
			t.Text = append(t.Text, `,"warnings":["`+truncated+`"]`...)
		}
		t.Text = append(t.Text, '}')
	})
}

// labels lists the names of labels.
func (a *API) labels(x *response.Exchange, r *http.Request, _ map[string]string) error {
	return a.list(x, r, func(l *listing) (err error) {
		l.listed, err = a.promql.LabelNames(l.ctx, l.names)
		return err
	}, writeTexts)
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
	}, writeTexts)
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

// format answers a question in PromQL as Prometheus writes it.
func (a *API) format(x *response.Exchange, r *http.Request, _ map[string]string) error {
	p, err := a.formParams(x, r)
	if err != nil {
		return err
	}
	text, _ := p.Get("query")
	if text, err = a.promql.Format(text); err != nil {
		return err
	}
	x.SendJSON(r, http.StatusOK, append(response.AppendText([]byte(success), text), '}'))
	return nil
}
