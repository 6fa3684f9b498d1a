package prometheus

import (
	"context"
	"math"
	"net/http"
	"strconv"

	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/model/labels"
	engine "github.com/prometheus/prometheus/promql"

	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/adapters/promql"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// success begins every answer of Prometheus' API that is no error.
const success = `{"status":"success","data":`

// truncated is the warning of an answer that leaves something out, as clients know it.
const truncated = "results truncated due to limit"

// listing is a listing on its way to the answer.
type listing struct {
	ctx    context.Context //nolint:containedctx // lives for one request
	names  promql.Names
	listed inbound.Listed
}

// writeTexts appends a list of texts.
func writeTexts(t *response.Text, items []string) {
	t.Text = append(t.Text, '[')
	for i, item := range items {
		if i > 0 {
			t.Text = append(t.Text, ',')
		}
		if t.Text = response.AppendText(t.Text, item); !t.GoOn() {
			return
		}
	}
	t.Text = append(t.Text, ']')
}

// writeLabelSets appends a list of label sets. keys are canonical series keys.
func writeLabelSets(t *response.Text, keys []string) {
	t.Text = append(t.Text, '[')
	for i, key := range keys {
		series, err := metric.ParseSeriesKey(key)
		if err != nil {
			t.Err = fault.Wrap(err, fault.Internal, "internal", "a listed series has no canonical key")
			return
		}
		if i > 0 {
			t.Text = append(t.Text, ',')
		}
		t.Text = append(t.Text, `{"__name__":`...)
		t.Text = response.AppendText(t.Text, series.Name().String())
		for _, tag := range series.Tags().All() {
			t.Text = append(t.Text, ',')
			t.Text = response.AppendText(t.Text, tag.Key)
			t.Text = append(t.Text, ':')
			t.Text = response.AppendText(t.Text, tag.Value)
		}
		if t.Text = append(t.Text, '}'); !t.GoOn() {
			return
		}
	}
	t.Text = append(t.Text, ']')
}

// bytesOf estimates the size of a result's text.
func bytesOf(result *promql.Result) int {
	const pointBytes = 32
	matrix, _ := result.Value.(engine.Matrix)
	return response.ShortBytes + pointBytes*matrix.TotalSamples()
}

// writeResult appends the value of a question in PromQL, with at most limit series if that is not 0.
func writeResult(t *response.Text, result *promql.Result, limit int) {
	t.Text = append(append(append(t.Text, success+`{"resultType":"`...), string(result.Value.Type())...), `","result":`...)
	cut := false
	switch value := result.Value.(type) {
	case engine.Matrix:
		if cut = limit > 0 && len(value) > limit; cut {
			value = value[:limit]
		}
		writeMatrix(t, value)
	case engine.Vector:
		if cut = limit > 0 && len(value) > limit; cut {
			value = value[:limit]
		}
		writeVector(t, value)
	case engine.Scalar:
		t.Text = appendPoint(t.Text, value.T, value.V)
	case engine.String:
		t.Text = append(appendTime(append(t.Text, '['), value.T), ',')
		t.Text = append(response.AppendText(t.Text, value.V), ']')
	}
	t.Text = append(t.Text, '}')
	if cut {
		result.Warnings = append(result.Warnings, truncated)
	}
	for _, remarks := range []struct {
		name  string
		texts []string
	}{{"warnings", result.Warnings}, {"infos", result.Infos}} {
		if len(remarks.texts) > 0 {
			t.Text = append(append(append(t.Text, `,"`...), remarks.name...), `":`...)
			writeTexts(t, remarks.texts)
		}
	}
	t.Text = append(t.Text, '}')
}

func writeMatrix(t *response.Text, matrix engine.Matrix) {
	var times timeTexts
	t.Text = append(t.Text, '[')
	for i, series := range matrix {
		if i > 0 {
			t.Text = append(t.Text, ',')
		}
		t.Text = append(t.Text, `{"metric":`...)
		t.Text = appendLabels(t.Text, series.Metric)
		if len(series.Floats) > 0 {
			t.Text = append(t.Text, `,"values":[`...)
			for k, p := range series.Floats {
				b := t.Text
				if k > 0 {
					b = append(b, ',')
				}
				b = append(times.append(append(b, '['), p.T), `,"`...)
				if t.Text = append(appendNumber(b, p.F), `"]`...); !t.GoOn() {
					return
				}
			}
			t.Text = append(t.Text, ']')
		}
		if len(series.Histograms) > 0 {
			t.Text = append(t.Text, `,"histograms":[`...)
			for k, p := range series.Histograms {
				if k > 0 {
					t.Text = append(t.Text, ',')
				}
				if t.Text = appendHistogram(t.Text, p.T, p.H); !t.GoOn() {
					return
				}
			}
			t.Text = append(t.Text, ']')
		}
		t.Text = append(t.Text, '}')
	}
	t.Text = append(t.Text, ']')
}

func writeVector(t *response.Text, vector engine.Vector) {
	t.Text = append(t.Text, '[')
	for i, sample := range vector {
		if i > 0 {
			t.Text = append(t.Text, ',')
		}
		t.Text = appendLabels(append(t.Text, `{"metric":`...), sample.Metric)
		if sample.H != nil {
			t.Text = appendHistogram(append(t.Text, `,"histogram":`...), sample.T, sample.H)
		} else {
			t.Text = appendPoint(append(t.Text, `,"value":`...), sample.T, sample.F)
		}
		if t.Text = append(t.Text, '}'); !t.GoOn() {
			return
		}
	}
	t.Text = append(t.Text, ']')
}

func appendLabels(b []byte, ls labels.Labels) []byte {
	b = append(b, '{')
	first := true
	ls.Range(func(l labels.Label) {
		if !first {
			b = append(b, ',')
		}
		first = false
		b = append(response.AppendText(b, l.Name), ':')
		b = response.AppendText(b, l.Value)
	})
	return append(b, '}')
}

// appendTime appends milliseconds as seconds.
func appendTime(b []byte, ms int64) []byte {
	if ms < 0 {
		b, ms = append(b, '-'), -ms
	}
	return appendMillis(strconv.AppendInt(b, ms/1000, 10), ms%1000)
}

// appendMillis appends a fraction of a second, unless it is 0.
func appendMillis(b []byte, rest int64) []byte {
	if rest != 0 {
		b = append(b, '.', byte('0'+rest/100), byte('0'+rest/10%10), byte('0'+rest%10))
	}
	return b
}

// timeTexts is appendTime for many times near each other. It keeps the text of all but the last four digits of the seconds.
type timeTexts struct {
	upper int64
	text  []byte
}

func (t *timeTexts) append(b []byte, ms int64) []byte {
	const lowerMillis = 10_000_000
	upper, lower := ms/lowerMillis, uint32(ms%lowerMillis)
	if upper <= 0 {
		return appendTime(b, ms)
	}
	if upper != t.upper {
		t.upper, t.text = upper, strconv.AppendInt(t.text[:0], upper, 10)
	}
	s := lower / 1000
	return appendMillis(append(append(b, t.text...), byte('0'+s/1000), byte('0'+s/100%10), byte('0'+s/10%10), byte('0'+s%10)), int64(lower%1000))
}

// appendPoint appends [time,"value"].
func appendPoint(b []byte, ms int64, value float64) []byte {
	b = append(appendTime(append(b, '['), ms), `,"`...)
	return append(appendNumber(b, value), `"]`...)
}

// appendNumber appends a value as Prometheus does: also +Inf, -Inf and NaN.
func appendNumber(b []byte, value float64) []byte {
	if size := math.Abs(value); size != 0 && (size < 1e-6 || size >= 1e21) {
		return strconv.AppendFloat(b, value, 'e', -1, 64)
	}
	return response.AppendPlain(b, value)
}

// appendHistogram appends [time,{"count":…,"sum":…,"buckets":[[boundaries,"lower","upper","count"],…]}].
func appendHistogram(b []byte, ms int64, h *histogram.FloatHistogram) []byte {
	b = append(appendTime(append(b, '['), ms), `,{"count":"`...)
	b = append(appendNumber(b, h.Count), `","sum":"`...)
	b = append(appendNumber(b, h.Sum), '"')
	some := false
	for it := h.AllBucketIterator(); it.Next(); {
		bucket := it.At()
		if bucket.Count == 0 {
			continue
		}
		if some {
			b = append(b, ',')
		} else {
			b = append(b, `,"buckets":[`...)
		}
		some = true
		b = append(strconv.AppendInt(append(b, '['), boundariesOf(bucket.LowerInclusive, bucket.UpperInclusive), 10), `,"`...)
		b = append(appendNumber(b, bucket.Lower), `","`...)
		b = append(appendNumber(b, bucket.Upper), `","`...)
		b = append(appendNumber(b, bucket.Count), `"]`...)
	}
	if some {
		b = append(b, ']')
	}
	return append(b, "}]"...)
}

// boundariesOf says which ends belong to a bucket: 0 the upper, 1 the lower, 2 none, 3 both.
func boundariesOf(lower, upper bool) int64 {
	switch {
	case lower && upper:
		return 3
	case lower:
		return 1
	case upper:
		return 0
	}
	return 2
}

// errorTypes has the status and type of errors in Prometheus' API. A status of 429 would make Prometheus drop samples.
var errorTypes = map[fault.Kind]struct {
	status int
	name   string
}{
	fault.Internal:        {http.StatusInternalServerError, "internal"},
	fault.Corrupt:         {http.StatusInternalServerError, "internal"},
	fault.Invalid:         {http.StatusBadRequest, "bad_data"},
	fault.Unauthenticated: {http.StatusUnauthorized, "unauthorized"},
	fault.Forbidden:       {http.StatusForbidden, "forbidden"},
	fault.NotFound:        {http.StatusNotFound, "not_found"},
	fault.Conflict:        {http.StatusConflict, "bad_data"},
	fault.TooLarge:        {http.StatusRequestEntityTooLarge, "bad_data"},
	fault.Unsupported:     {http.StatusUnsupportedMediaType, "bad_data"},
	fault.Unprocessable:   {http.StatusUnprocessableEntity, "execution"},
	fault.Exhausted:       {http.StatusServiceUnavailable, "unavailable"},
	fault.Unavailable:     {http.StatusServiceUnavailable, "unavailable"},
	fault.DiskFull:        {http.StatusServiceUnavailable, "unavailable"},
	fault.Timeout:         {http.StatusServiceUnavailable, "timeout"},
	fault.Canceled:        {response.StatusClientClosedRequest, "canceled"},
}

// statusOf returns the status of an answer that reports e to clients of Prometheus.
func statusOf(e *fault.Error) int {
	switch e.Code() {
	case response.CodeMethodNotAllowed:
		return http.StatusMethodNotAllowed
	case response.CodeRequestTimeout: // Prometheus would drop the samples after any status from 400 to 499
		return http.StatusServiceUnavailable
	}
	return errorTypes[e.Kind()].status
}

func fail(x *response.Exchange, r *http.Request, e *fault.Error, message string) {
	x.SendJSON(r, statusOf(e), appendFault(nil, e, message))
}

// appendFault appends an error as Prometheus does, with this API's code and details as further members.
func appendFault(b []byte, e *fault.Error, message string) []byte {
	b = append(append(append(b, `{"status":"error","errorType":"`...), errorTypes[e.Kind()].name...), `","error":`...)
	b = append(response.AppendText(b, message), `,"code":`...)
	return append(response.AppendDetails(response.AppendText(b, e.Code()), e, "status", "errorType", "error", "code"), '}')
}
