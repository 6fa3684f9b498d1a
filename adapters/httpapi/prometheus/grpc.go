package prometheus

import (
	"encoding/base64"
	"encoding/binary"
	"mime"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/genproto/googleapis/rpc/status"
	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/raftmetrics/raftmetrics/adapters/httpapi/admission"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// OTLP over gRPC is one unary call: a POST whose bodies have a prefix, and whose status is a trailer. It is an ordinary
// route, because a gRPC server would read the message itself, outside the memory budget for bodies.
const (
	pathExport      = "/opentelemetry.proto.collector.metrics.v1.MetricsService/Export"
	contentTypeGRPC = "application/grpc"
)

var grpcDialect = &response.Dialect{Fail: failGRPC, LargeBodies: true}

// grpcCodes maps the statuses of OTLP/HTTP to gRPC's codes. By the OTLP specification clients retry after Unavailable,
// and after ResourceExhausted only if it comes with a delay.
var grpcCodes = map[int]codes.Code{
	http.StatusUnauthorized:            codes.Unauthenticated,
	http.StatusForbidden:               codes.PermissionDenied,
	http.StatusRequestEntityTooLarge:   codes.ResourceExhausted,
	http.StatusUnsupportedMediaType:    codes.Unimplemented,
	http.StatusServiceUnavailable:      codes.Unavailable,
	response.StatusClientClosedRequest: codes.Canceled,
}

func isGRPC(r *http.Request) bool {
	media, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type"))
	return r.Method == http.MethodPost && (media == contentTypeGRPC || media == contentTypeGRPC+"+proto")
}

// postExport stores metrics that OpenTelemetry sends over gRPC.
func (a *API) postExport(x *response.Exchange, r *http.Request, _ map[string]string) error {
	if !isGRPC(r) {
		return fault.Newf(fault.Unsupported, "unsupported_media_type",
			"cannot read Content-Type %.100q; send application/grpc, or use /v1/metrics", r.Header.Get("Content-Type"))
	}
	b, err := a.config.Bodies.OpenMessage(x, r)
	if err != nil {
		return err
	}
	defer b.Close()
	reply, err := a.export(x, r, b, contentTypeProtobuf)
	if err != nil {
		return err
	}
	setGRPCHeaders(x.Header())
	x.Header().Set("Trailer", "Grpc-Status")
	prefix := make([]byte, admission.MessagePrefixBytes, admission.MessagePrefixBytes+len(reply))
	binary.BigEndian.PutUint32(prefix[1:], uint32(len(reply)))
	_, _ = x.Write(append(prefix, reply...)) // fails only when the client is gone
	x.Header().Set("Grpc-Status", strconv.Itoa(int(codes.OK)))
	return nil
}

func setGRPCHeaders(h http.Header) {
	h.Set("Content-Type", contentTypeGRPC)
	h.Set("Grpc-Accept-Encoding", "gzip")
}

// failGRPC responds with an error in headers alone, which gRPC calls Trailers-Only. Other clients get the error of
// OTLP/HTTP, so that they do not take the status 200 for success.
func failGRPC(x *response.Exchange, r *http.Request, e *fault.Error, message string) {
	if !isGRPC(r) {
		failOTLP(x, r, e, message)
		return
	}
	code, known := grpcCodes[otlpStatusOf(e)]
	if !known {
		code = codes.InvalidArgument
	}
	message = strings.ToValidUTF8(message, "\uFFFD")
	h := x.Header()
	setGRPCHeaders(h)
	h.Set("Grpc-Status", strconv.Itoa(int(code)))
	h.Set("Grpc-Message", strings.ReplaceAll(url.PathEscape(message), "%20", " "))
	if code == codes.Unavailable && e.RetryAfter() > 0 {
		if details, err := retryStatus(message, e.RetryAfter()); err == nil { // otherwise the client picks the delay
			h.Set("Grpc-Status-Details-Bin", base64.RawStdEncoding.EncodeToString(details))
		}
	}
	h.Set("Content-Length", "0") // Over HTTP/1.1, a flush would begin a body, after which clients expect trailers.
	x.WriteHeader(http.StatusOK)
	x.Status = otlpStatusOf(e) // for the log and the metrics, which would otherwise show a success
}

// retryStatus returns an encoded google.rpc.Status that asks the client to retry after a delay.
func retryStatus(message string, delay time.Duration) ([]byte, error) {
	info, err := anypb.New(&errdetails.RetryInfo{RetryDelay: durationpb.New(delay)})
	if err != nil {
		return nil, err
	}
	return proto.Marshal(&status.Status{Code: int32(codes.Unavailable), Message: message, Details: []*anypb.Any{info}})
}
