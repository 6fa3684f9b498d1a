package httpapi

import (
	"context"
	"net/http"
	"strings"
	"testing"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// gaugeJSON has two data points.
const gaugeJSON = `{"resourceMetrics":[{"scopeMetrics":[{"metrics":[{"name":"queue.size","gauge":{"dataPoints":[` +
	`{"asInt":"7","timeUnixNano":"2000000000"},{"asDouble":8.5,"timeUnixNano":"3000000000"}]}}]}]}]}`

func TestOTLP(t *testing.T) {
	rg := newRig(t, nil)
	var failure error
	rejected := 0
	rg.recorder.EXPECT().Record(gomock.Any(), gomock.Any()).AnyTimes().DoAndReturn(
		func(ctx context.Context, req inbound.RecordRequest) (inbound.RecordReply, error) {
			if first := req.Observations[0].At(0); first.Series().Key() != "queue_size" || first.Value() != 7 {
				t.Errorf("the first sample is %v", first)
			}
			for i := range rejected {
				req.Rejections.Note(fault.New(fault.Unprocessable, "timestamp_expired", "too old"), i)
			}
			if failure != nil {
				return inbound.RecordReply{}, failure
			}
			return reply(ctx, req)
		})
	const protobuf = "application/x-protobuf"
	for _, c := range []struct {
		path, body, contentType, encoding string
		failure                           error
		rejected, status                  int
		response                          string
	}{
		{"/v1/metrics", gaugeJSON, response.ContentTypeJSON, "", nil, 0, http.StatusOK, "{}"},
		{"/api/v1/otlp/v1/metrics", zipped(
			t, gaugeJSON,
		), response.ContentTypeJSON, "gzip", nil, 0, http.StatusOK, "{}"},
		{"/v1/metrics", "", protobuf, "", nil, 0, http.StatusOK, ""},
		{"/v1/metrics", gaugeJSON, response.ContentTypeJSON, "", nil, 1, http.StatusOK, `"rejectedDataPoints":"1"`},
		{"/v1/metrics", gaugeJSON, response.ContentTypeJSON, "", fault.New(fault.Exhausted, "memtable_full",
			"full"), 0, http.StatusServiceUnavailable, `{"message":"full","reason":"memtable_full"}`},
		{"/v1/metrics", gaugeJSON, response.ContentTypeJSON, "", fault.New(fault.Internal, "internal",
			"broken"), 0, http.StatusServiceUnavailable, `{"message":`},
		{"/v1/metrics", "x", protobuf, "", nil, 0, http.StatusBadRequest, "is not a valid"},
		{"/v1/metrics", "x", "text/plain", "", nil, 0, http.StatusUnsupportedMediaType, "cannot read"},
		{"/v1/metrics", "x", protobuf, "zstd", nil, 0, http.StatusUnsupportedMediaType, "zstd"},
	} {
		failure, rejected = c.failure, c.rejected
		w := rg.do(request("POST", c.path, c.body, "Content-Type", c.contentType, "Content-Encoding", c.encoding))
		if w.Code != c.status || !strings.Contains(w.Body.String(), c.response) {
			t.Errorf("%.20q as %s to %s: %d %q, want %d %s", c.body, c.contentType, c.path, w.Code, w.Body,
				c.status, c.response)
		}
		if got := w.Header().Get("Content-Type"); c.contentType != "text/plain" && got != c.contentType {
			t.Errorf("%.20q as %s gets a response of type %s", c.body, c.contentType, got)
		}
	}
}
