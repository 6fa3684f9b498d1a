package influx

import (
	"fmt"
	"net/http"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

var (
	// Dialect is that of InfluxDB's clients. Both versions understand its errors.
	Dialect = &response.Dialect{Fail: fail}
	// dialect1 adds what only the routes of 1.x accept.
	dialect1 = &response.Dialect{Fail: fail, PasswordInQuery: true}

	writeDialect  = &response.Dialect{Fail: failWrite}
	writeDialect1 = &response.Dialect{Fail: failWrite, PasswordInQuery: true}
)

// finalPhrase ends the error of a write that no retry can fix. The Java client of 1.x ignores the status, and retries
// until the error has one of InfluxDB's phrases, such as "unable to parse".
const finalPhrase = "; unable to parse or store, do not retry"

func fail(x *response.Exchange, r *http.Request, e *fault.Error, message string) {
	x.SendJSON(r, statusOf(e), appendFault(nil, e, message, message))
}

// failWrite responds so that clients retry a write only if that can help, and then for as long as they can.
func failWrite(x *response.Exchange, r *http.Request, e *fault.Error, message string) {
	// The clients of 2.x retry five times. With this header they give up within seconds, and without it after minutes.
	x.Header().Del("Retry-After")
	// Telegraf repeats a batch after this phrase, which a quoted line or tag may contain.
	message1 := strings.ReplaceAll(message, "database not found", "database-not-found")
	status := statusOf(e)
	needsOtherToken := status == http.StatusUnauthorized || status == http.StatusForbidden
	if status < http.StatusInternalServerError && !needsOtherToken {
		message1 += finalPhrase // not for 2.x, whose Go client hides errors with that phrase
	}
	x.SendJSON(r, status, appendFault(nil, e, message, message1))
}

// partialWrite returns the error for a write with lines or samples that can never be stored. It uses InfluxDB's
// wording, which makes clients drop them. If nothing was stored, the status is that of the first rejection, but never
// 403, which Telegraf retries.
func partialWrite(first *fault.Error, dropped, stored int) error {
	kind := fault.Invalid
	if stored == 0 && first.Kind() != fault.Forbidden {
		kind = first.Kind()
	}
	return first.WithKindAndMessage(kind,
		fmt.Sprintf("partial write: %s dropped=%d; %s", first.Code(), dropped, first.Message())).
		WithDetail("stored", stored).WithDetail("not_stored", dropped)
}

// codes are the error codes of InfluxDB 2.x.
var codes = map[int]string{
	http.StatusBadRequest:            "invalid",
	http.StatusUnauthorized:          "unauthorized",
	http.StatusForbidden:             "forbidden",
	http.StatusNotFound:              "not found",
	http.StatusMethodNotAllowed:      "method not allowed",
	http.StatusConflict:              "conflict",
	http.StatusRequestEntityTooLarge: "request too large",
	http.StatusUnsupportedMediaType:  "invalid",
	http.StatusUnprocessableEntity:   "unprocessable entity",
	http.StatusServiceUnavailable:    "unavailable",
}

// statusOf returns the HTTP status that reports e to InfluxDB clients. Telegraf drops samples after any 4xx status, so
// overload never gets one.
func statusOf(e *fault.Error) int {
	if response.IsOverload(e) {
		return http.StatusServiceUnavailable
	}
	return response.StatusOf(e)
}

// appendFault appends an error that Influx clients understand: 2.x reads code and message, 1.x reads error, which is
// message1. The native error code is in reason, and the details are further fields.
func appendFault(b []byte, e *fault.Error, message, message1 string) []byte {
	code, known := codes[statusOf(e)]
	if !known {
		code = "internal error"
	}
	b = append(b, `{"code":`...)
	b = response.AppendText(b, code)
	b = append(b, `,"message":`...)
	b = response.AppendText(b, message)
	b = append(b, `,"error":`...)
	b = response.AppendText(b, message1)
	b = append(b, `,"reason":`...)
	b = response.AppendText(b, e.Code())
	return append(response.AppendDetails(b, e, "code", "message", "error", "reason"), '}')
}
