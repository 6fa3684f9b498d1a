package e2e

import (
	"fmt"
	"math"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"testing"

	"github.com/klauspost/compress/snappy"
	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/prompb"
	writev2 "github.com/prometheus/prometheus/prompb/io/prometheus/write/v2"
	"github.com/prometheus/prometheus/tsdb/tsdbutil"

	"github.com/raftmetrics/raftmetrics/adapters/format/native"
	"github.com/raftmetrics/raftmetrics/adapters/format/payload"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

func histogramWithThreshold(number int64, threshold float64) *histogram.Histogram {
	h := tsdbutil.GenerateTestHistogram(number)
	h.ZeroThreshold = threshold
	return h
}

// TestNaNThresholdIsRejected sends both kinds of histograms with a zero threshold of NaN, beside a valid one.
func TestNaNThresholdIsRejected(t *testing.T) {
	t.Parallel()
	c := connect(t, start(t, t.TempDir(), "SHARDS=1"))
	invalid := histogramWithThreshold(1, math.NaN())
	var request prompb.WriteRequest
	for job, h := range map[string]prompb.Histogram{
		"integers": prompb.FromIntHistogram(cornerTime*1000, invalid),
		"floats":   prompb.FromFloatHistogram(cornerTime*1000, invalid.ToFloat(nil)),
		"valid":    prompb.FromIntHistogram(cornerTime*1000, histogramWithThreshold(1, 0.001)),
	} {
		request.Timeseries = append(request.Timeseries, prompb.TimeSeries{
			Labels:     []prompb.Label{{Name: "__name__", Value: "latency"}, {Name: "job", Value: job}},
			Histograms: []prompb.Histogram{h},
		})
	}
	plain, err := request.Marshal()
	if err != nil {
		t.Fatal(err)
	}
	response := do(t, c, http.StatusBadRequest, http.MethodPost, "/api/v1/write", string(snappy.Encode(nil, plain)),
		"Content-Type", "application/x-protobuf", "Content-Encoding", "snappy")
	if want := "zero threshold must not be NaN"; !strings.Contains(response.Body, want) {
		t.Errorf("the response is %s, want %q in it", response.Body, want)
	}
	expectData(t, c, "/api/v1/series", `[{"__name__":"latency","job":"valid"}]`, "match[]", "latency")
}

// TestStoredNaNThresholdFailsItsQueries restores such histograms as an earlier release stored them. A query that reads
// them must fail and name their series, rather than run forever or count resets. It succeeds once they are deleted.
func TestStoredNaNThresholdFailsItsQueries(t *testing.T) {
	t.Parallel()
	c := connect(t, start(t, t.TempDir(), "SHARDS=1"))
	for name, tags := range map[string]string{"totals": "", "deltas": `__temporality__="delta",`} {
		for job, threshold := range map[string]float64{"valid": 0.001, "faulty": math.NaN()} {
			export := exportOfHistograms(t, fmt.Sprintf("%s{%sjob=%q}", name, tags, job), threshold)
			do(t, c, http.StatusOK, http.MethodPost, "/samples", export, "Content-Type", native.ContentType)
		}
		query := func(status int, expression string) string {
			t.Helper()
			form := url.Values{"query": {fmt.Sprintf(expression, name)}, "time": {strconv.Itoa(cornerTime + 60)}}
			return do(t, c, status, http.MethodGet, "/api/v1/query?"+form.Encode(), "").Body
		}
		const quantile = "histogram_quantile(0.9, sum(rate(%s[5m])))"
		for _, expression := range []string{
			quantile, "sum(%s)", "sum_over_time(%s[5m])", "histogram_count(sum(increase(%s[5m])))", "resets(%s[5m])",
		} {
			const want = `job=\"faulty\"} has a histogram whose zero threshold is NaN`
			if body := query(http.StatusUnprocessableEntity, expression); !strings.Contains(body, want) {
				t.Errorf("%s of %s: %s, want %q in it", expression, name, body, want)
			}
		}
		want := query(http.StatusOK, `histogram_quantile(0.9, sum(rate(%s{job="valid"}[5m])))`)
		do(t, c, http.StatusNoContent, http.MethodDelete, "/metrics/"+name+"?tag.job=faulty", "")
		if got := query(http.StatusOK, quantile); got != want || !strings.Contains(got, `"value"`) {
			t.Errorf("%s after the deletion: %s, want the value of %s", name, got, want)
		}
	}
}

// exportOfHistograms returns a native export of a series with three histograms, which no protocol has validated.
func exportOfHistograms(t *testing.T, key string, threshold float64) string {
	t.Helper()
	series, err := metric.ParseSeriesKey(key)
	if err != nil {
		t.Fatal(err)
	}
	run := rawdata.Run{Series: series}
	for number := range int64(3) {
		message := writev2.FromIntHistogram(0, 0, histogramWithThreshold(number, threshold))
		data, err := message.Marshal()
		if err != nil {
			t.Fatal(err)
		}
		record := rawdata.Record{Payload: append([]byte{payload.TypeHistogram}, data...)}
		for offset, value := range rawdata.AppendRecord(nil, record) {
			run.Times = append(run.Times, (cornerTime+15*number)*1e6+int64(offset))
			run.Values = append(run.Values, value)
		}
	}
	return string(native.Append([]byte(native.Magic), run)) + native.End
}
