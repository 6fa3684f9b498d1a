package e2e

import (
	"context"
	"fmt"
	"math"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/golang/snappy"
	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/model/value"
	"github.com/prometheus/prometheus/prompb"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
)

// federatingConfig keeps only series that have the node's external label, and removes it for the comparison.
const federatingConfig = `
global: {%sscrape_interval: 1s}
scrape_configs:
  - job_name: federate
    honor_labels: true
    metrics_path: /federate
    params: {"match[]": ['{job="app"}', 'load']}
    authorization: {credentials: %s}
    static_configs: [{targets: ['%s']}]
    metric_relabel_configs:
      - {action: keep, source_labels: [region], regex: eu}
      - {action: labeldrop, regex: region}
`

// readingConfig has the node's external label, which Prometheus adds to its matchers and removes from the results.
const readingConfig = `
global: {external_labels: {region: eu}}
remote_read: [{url: "%s/api/v1/read", read_recent: true, authorization: {credentials: %s}}]
`

// The history has more samples than one batch of a node with the least memory for queries.
const historySeries, historySamples = 60, 1500

// writeHistory writes series with a sample every 15 seconds until last: floats, of which the first series ends in a
// stale marker, and one of native histograms.
func writeHistory(t *testing.T, c *node.Client, last time.Time) {
	t.Helper()
	for i := range historySeries + 1 {
		s := prompb.TimeSeries{Labels: []prompb.Label{
			{Name: "__name__", Value: "load"},
			{Name: "host", Value: "\"é\" " + strconv.Itoa(i)},
			{Name: "job", Value: "app"},
		}}
		for k := range int64(historySamples) {
			at := last.UnixMilli() - (historySamples-1-k)*15_000
			if i < historySeries {
				s.Samples = append(s.Samples, prompb.Sample{Timestamp: at, Value: math.Sqrt(float64(k)) + float64(i)})
				continue
			}
			n := k%500 + 1 // with counter resets
			s.Labels[0].Value = "latency"
			s.Histograms = append(s.Histograms, prompb.FromIntHistogram(at, &histogram.Histogram{
				Count: uint64(3 * n), Sum: float64(n) / 4, ZeroThreshold: 0.001,
				PositiveSpans: []histogram.Span{{Offset: 1, Length: 2}}, PositiveBuckets: []int64{n, n},
			}))
		}
		if i == 0 {
			s.Samples[historySamples-1].Value = math.Float64frombits(value.StaleNaN)
		}
		message, err := (&prompb.WriteRequest{Timeseries: []prompb.TimeSeries{s}}).Marshal()
		if err != nil {
			t.Fatal(err)
		}
		do(t, c, http.StatusNoContent, http.MethodPost, "/api/v1/write", string(snappy.Encode(nil, message)),
			"Content-Type", "application/x-protobuf")
	}
}

// TestPrometheusFederatesAndReads compares a node with one real Prometheus that federates from it, and with another
// that reads from it. Prometheus 2 reads samples, and Prometheus 3 streamed chunks.
func TestPrometheusFederatesAndReads(t *testing.T) {
	t.Parallel()
	nodetest.NeedPrometheus(t)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	file := filepath.Join(t.TempDir(), "prometheus.yml")
	if err := os.WriteFile(file, []byte("global: {external_labels: {region: eu}}"), 0o600); err != nil {
		t.Fatal(err)
	}
	p := start(t, t.TempDir(), "PROMETHEUS_CONFIG="+file, "QUERY_MEMORY_LIMIT=16MiB", "SHARDS=2")
	c, last := connect(t, p), time.Now().Add(-time.Second)
	writeHistory(t, c, last)
	run := func(configuration string) *node.Client {
		address, err := fleet.FreeAddress(ctx, fleet.Loopback)
		if err != nil {
			t.Fatal(err)
		}
		nodetest.RunPrometheus(ctx, t, t.TempDir(), address, configuration)
		client := node.NewClient("http://"+address, 1)
		t.Cleanup(client.Close)
		return client
	}
	setting := nodetest.HistogramSetting(t)
	federating := run(fmt.Sprintf(federatingConfig, setting, node.Token, strings.TrimPrefix(p.URL, "http://")))
	reading := run(fmt.Sprintf(readingConfig, p.URL, node.Token))
	f := func(prometheus *node.Client, query string, want node.Copied) {
		t.Helper()
		got, err := node.AwaitCopy(ctx, prometheus, c, query, last)
		if err != nil || got != want {
			t.Errorf("%s: %+v are equal, want %+v: %v", query, got, want, err)
		}
		t.Logf("%s: %+v are equal", query, got)
	}
	f(reading, "load[1d]", node.Copied{Series: historySeries, Samples: historySeries*historySamples - 1})
	f(reading, `{job="app",host=~".* 1.",host!~".*[5-9]"}[50s]`, node.Copied{Series: 5, Samples: 5 * 4})
	f(federating, "load[10s]", node.Copied{Series: historySeries - 1, Samples: historySeries - 1})
	f(federating, "latency[10s]", node.Copied{Series: 1, Histograms: 1})
	if setting != "" { // the Prometheus 2 of Debian reads no native histograms
		f(reading, "latency[1d]", node.Copied{Series: 1, Histograms: historySamples})
	}
}
