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

// success starts every successful response of the Prometheus API.
const success = `{"status":"success","data":`

// truncated is Prometheus' warning for a response that exceeds its limit.
const truncated = "results truncated due to limit"

// listing holds the request and result of a listing.
type listing struct {
	ctx    context.Context //nolint:containedctx // lives for one request
	names  promql.Names
	listed inbound.Listed
}

// writeStrings appends a JSON array of strings.
func writeStrings(t *response.Encoder, items []string) {
	t.Buf = append(t.Buf, '[')
	for i, item := range items {
		if i > 0 {
			t.Buf = append(t.Buf, ',')
		}
		t.Buf = response.AppendText(t.Buf, item)
		if !t.FlushIfFull() {
			return
		}
	}
	t.Buf = append(t.Buf, ']')
}

// writeLabelSets appends a list of label sets. keys are canonical series keys.
func writeLabelSets(t *response.Encoder, keys []string) {
	t.Buf = append(t.Buf, '[')
	for i, key := range keys {
		series, err := metric.ParseSeriesKey(key)
		if err != nil {
			t.Err = fault.Wrap(err, fault.Internal, "internal", "a listed series has no canonical key")
			return
		}
		if i > 0 {
			t.Buf = append(t.Buf, ',')
		}
		t.Buf = append(t.Buf, `{"__name__":`...)
		t.Buf = response.AppendText(t.Buf, series.Name().String())
		for _, tag := range series.Tags().All() {
			t.Buf = append(t.Buf, ',')
			t.Buf = response.AppendText(t.Buf, tag.Key)
			t.Buf = append(t.Buf, ':')
			t.Buf = response.AppendText(t.Buf, tag.Value)
		}
		t.Buf = append(t.Buf, '}')
		if !t.FlushIfFull() {
			return
		}
	}
	t.Buf = append(t.Buf, ']')
}

// estimateBytes estimates the encoded size of a result.
func estimateBytes(result *promql.Result) int {
	const pointBytes = 32
	matrix, _ := result.Value.(engine.Matrix)
	return response.ShortBytes + pointBytes*matrix.TotalSamples()
}

// writeResult appends the result of a PromQL query, with at most limit series unless limit is 0.
func writeResult(t *response.Encoder, result *promql.Result, limit int) {
	t.Buf = append(append(append(t.Buf, success+`{"resultType":"`...), string(result.Value.Type())...),
		`","result":`...)
	cut := false
	switch value := result.Value.(type) {
	case engine.Matrix:
		cut = limit > 0 && len(value) > limit
		if cut {
			value = value[:limit]
		}
		writeMatrix(t, value)
	case engine.Vector:
		cut = limit > 0 && len(value) > limit
		if cut {
			value = value[:limit]
		}
		writeVector(t, value)
	case engine.Scalar:
		t.Buf = appendPoint(t.Buf, value.T, value.V)
	case engine.String:
		t.Buf = append(appendTime(append(t.Buf, '['), value.T), ',')
		t.Buf = append(response.AppendText(t.Buf, value.V), ']')
	}
	t.Buf = append(t.Buf, '}')
	if cut {
		result.Warnings = append(result.Warnings, truncated)
	}
	for _, remarks := range []struct {
		name     string
		messages []string
	}{{"warnings", result.Warnings}, {"infos", result.Infos}} {
		if len(remarks.messages) > 0 {
			t.Buf = append(append(append(t.Buf, `,"`...), remarks.name...), `":`...)
			writeStrings(t, remarks.messages)
		}
	}
	t.Buf = append(t.Buf, '}')
}

func writeMatrix(t *response.Encoder, matrix engine.Matrix) {
	var times timeEncoder
	t.Buf = append(t.Buf, '[')
	for i, series := range matrix {
		if i > 0 {
			t.Buf = append(t.Buf, ',')
		}
		t.Buf = append(t.Buf, `{"metric":`...)
		t.Buf = appendLabels(t.Buf, series.Metric)
		if len(series.Floats) > 0 {
			t.Buf = append(t.Buf, `,"values":[`...)
			for k, p := range series.Floats {
				b := t.Buf
				if k > 0 {
					b = append(b, ',')
				}
				b = append(times.append(append(b, '['), p.T), `,"`...)
				t.Buf = append(appendNumber(b, p.F), `"]`...)
				if !t.FlushIfFull() {
					return
				}
			}
			t.Buf = append(t.Buf, ']')
		}
		if len(series.Histograms) > 0 {
			t.Buf = append(t.Buf, `,"histograms":[`...)
			for k, p := range series.Histograms {
				if k > 0 {
					t.Buf = append(t.Buf, ',')
				}
				t.Buf = appendHistogram(t.Buf, p.T, p.H)
				if !t.FlushIfFull() {
					return
				}
			}
			t.Buf = append(t.Buf, ']')
		}
		t.Buf = append(t.Buf, '}')
	}
	t.Buf = append(t.Buf, ']')
}

func writeVector(t *response.Encoder, vector engine.Vector) {
	t.Buf = append(t.Buf, '[')
	for i, sample := range vector {
		if i > 0 {
			t.Buf = append(t.Buf, ',')
		}
		t.Buf = appendLabels(append(t.Buf, `{"metric":`...), sample.Metric)
		if sample.H != nil {
			t.Buf = appendHistogram(append(t.Buf, `,"histogram":`...), sample.T, sample.H)
		} else {
			t.Buf = appendPoint(append(t.Buf, `,"value":`...), sample.T, sample.F)
		}
		t.Buf = append(t.Buf, '}')
		if !t.FlushIfFull() {
			return
		}
	}
	t.Buf = append(t.Buf, ']')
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

// timeEncoder is a faster appendTime for many nearby times. It caches all but the last four digits of the seconds.
type timeEncoder struct {
	upper int64
	text  []byte
}

func (t *timeEncoder) append(b []byte, ms int64) []byte {
	const lowerMillis = 10_000_000
	upper, lower := ms/lowerMillis, uint32(ms%lowerMillis)
	if upper <= 0 {
		return appendTime(b, ms)
	}
	if upper != t.upper {
		t.upper, t.text = upper, strconv.AppendInt(t.text[:0], upper, 10)
	}
	s := lower / 1000
	return appendMillis(append(append(b, t.text...), byte('0'+s/1000), byte('0'+s/100%10), byte('0'+s/10%10),
		byte('0'+s%10)), int64(lower%1000))
}

// appendPoint appends [time,"value"].
func appendPoint(b []byte, ms int64, value float64) []byte {
	b = append(appendTime(append(b, '['), ms), `,"`...)
	return append(appendNumber(b, value), `"]`...)
}

// appendNumber appends a value as Prometheus does, including +Inf, -Inf and NaN.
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
		b = append(strconv.AppendInt(append(b, '['), boundariesOf(bucket.LowerInclusive, bucket.UpperInclusive), 10),
			`,"`...)
		b = append(appendNumber(b, bucket.Lower), `","`...)
		b = append(appendNumber(b, bucket.Upper), `","`...)
		b = append(appendNumber(b, bucket.Count), `"]`...)
	}
	if some {
		b = append(b, ']')
	}
	return append(b, "}]"...)
}

// boundariesOf encodes which bounds of a bucket are inclusive: 0 the upper, 1 the lower, 2 neither, 3 both.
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

// statusOf returns the HTTP status that reports e to Prometheus clients.
func statusOf(e *fault.Error) int {
	switch e.Code() {
	case response.CodeMethodNotAllowed:
		return http.StatusMethodNotAllowed
	case codeReloadFailed:
		return http.StatusInternalServerError
	case response.CodeRequestTimeout: // Prometheus would drop the samples after a 4xx status
		return http.StatusServiceUnavailable
	}
	return errorTypes[e.Kind()].status
}

func fail(x *response.Exchange, r *http.Request, e *fault.Error, message string) {
	x.SendJSON(r, statusOf(e), appendFault(nil, e, message))
}

// appendFault appends an error as Prometheus does, with the native error code and details as further fields.
func appendFault(b []byte, e *fault.Error, message string) []byte {
	b = append(append(append(b, `{"status":"error","errorType":"`...), errorTypes[e.Kind()].name...), `","error":`...)
	b = append(response.AppendText(b, message), `,"code":`...)
	return append(response.AppendDetails(response.AppendText(b, e.Code()), e, "status", "errorType", "error", "code"),
		'}')
}
