package e2e

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"testing"

	"github.com/klauspost/compress/snappy"
	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/prompb"
	"github.com/prometheus/prometheus/tsdb/tsdbutil"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// cornerTime is a time in seconds at which the tests of corners have samples.
const cornerTime = 1764237600

// writeRemote sends samples of a series without further labels by remote write.
func writeRemote(t *testing.T, c *node.Client, name string, series prompb.TimeSeries) {
	t.Helper()
	series.Labels = []prompb.Label{{Name: "__name__", Value: name}}
	plain, err := (&prompb.WriteRequest{Timeseries: []prompb.TimeSeries{series}}).Marshal()
	if err != nil {
		t.Fatal(err)
	}
	do(t, c, http.StatusNoContent, http.MethodPost, "/api/v1/write", string(snappy.Encode(nil, plain)),
		"Content-Type", "application/x-protobuf", "Content-Encoding", "snappy")
}

// expectData posts parameters, given as name, value pairs, and expects a part of the response's data.
func expectData(t *testing.T, c *node.Client, path, want string, parameters ...string) {
	t.Helper()
	form := url.Values{}
	for i := 0; i < len(parameters); i += 2 {
		form.Add(parameters[i], parameters[i+1])
	}
	a := do(t, c, http.StatusOK, http.MethodPost, path, form.Encode(), "Content-Type",
		"application/x-www-form-urlencoded")
	var response struct{ Data json.RawMessage }
	if err := json.Unmarshal([]byte(a.Body), &response); err != nil || !strings.Contains(string(response.Data), want) {
		t.Errorf("%s with %.200q: %s, %v, want %s in it", path, parameters, a.Body, err, want)
	}
}

func TestCornersOfPrometheusAPI(t *testing.T) {
	t.Parallel()
	c := connect(t, start(t, t.TempDir(), "SHARDS=1", "ENABLE_FEATURE=exemplar-storage,promql-experimental-functions"))
	seconds := func(after int64) string { return strconv.FormatInt(cornerTime+after, 10) }
	number := func(after int64, value float64) prompb.TimeSeries {
		return prompb.TimeSeries{Samples: []prompb.Sample{{Timestamp: (cornerTime + after) * 1000, Value: value}}}
	}
	native := func(h *histogram.Histogram) prompb.TimeSeries {
		return prompb.TimeSeries{Histograms: []prompb.Histogram{prompb.FromIntHistogram(cornerTime*1000, h)}}
	}
	writeRemote(t, c, "orders", number(0, 5))
	writeRemote(t, c, "orders", number(20, 6))
	writeRemote(t, c, "latency", native(tsdbutil.GenerateTestHistogram(1)))
	writeRemote(t, c, "young", number(10, 1))
	for range 2 { // The samples are in memory, and then in the file.
		writeRemote(t, c, "orders", number(0, metric.StaleMarker))
		writeRemote(t, c, "orders", number(10, metric.StaleMarker))
		writeRemote(t, c, "orders", number(20, metric.StaleMarker))
		writeRemote(t, c, "latency", native(&histogram.Histogram{Sum: metric.StaleMarker}))
		expectData(t, c, "/api/v1/query_range", fmt.Sprintf(`[[%s,"5"],[%s,"6"]]`, seconds(0), seconds(20)),
			"query", "orders", "start", seconds(0), "end", seconds(20), "step", "10")
		expectData(t, c, "/api/v1/query", `"21"`, "query", "histogram_count(latency)", "time", seconds(0))

		expectData(t, c, "/api/v1/label/__name__/values", `["latency","orders"]`, "end", seconds(9))
		expectData(t, c, "/api/v1/label/__name__/values", `["latency","orders","young"]`, "end", seconds(10))
		expectData(t, c, "/api/v1/labels", `[]`, "end", seconds(-1))
		do(t, c, http.StatusOK, http.MethodPost, "/cluster/flush", "")
	}

	expectData(t, c, "/api/v1/labels", `["__name__"]`)
	expectData(t, c, "/api/v1/labels", `["__name__"]`, "match[]", "orders")
	do(t, c, http.StatusBadRequest, http.MethodGet, "/api/v1/labels?end=noon", "")
	expectData(t, c, "/api/v1/labels", `[]`, "match[]", "nothing")
	for first, last := range map[string]string{
		"-292273086-05-16T16:47:06Z": "292277025-08-18T07:12:54.999999999Z", "-9223309901257974": "9223309901257974",
	} {
		expectData(t, c, "/api/v1/series", `[{"__name__":"orders"}]`, "match[]", "orders", "start", first, "end", last)
		expectData(t, c, "/api/v1/series", `[]`, "match[]", "orders", "start", last)
		expectData(t, c, "/api/v1/series", `[]`, "match[]", "orders", "end", first)
		expectData(t, c, "/api/v1/query_exemplars", `[]`, "query", "orders", "start", first, "end", last)
	}

	long := strings.Repeat("x", metric.SeriesKeyBytesMax+1)
	for matcher, want := range map[string]string{
		`host="a\x01"`: `[]`, `host!="a\x01"`: `"5"`, `host="` + long + `"`: `[]`, `host!="` + long + `"`: `"5"`,
		`host=~"a|b\x01"`: `[]`, `"a\x01"="b"`: `[]`, `"a\x01"=~"b*"`: `"5"`,
	} {
		expectData(t, c, "/api/v1/query", want, "query", "orders{"+matcher+"}", "time", seconds(0))
	}
	expectData(t, c, "/api/v1/query", `"5"`, "query", `limitk(1, sort_by_label(info(orders), "a"))`, "time", seconds(0))

	do(t, c, http.StatusNoContent, http.MethodDelete, "/metrics/latency?to="+seconds(0), "")
	expectData(t, c, "/api/v1/series", `[]`, "match[]", "latency")
}
