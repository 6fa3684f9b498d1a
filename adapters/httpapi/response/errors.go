package response

import (
	"encoding/json"
	"math"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/format/params"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// Codes that have a status of their own.
const (
	CodeMethodNotAllowed = "method_not_allowed"
	CodeRequestTimeout   = "request_timeout"
)

// StatusClientClosedRequest is the status that proxies log for a client that went away. It is only logged.
const StatusClientClosedRequest = 499

// RetryAfterOverload is how long clients should wait when the server is at a limit.
const RetryAfterOverload = time.Second

// StatusOfKind maps error kinds to HTTP statuses.
var StatusOfKind = map[fault.Kind]int{
	fault.Internal:        http.StatusInternalServerError,
	fault.Invalid:         http.StatusBadRequest,
	fault.Unauthenticated: http.StatusUnauthorized,
	fault.Forbidden:       http.StatusForbidden,
	fault.NotFound:        http.StatusNotFound,
	fault.Conflict:        http.StatusConflict,
	fault.TooLarge:        http.StatusRequestEntityTooLarge,
	fault.Unsupported:     http.StatusUnsupportedMediaType,
	fault.Unprocessable:   http.StatusUnprocessableEntity,
	fault.Exhausted:       http.StatusTooManyRequests,
	fault.Unavailable:     http.StatusServiceUnavailable,
	fault.Timeout:         http.StatusGatewayTimeout,
	fault.DiskFull:        http.StatusInsufficientStorage,
	fault.Corrupt:         http.StatusInternalServerError,
	fault.Canceled:        StatusClientClosedRequest,
}

// statusOfCode has the codes whose status does not follow from their kind.
var statusOfCode = map[string]int{
	CodeMethodNotAllowed: http.StatusMethodNotAllowed,
	CodeRequestTimeout:   http.StatusRequestTimeout,
}

// messageHints extends error messages with API-specific advice, which the use cases cannot give.
var messageHints = map[string]string{
	"timestamp_expired": " with PUT /cluster/retention",
	"retention_unseen":  "; GET /cluster/retention shows the current one",
	"too_many_columns":  "; GET /samples has NDJSON, too",
}

// StatusOf returns the HTTP status that reports e.
func StatusOf(e *fault.Error) int {
	if status, ok := statusOfCode[e.Code()]; ok {
		return status
	}
	if status, ok := StatusOfKind[e.Kind()]; ok {
		return status
	}
	return http.StatusInternalServerError
}

// SendFault responds with err. If the response has already started, it marks it as aborted instead.
func (x *Exchange) SendFault(r *http.Request, err error) {
	e := outbound.FaultOf(err).WithFieldNames(params.FieldNames)
	x.Fault = e
	if x.Status != 0 {
		x.Aborted = true
		return
	}
	if (e.Kind() == fault.Unavailable || IsOverload(e)) && e.RetryAfter() == 0 {
		e = e.WithRetryAfter(RetryAfterOverload)
	}
	if wait := e.RetryAfter(); wait > 0 {
		seconds := int64(math.Ceil(wait.Seconds()))
		x.Header().Set("Retry-After", strconv.FormatInt(max(seconds, 1), 10))
	}
	x.RejectedEarly = x.isRejectedEarly(r)
	if x.RejectedEarly {
		x.Header().Set("Connection", "close")
	}
	message := e.Message() + messageHints[e.Code()]
	if e.Kind() == fault.Internal {
		message = "the node failed to serve the request; its log has the cause under request id " + x.ID
	}
	if x.Dialect != nil {
		x.Dialect.Fail(x, r, e, message)
		return
	}
	x.SendJSON(r, StatusOf(e), appendFault(nil, e, message))
}

// IsOverload reports whether e means that the request may succeed under less load, or if it arrives faster.
func IsOverload(e *fault.Error) bool {
	return e.Kind() == fault.Exhausted || e.Code() == CodeRequestTimeout
}

// appendFault appends {"error":{"code":…,"message":…,…}}, with the error's details as further fields.
func appendFault(b []byte, e *fault.Error, message string) []byte {
	b = append(b, `{"error":{"code":`...)
	b = AppendText(b, e.Code())
	b = append(b, `,"message":`...)
	b = AppendText(b, message)
	return append(AppendDetails(b, e, "code", "message"), "}}"...)
}

// AppendDetails appends the error's details as JSON fields, except those whose names are taken.
func AppendDetails(b []byte, e *fault.Error, taken ...string) []byte {
	for _, detail := range e.Details() {
		if slices.Contains(taken, detail.Name) {
			continue
		}
		value, err := json.Marshal(detail.Value)
		if err != nil { // skip a detail that JSON cannot represent
			continue
		}
		b = append(b, ',')
		b = AppendText(b, detail.Name)
		b = append(b, ':')
		b = append(b, value...)
	}
	return b
}
