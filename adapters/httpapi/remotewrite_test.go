package httpapi

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/klauspost/compress/snappy"
	"github.com/prometheus/prometheus/prompb"
	writev2 "github.com/prometheus/prometheus/prompb/io/prometheus/write/v2"
	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/adapters/httpapi/admission"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/write"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

const contentTypeWrite2 = "application/x-protobuf;proto=io.prometheus.write.v2.Request"

// remoteWrite sends a message as Prometheus does.
func (rg *rig) remoteWrite(
	t *testing.T, contentType string, message interface{ Marshal() ([]byte, error) },
) *httptest.ResponseRecorder {
	t.Helper()
	body, err := message.Marshal()
	if err != nil {
		t.Fatal(err)
	}
	return rg.do(request("POST", "/api/v1/write", string(snappy.Encode(nil, body)), "Content-Type", contentType,
		"Content-Encoding", "snappy"))
}

// written returns the headers that count what was written.
func written(w *httptest.ResponseRecorder) string {
	var counts []string
	for _, kind := range []string{"Samples", "Histograms", "Exemplars"} {
		counts = append(counts, w.Header().Get("X-Prometheus-Remote-Write-"+kind+"-Written"))
	}
	return strings.Join(counts, " ")
}

func writeOf(values ...float64) *writev2.Request {
	r := &writev2.Request{
		Symbols:    []string{"", "__name__", "up", "trace_id", "x"},
		Timeseries: []writev2.TimeSeries{{LabelsRefs: []uint32{1, 2}}},
	}
	for i, value := range values {
		r.Timeseries[0].Samples = append(r.Timeseries[0].Samples,
			writev2.Sample{Value: value, Timestamp: int64(1000 + i)})
	}
	r.Timeseries[0].Exemplars = []writev2.Exemplar{{LabelsRefs: []uint32{3, 4}, Value: 1, Timestamp: 1000}}
	return r
}

func TestRemoteWrite(t *testing.T) {
	rg := newRig(t, nil)
	rg.recorder.EXPECT().Record(gomock.Any(), gomock.Any()).DoAndReturn(
		func(ctx context.Context, req inbound.RecordRequest) (inbound.RecordReply, error) {
			if req.Rule != write.KeepValues || req.Rejections == nil || req.Idempotency != nil {
				t.Errorf("the request is %+v, want one that replaces and records rejections", req)
			}
			if first := req.Observations[0].At(0); first.Series().Key() != "up" || first.Timestamp() != 1_000_000 ||
				!metric.IsStale(req.Observations[1].At(0).Value()) {
				t.Errorf("the first sample is %v", first)
			}
			return reply(ctx, req)
		})
	if w := rg.remoteWrite(t, contentTypeWrite2, writeOf(1, metric.StaleMarker)); w.Code != http.StatusNoContent ||
		written(w) != "2 0 1" {
		t.Errorf("version 2: %d %s, written %s", w.Code, w.Body, written(w))
	}
	one := &prompb.WriteRequest{
		Metadata: []prompb.MetricMetadata{{MetricFamilyName: "up", Type: prompb.MetricMetadata_GAUGE}},
	}
	rg.recorder.EXPECT().Record(gomock.Any(), gomock.Any()).DoAndReturn(reply)
	for range 2 { // the second request hits the cache
		if w := rg.remoteWrite(t, "application/x-protobuf", one); w.Code != http.StatusNoContent ||
			strings.TrimSpace(written(w)) != "" {
			t.Errorf("version 1: %d %s, written %s", w.Code, w.Body, written(w))
		}
	}
}

// TestRemoteWriteStoresTheRest checks that samples which can never be stored cause a 400 while the others are stored.
func TestRemoteWriteStoresTheRest(t *testing.T) {
	rg := newRig(t, nil)
	rg.recorder.EXPECT().Record(gomock.Any(), gomock.Any()).DoAndReturn(
		func(_ context.Context, req inbound.RecordRequest) (inbound.RecordReply, error) {
			req.Rejections.Note(fault.New(fault.Unprocessable, "timestamp_expired", "too old"), 1)
			return inbound.RecordReply{Stored: len(req.Observations) - 1}, nil
		})
	w := rg.remoteWrite(t, contentTypeWrite2, writeOf(1, 2, 3))
	if w.Code != http.StatusBadRequest || written(w) != "2 0 1" ||
		!strings.Contains(w.Body.String(), `"code":"timestamp_expired","refused":1`) {
		t.Errorf("%d %s, written %s", w.Code, w.Body, written(w))
	}
}

// TestRemoteWriteIsRetried checks that no transient error gets a status that makes Prometheus drop samples.
func TestRemoteWriteIsRetried(t *testing.T) {
	for _, why := range []error{
		fault.New(fault.Exhausted, "memtable_full", "full"), fault.New(fault.Unavailable, "no_leader", "none"),
		fault.New(fault.DiskFull, "disk_full", "full"),
		fault.New(fault.Timeout, "late", "late"), errors.New("unknown"), admission.ErrReadTimeout,
	} {
		rg := newRig(t, nil)
		rg.recorder.EXPECT().Record(gomock.Any(), gomock.Any()).Return(inbound.RecordReply{}, why)
		if w := rg.remoteWrite(t, contentTypeWrite2, writeOf(1)); w.Code < 500 || written(w) != "0 0 0" {
			t.Errorf("%v: %d %s, written %s; want a status from 500 on", why, w.Code, w.Body, written(w))
		}
	}
}

// TestLongRemoteWritesAreSplit sends more samples than one write may have.
func TestLongRemoteWritesAreSplit(t *testing.T) {
	rg := newRig(t, nil)
	count, calls := 0, 0
	rg.recorder.EXPECT().Record(gomock.Any(), gomock.Any()).AnyTimes().DoAndReturn(
		func(ctx context.Context, req inbound.RecordRequest) (inbound.RecordReply, error) {
			count, calls = count+len(req.Observations), calls+1
			if len(req.Observations) > metric.BatchSamplesMax {
				t.Errorf("a write of %d samples", len(req.Observations))
			}
			return reply(ctx, req)
		})
	long := writeOf(make([]float64, metric.BatchSamplesMax+10)...)
	long.Timeseries[0].Exemplars = nil
	if w := rg.remoteWrite(t, contentTypeWrite2, long); w.Code != http.StatusNoContent || written(w) != "100010 0 0" ||
		count != 100_010 || calls != 2 {
		t.Errorf("%d %s, written %s, recorded %d in %d writes", w.Code, w.Body, written(w), count, calls)
	}
}

func TestBadRemoteWrites(t *testing.T) {
	rg := newRig(t, nil)
	bomb := string(snappy.Encode(nil, make([]byte, admission.AgentBodyBytesMax+1)))
	for _, c := range []struct {
		body, contentType, encoding string
		status                      int
	}{
		{"x", "application/json", "snappy", http.StatusUnsupportedMediaType},
		{"x", contentTypeWrite2, "gzip", http.StatusUnsupportedMediaType},
		{"x", contentTypeWrite2, "snappy", http.StatusBadRequest},
		{string(snappy.Encode(nil, []byte("not a message"))), contentTypeWrite2, "snappy", http.StatusBadRequest},
		{string(snappy.Encode(nil, []byte("not a message"))), "", "", http.StatusBadRequest},
		{bomb, "", "", http.StatusRequestEntityTooLarge},
	} {
		w := rg.do(request("POST", "/api/v1/write", c.body, "Content-Type", c.contentType, "Content-Encoding",
			c.encoding))
		if w.Code != c.status || !strings.Contains(w.Body.String(), `"status":"error"`) {
			t.Errorf("%.20q of %s: %d %s, want %d", c.body, c.contentType, w.Code, w.Body, c.status)
		}
	}
}
