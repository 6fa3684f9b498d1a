package webshop

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/klauspost/compress/snappy"
	"github.com/prometheus/prometheus/prompb"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// Expose serves the samples of Scraped with their timestamps, and returns the variable by which a node scrapes them.
func (s *Service) Expose(t *testing.T) (variable string) {
	t.Helper()
	page := "# TYPE " + string(Scraped) + " counter\n" + s.join(Scraped, "", func(one Sample) string {
		return fmt.Sprintf("%s{endpoint=%q,status=%q} %.0f %d\n",
			Scraped, one.Endpoint, one.Status, one.Value, one.At.UnixMilli())
	})
	target := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/plain; version=0.0.4")
		_, _ = io.WriteString(w, page)
	}))
	t.Cleanup(target.Close)
	file := filepath.Join(t.TempDir(), "prometheus.yml")
	configuration := fmt.Sprintf(
		"scrape_configs: [{job_name: app, scrape_interval: 1s, static_configs: [{targets: [%q]}]}]",
		target.Listener.Addr(),
	)
	if err := os.WriteFile(file, []byte(configuration), 0o600); err != nil {
		t.Fatal(err)
	}
	return "PROMETHEUS_CONFIG=" + file
}

// Send writes the samples of all other kinds, and waits for those of Scraped.
func (s *Service) Send(t *testing.T, c *node.Client) {
	t.Helper()
	post := func(path, body string, header ...string) {
		t.Helper()
		r, err := c.Do(t.Context(), http.MethodPost, path, body, header...)
		if err != nil || r.Status >= http.StatusMultipleChoices {
			t.Fatalf("POST %s: %d %s %v", path, r.Status, r.Body, err)
		}
	}
	post("/write", s.lines(Telegraf, "nginx", "requests")+s.lines(Events, string(Events), "value"))
	post("/v1/metrics", s.otlp(OTLPSum), "Content-Type", "application/json")
	post("/v1/metrics", s.otlp(OTLPDeltas), "Content-Type", "application/json")
	post("/api/v1/write", s.remoteWrite(t), "Content-Type", "application/x-protobuf", "Content-Encoding", "snappy")
	err := fleet.Await(t.Context(), time.Minute, func(ctx context.Context) error {
		var found struct{ Aggregations struct{ Count int } }
		err := c.Get(ctx, "/aggregate", &found, "metric", string(Scraped), "agg", "count")
		if want := len(s.Samples(Scraped)); err == nil && found.Aggregations.Count != want {
			return fmt.Errorf("%d of %d samples are scraped", found.Aggregations.Count, want)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

func (s *Service) lines(kind Kind, measurement, field string) string {
	return s.join(kind, "", func(one Sample) string {
		return fmt.Sprintf("%s,endpoint=%s,status=%s %s=%.0fi %d\n",
			measurement, one.Endpoint, one.Status, field, one.Value, one.At.UnixNano())
	})
}

func (s *Service) otlp(kind Kind) string {
	temporality := map[Kind]int{OTLPDeltas: 1, OTLPSum: 2}[kind]
	points := s.join(kind, ",", func(one Sample) string {
		start := s.begin.Add(-time.Hour)
		if kind == OTLPDeltas {
			start = one.At.Add(-Interval)
		}
		return fmt.Sprintf(`{"attributes":[{"key":"endpoint","value":{"stringValue":%q}},`+
			`{"key":"status","value":{"stringValue":%q}}],"asInt":"%.0f","startTimeUnixNano":"%d","timeUnixNano":"%d"}`,
			one.Endpoint, one.Status, one.Value, start.UnixNano(), one.At.UnixNano())
	})
	return fmt.Sprintf(`{"resourceMetrics":[{"scopeMetrics":[{"metrics":[{"name":%q,"sum":{"isMonotonic":true,`+
		`"aggregationTemporality":%d,"dataPoints":[%s]}}]}]}]}`, kind, temporality, points)
}

func (s *Service) remoteWrite(t *testing.T) string {
	t.Helper()
	var request prompb.WriteRequest
	for _, one := range s.Samples(RemoteWrite) {
		request.Timeseries = append(request.Timeseries, prompb.TimeSeries{
			Labels: []prompb.Label{
				{Name: "__name__", Value: string(RemoteWrite)},
				{Name: "endpoint", Value: one.Endpoint},
				{Name: "status", Value: one.Status},
			},
			Samples: []prompb.Sample{{Timestamp: one.At.UnixMilli(), Value: one.Value}},
		})
	}
	body, err := request.Marshal()
	if err != nil {
		t.Fatal(err)
	}
	return string(snappy.Encode(nil, body))
}

func (s *Service) join(kind Kind, separator string, format func(Sample) string) string {
	var parts []string
	for _, one := range s.Samples(kind) {
		parts = append(parts, format(one))
	}
	return strings.Join(parts, separator)
}
