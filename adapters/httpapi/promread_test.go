package httpapi

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/golang/snappy"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/prompb"
	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/adapters/httpapi/prometheus"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// fakeProcess has the external label region="eu".
type fakeProcess struct {
	retention time.Duration
	reloaded  error
}

func (p *fakeProcess) Status() prometheus.ProcessStatus {
	return prometheus.ProcessStatus{Retention: p.retention, Flags: map[string]string{"query.timeout": "30s"}}
}

func (*fakeProcess) Configuration() (string, error) { return "global: {}\n", nil }
func (*fakeProcess) ExternalLabels() labels.Labels  { return labels.FromStrings("region", "eu") }
func (p *fakeProcess) Reload(context.Context) error { return p.reloaded }

func TestGoldenProcess(t *testing.T) {
	process := &fakeProcess{}
	rg := newRig(t, func(c *Config) { c.Process = process })
	var tr transcript
	f := func(method, target string) {
		r := request(method, target, "")
		w := rg.do(r)
		if body := w.Body.String(); strings.Contains(body, "goVersion") || strings.Contains(body, "GOMAXPROCS") {
			w.Body.Reset()
			w.Body.WriteString(varying.ReplaceAllString(body, `$1""`))
		}
		tr.add(r, "", w)
	}
	rg.health.EXPECT().Health(gomock.Any()).Return(healthy)
	rg.health.EXPECT().Health(gomock.Any()).Return(inbound.Health{Status: inbound.Starting})
	f("GET", "/-/healthy")
	f("GET", "/-/ready")
	f("GET", "/-/ready")
	f("GET", "/api/v1/status/config")
	f("GET", "/api/v1/status/flags")
	process.retention = 30 * 24 * time.Hour
	f("GET", "/api/v1/status/runtimeinfo")
	f("GET", "/prometheus/api/v1/status/buildinfo")
	f("GET", "/-/reload")
	f("POST", "/-/reload")
	process.reloaded = errors.New(`parse "http://u:hunter2@host"`)
	f("PUT", "/-/reload")
	golden(t, "process.txt", tr.String())
}

// varying matches the fields that depend on the machine.
var varying = regexp.MustCompile(`("(?:CWD|GO[A-Z]+|goVersion|goroutineCount|hostname)":)(?:"[^"]*"|\d+)`)

var errNoQuorum = fault.New(fault.Unavailable, "no_quorum", "shard 3 has no quorum")

// serveSeries makes the rig's queries return series, and fail for the metric lost.
func (rg *rig) serveSeries(all ...rawdata.Series) {
	rg.queries.EXPECT().Samples(gomock.Any(), gomock.Any()).AnyTimes().DoAndReturn(
		func(_ context.Context, req inbound.SamplesRequest) (rawdata.Result, func(), error) {
			selector := req.Query.Selectors()[0]
			if selector.Metric.String() == "lost" {
				return nil, nil, errNoQuorum
			}
			found := make(rawdata.Result, 1)
			for _, s := range all {
				if s.Series.Name() == selector.Metric && selector.Matchers.Match(s.Series.Tags()) {
					found[0] = append(found[0], s)
				}
			}
			return found, func() {}, nil
		})
}

func TestGoldenFederate(t *testing.T) {
	rg := newRig(t, nil)
	recent := func(key string, values ...float64) rawdata.Series {
		s := storedSeries(t, key)
		s.Columns[0] = rawdata.NewRegularColumn(int64(received)-60*second, 10*second, values)
		return s
	}
	rg.serveSeries(recent(`cpu{host="b",region="us"}`, 1, 2), recent(`cpu{host="a"}`, 3),
		recent(`cpu{host="c"}`, 1, metric.StaleMarker), recent(`up{instance="a"}`, 1), storedSeries(t, "old", 1))
	var tr transcript
	for _, query := range []string{
		`match[]=up&match[]=cpu&match[]=cpu{host="a"}&match[]=old`, "", "match[]=sum(up)", "match[]=up&match[]=lost",
	} {
		r := request("GET", "/federate?"+query, "")
		w := rg.do(r)
		if contentType := w.Header().Get("Content-Type"); strings.HasPrefix(contentType, "text/plain; version=0.0.4") {
			w.Header().Set("Content-Type", "text/plain")
		}
		tr.add(r, "", w)
	}
	golden(t, "federate.txt", tr.String())
	if rg.memory.held != 0 {
		t.Errorf("%d bytes are still reserved", rg.memory.held)
	}
}

// readRequest returns the body of a request with a query for each metric, which also has the further matchers.
func readRequest(
	t *testing.T, kind prompb.ReadRequest_ResponseType, metrics string, more ...*prompb.LabelMatcher,
) string {
	t.Helper()
	request := prompb.ReadRequest{AcceptedResponseTypes: []prompb.ReadRequest_ResponseType{kind}}
	for name := range strings.FieldsSeq(metrics) {
		request.Queries = append(request.Queries, &prompb.Query{
			StartTimestampMs: math.MinInt64, EndTimestampMs: math.MaxInt64,
			Matchers: append([]*prompb.LabelMatcher{{Name: "__name__", Value: name}}, more...),
		})
	}
	plain, err := request.Marshal()
	if err != nil {
		t.Fatal(err)
	}
	return string(snappy.Encode(nil, plain))
}

func TestGoldenRemoteRead(t *testing.T) {
	rg := newRig(t, nil)
	rg.serveSeries(storedSeries(t, `cpu{host="b",region="us"}`, 1, 2), storedSeries(t, `cpu{host="a"}`, 3),
		storedHistogram(t, "latency"))
	var tr transcript
	f := func(metrics string, more ...*prompb.LabelMatcher) {
		r := request("POST", "/api/v1/read", readRequest(t, prompb.ReadRequest_SAMPLES, metrics, more...),
			"Accept-Encoding", "gzip")
		w := rg.do(r)
		if w.Header().Get("Content-Encoding") == "snappy" {
			var message prompb.ReadResponse
			plain, err := snappy.Decode(nil, w.Body.Bytes())
			if err = errors.Join(err, message.Unmarshal(plain)); err != nil {
				t.Fatal(err)
			}
			w.Body = bytes.NewBufferString(message.String() + "\n")
		}
		tr.add(r, fmt.Sprintf("%s %.60s", metrics, fmt.Sprint(more)), w)
	}
	f("cpu unknown latency")
	f("cpu", &prompb.LabelMatcher{Name: "region", Value: "eu"})
	f("cpu", &prompb.LabelMatcher{Type: prompb.LabelMatcher_NRE, Name: "host", Value: "a|c"})
	f("cpu", &prompb.LabelMatcher{Type: prompb.LabelMatcher_RE, Name: "host", Value: "("})
	f("cpu", &prompb.LabelMatcher{Type: prompb.LabelMatcher_RE, Name: "host", Value: strings.Repeat("a{1000}", 200)})
	f("cpu", &prompb.LabelMatcher{Type: 9})
	f("cpu lost")
	golden(t, "remoteread.txt", tr.String())
	if rg.memory.held != 0 {
		t.Errorf("%d bytes are still reserved", rg.memory.held)
	}
}

func TestStreamedReadFailsVisibly(t *testing.T) {
	rg := newRig(t, nil)
	values := make([]float64, 30_000)
	for i := range values {
		values[i] = math.Sqrt(float64(i))
	}
	rg.serveSeries(storedSeries(t, "short", 1), storedSeries(t, "long", values...))
	server := httptest.NewServer(rg)
	defer server.Close()
	f := func(metrics string, status int, want error) {
		t.Helper()
		r := request("POST", server.URL+"/api/v1/read", readRequest(t, prompb.ReadRequest_STREAMED_XOR_CHUNKS, metrics))
		r.RequestURI = ""
		resp, err := server.Client().Do(r)
		if err != nil {
			t.Fatal(err)
		}
		defer closeNow(t, resp.Body)
		if _, err := io.ReadAll(resp.Body); resp.StatusCode != status || !errors.Is(err, want) {
			t.Errorf("%s: %d, %v, want %d, %v", metrics, resp.StatusCode, err, status, want)
		}
	}
	f("long short", http.StatusOK, nil)
	f("short lost", http.StatusServiceUnavailable, nil)
	f("long lost", http.StatusOK, io.ErrUnexpectedEOF)
}
