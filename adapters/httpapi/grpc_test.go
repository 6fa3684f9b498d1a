package httpapi

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"go.opentelemetry.io/otel/exporters/otlp/otlpmetric/otlpmetricgrpc"
	"go.opentelemetry.io/otel/sdk/metric/metricdata"
	collector "go.opentelemetry.io/proto/otlp/collector/metrics/v1"
	"go.uber.org/mock/gomock"
	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protojson"

	"github.com/raftmetrics/raftmetrics/adapters/httpapi/admission"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/https"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/tests/support/certs"
)

const pathExport = "/opentelemetry.proto.collector.metrics.v1.MetricsService/Export"

// dialGRPC serves rg until the end of the test, and returns a connection of gRPC's own client to it.
func dialGRPC(t *testing.T, rg *rig, security credentials.TransportCredentials) *grpc.ClientConn {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	served := make(chan error, 1)
	go func() { served <- rg.Serve(t.Context(), listener) }()
	conn, err := grpc.NewClient("passthrough:///"+listener.Addr().String(), grpc.WithNoProxy(),
		grpc.WithTransportCredentials(security))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		closeNow(t, conn)
		if err := <-served; err != nil {
			t.Error(err)
		}
	})
	return conn
}

// TestGRPCStatuses checks that exporters retry exactly what may succeed later.
func TestGRPCStatuses(t *testing.T) {
	t.Parallel()
	rg := newRig(t, nil)
	var failure atomic.Pointer[fault.Error]
	rg.recorder.EXPECT().Record(gomock.Any(), gomock.Any()).AnyTimes().DoAndReturn(
		func(ctx context.Context, req inbound.RecordRequest) (inbound.RecordReply, error) {
			if err := failure.Load(); err != nil {
				return inbound.RecordReply{}, err
			}
			req.Rejections.Note(fault.New(fault.Unprocessable, "timestamp_expired", "too old"), 0)
			return reply(ctx, req)
		})
	client := collector.NewMetricsServiceClient(dialGRPC(t, rg, insecure.NewCredentials()))
	var message collector.ExportMetricsServiceRequest
	if err := protojson.Unmarshal([]byte(gaugeJSON), &message); err != nil {
		t.Fatal(err)
	}
	ctx := metadata.AppendToOutgoingContext(t.Context(), "authorization", "Bearer "+token)
	if got, err := client.Export(ctx, &message); err != nil || got.GetPartialSuccess().GetRejectedDataPoints() != 1 {
		t.Errorf("%v, %v, want one rejected data point", got, err)
	}
	const text = "100% of \"é\"\nfailed"
	for kind, want := range map[fault.Kind]codes.Code{
		fault.Exhausted: codes.Unavailable, fault.Unavailable: codes.Unavailable, fault.Timeout: codes.Unavailable,
		fault.DiskFull: codes.Unavailable, fault.Internal: codes.Unavailable, fault.Forbidden: codes.PermissionDenied,
		fault.TooLarge: codes.ResourceExhausted, fault.Unprocessable: codes.InvalidArgument,
	} {
		failure.Store(fault.New(kind, "failed", text))
		_, err := client.Export(ctx, &message)
		got, hasDelay := status.Convert(err), false
		for _, detail := range got.Details() {
			info, _ := detail.(*errdetails.RetryInfo)
			hasDelay = info.GetRetryDelay().AsDuration() > 0
		}
		if got.Code() != want || got.Message() != text && kind != fault.Internal ||
			hasDelay != (kind == fault.Exhausted || kind == fault.Unavailable) {
			t.Errorf("%v: %v with details %v, want %v", kind, err, got.Details(), want)
		}
	}
	// The rejection arrives while the client is still sending.
	message.ResourceMetrics[0].SchemaUrl = strings.Repeat("x", 4<<20)
	if _, err := client.Export(t.Context(), &message); status.Code(err) != codes.Unauthenticated {
		t.Errorf("without a token: %v", err)
	}
	failure.Store(nil)
	if _, err := client.Export(ctx, &message); err != nil {
		t.Errorf("a large request after a rejected one: %v", err)
	}
}

// TestSDKRetriesOverTLS has OpenTelemetry's exporter write to a server that has a certificate and fails once.
func TestSDKRetriesOverTLS(t *testing.T) {
	t.Parallel()
	pair, certificate := certs.New(t, "node", time.Now().Add(time.Hour), nil), &https.Certificate{}
	if err := certificate.Replace(https.Files{Certificate: pair.Certificate, Key: pair.Key}); err != nil {
		t.Fatal(err)
	}
	data := &metricdata.ResourceMetrics{ScopeMetrics: []metricdata.ScopeMetrics{{Metrics: []metricdata.Metrics{
		{Name: "m", Data: metricdata.Gauge[int64]{DataPoints: []metricdata.DataPoint[int64]{{Time: received.Time()}}}},
	}}}}
	export := func(rg *rig, security credentials.TransportCredentials) error {
		exporter, err := otlpmetricgrpc.New(t.Context(), otlpmetricgrpc.WithGRPCConn(dialGRPC(t, rg, security)),
			otlpmetricgrpc.WithHeaders(map[string]string{"authorization": "Bearer " + token}),
			otlpmetricgrpc.WithTimeout(time.Minute), otlpmetricgrpc.WithRetry(otlpmetricgrpc.RetryConfig{
				Enabled: true, InitialInterval: time.Millisecond, MaxInterval: time.Millisecond,
				MaxElapsedTime: time.Minute,
			}))
		if err != nil {
			t.Fatal(err)
		}
		return exporter.Export(t.Context(), data)
	}
	secure := func(c *Config) { c.Certificate = certificate }
	rg := newRig(t, secure)
	gomock.InOrder(
		rg.recorder.EXPECT().Record(gomock.Any(), gomock.Any()).
			Return(inbound.RecordReply{}, fault.New(fault.Timeout, "write_timeout", "late")),
		rg.recorder.EXPECT().Record(gomock.Any(), gomock.Any()).DoAndReturn(reply),
	)
	if err := export(rg, credentials.NewTLS(certs.Client(t, nil, pair))); err != nil {
		t.Error(err)
	}
	if err := export(newRig(t, secure), insecure.NewCredentials()); status.Code(err) != codes.InvalidArgument {
		t.Errorf("without TLS: %v", err)
	}
}

func TestGRPCFraming(t *testing.T) {
	t.Parallel()
	rg := newRig(t, nil)
	framed := func(flag byte, length int, body string) string {
		return string(binary.BigEndian.AppendUint32([]byte{flag}, uint32(length))) + body
	}
	f := func(name, body, encoding string, want codes.Code) {
		t.Helper()
		w := rg.do(request("POST", pathExport, body, "Content-Type", "application/grpc", "Grpc-Encoding", encoding))
		if got := w.Header().Get("Grpc-Status"); w.Code != http.StatusOK || got != strconv.Itoa(int(want)) {
			t.Errorf("%s: %d, status %s (%s), want %d", name, w.Code, got, w.Header().Get("Grpc-Message"), want)
		}
	}
	const empty = "\x0a\x00" // one resource
	compressed := zipped(t, empty)
	f("plain", framed(0, 2, empty), "", codes.OK)
	f("no resources", framed(0, 0, ""), "identity", codes.OK)
	f("gzip", framed(1, len(compressed), compressed), "gzip", codes.OK)
	f("gzip, unused", framed(0, 2, empty), "gzip", codes.OK)
	f("gzip, undeclared", framed(1, len(compressed), compressed), "", codes.InvalidArgument)
	f("not gzip", framed(1, 2, empty), "gzip", codes.InvalidArgument)
	f("zstd", framed(1, 2, empty), "zstd", codes.Unimplemented)
	f("no message", "", "", codes.InvalidArgument)
	f("truncated", framed(0, 4, empty), "", codes.InvalidArgument)
	f("two messages", framed(0, 2, empty)+framed(0, 2, empty), "", codes.InvalidArgument)
	f("malformed", framed(0, 1, "x"), "", codes.InvalidArgument)
	f("too large", framed(0, admission.AgentBodyBytesMax+1, empty), "", codes.ResourceExhausted)
	w := rg.do(request("POST", pathExport, gaugeJSON, "Content-Type", "application/json"))
	if w.Code != http.StatusUnsupportedMediaType {
		t.Errorf("JSON: %d %s", w.Code, w.Body)
	}
}

func TestHTTP2KeepsNoBodyWithoutAToken(t *testing.T) {
	t.Parallel()
	rg := newRig(t, nil)
	for target, method := range map[string]string{"/livez": http.MethodGet, pathExport: http.MethodPost} {
		body, sender := io.Pipe()
		r := request(method, target, "")
		r.Header.Del("Authorization")
		r.ProtoMajor, r.Body = 2, body
		rg.do(r)
		sender.CloseWithError(errors.New("the body was still open"))
		if _, err := body.Read(nil); !errors.Is(err, io.ErrClosedPipe) {
			t.Errorf("%s: %v", target, err)
		}
	}
}
