package influx

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/format/lineprotocol"
	"github.com/raftmetrics/raftmetrics/adapters/format/params"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/admission"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/write"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

const (
	// HeaderSkipped reports the string fields that a write skipped, and the samples that share a microsecond with a
	// later one. It is sent with this capitalization, not Go's canonical one.
	HeaderSkipped = "X-RaftMetrics-Skipped"
	// skippedBytesMax bounds that header's value.
	skippedBytesMax = 512
)

// ignored are parameters that Influx clients send and that have no meaning here.
var ignored = []string{"db", "rp", "org", "orgID", "bucket", "consistency", "u", "p"}

var (
	// Dialect is that of InfluxDB's clients. Both versions understand its errors.
	Dialect = &response.Dialect{Fail: fail}
	// dialect1 adds what only the routes of 1.x accept.
	dialect1 = &response.Dialect{Fail: fail, PasswordInQuery: true}
)

func fail(x *response.Exchange, r *http.Request, e *fault.Error, message string) {
	x.SendJSON(r, statusOf(e), appendFault(nil, e, message))
}

// postLines stores samples in Influx line protocol.
func (a *API) postLines(x *response.Exchange, r *http.Request, _ map[string]string) error {
	p, err := params.Parse(r, append([]string{"precision", "strings", "timeout"}, ignored...)...)
	if err != nil {
		return err
	}
	options, err := lineOptions(p)
	if err != nil {
		return err
	}
	timeout, err := p.Timeout()
	if err != nil {
		return err
	}
	decoder, ok := a.decoders.Get().(*lineprotocol.Decoder)
	if !ok {
		panic("the pool of decoders holds something else")
	}
	defer func() {
		decoder.Reset()
		a.decoders.Put(decoder)
	}()
	req, skipped, err := a.readLines(x, r, decoder, options)
	if err != nil && !errors.Is(err, lineprotocol.ErrBadLines) {
		return err
	}
	atomic := req.Idempotency != nil // the key covers the whole write
	if err != nil && (atomic || options.RejectStrings) {
		bad := fault.From(err)
		return bad.WithKindAndMessage(bad.Kind(), bad.Message()+"; nothing was stored")
	}
	var rejections inbound.Rejections
	if !atomic {
		req.Rejections = &rejections
	}
	stored := 0
	if len(req.Observations) > 0 {
		ctx, cancel := admission.Bounded(r, timeout, admission.RecordTimeout(len(req.Observations)))
		defer cancel()
		reply, err := a.ports.Recorder.Record(ctx, req)
		if err != nil {
			return err
		}
		stored = reply.Stored
		a.config.Recorded(stored)
	}
	if skipped.Fields > 0 {
		a.config.Skipped(skipped.Fields)
	}
	if skipped.Fields+skipped.Collisions > 0 {
		x.Header()[HeaderSkipped] = []string{formatSkipped(skipped)}
	}
	if err == nil {
		err = rejections.First
	}
	if err != nil {
		return partialWrite(fault.From(err), skipped.Lines+len(rejections.Observations), stored)
	}
	x.WriteHeader(http.StatusNoContent)
	return nil
}

// partialWrite returns the error for a write with lines or samples that can never be stored. It uses InfluxDB's
// wording, which makes clients drop them. If nothing was stored, the status is that of the first rejection.
func partialWrite(first *fault.Error, dropped, stored int) error {
	kind := fault.Invalid
	if stored == 0 {
		kind = first.Kind()
	}
	return first.WithKindAndMessage(kind,
		fmt.Sprintf("partial write: %s dropped=%d; %s", first.Code(), dropped, first.Message())).
		WithDetail("stored", stored).WithDetail("not_stored", dropped)
}

func lineOptions(p params.Params) (options lineprotocol.Options, err error) {
	precision, _ := p.Get("precision")
	options.Assumed = precision == ""
	if options.Precision, err = lineprotocol.ParsePrecision(precision); err != nil {
		return options, err
	}
	switch what, _ := p.Get("strings"); what {
	case "", "skip":
	case "error":
		options.RejectStrings = true
	default:
		return options, fault.Field("strings", "is unknown", "error or skip (the default)")
	}
	return options, nil
}

// readLines reads and decodes a write's body. The observations are valid until decoder is reset. They are also returned
// with lineprotocol.ErrBadLines.
func (a *API) readLines(
	x *response.Exchange, r *http.Request, decoder *lineprotocol.Decoder, options lineprotocol.Options,
) (
	req inbound.RecordRequest, skipped lineprotocol.Skipped, err error,
) {
	if req.Idempotency, err = admission.Idempotency(x, r.Header); err != nil {
		return req, skipped, err
	}
	hashPrefix := "line protocol\x00" + options.Precision.String() + "\x00" +
		strconv.FormatBool(options.RejectStrings) + "\x00"
	b, err := a.config.Bodies.OpenBody(x, r, req.Idempotency != nil, hashPrefix)
	if err != nil {
		return req, skipped, err
	}
	defer b.Close()
	req.Rule = write.Overwrite
	var bad error
	req.Observations, skipped, bad = decoder.Decode(b, options)
	if bad != nil && !errors.Is(bad, lineprotocol.ErrBadLines) {
		return req, skipped, admission.ReadFault(bad)
	}
	if !options.Assumed {
		if err := options.Precision.Check(req.Observations, metric.Timestamp(a.ports.Now().UnixMicro())); err != nil {
			return req, skipped, err
		}
	}
	if req.Idempotency != nil {
		req.Idempotency.Digest = b.Digest()
	}
	return req, skipped, bad
}

// formatSkipped returns the number of skipped fields and the first of their metric names, URL-escaped so that any name
// is valid in a header.
func formatSkipped(skipped lineprotocol.Skipped) string {
	var b strings.Builder
	var cause string
	if skipped.Collisions > 0 {
		cause = "; same-microsecond=" + strconv.Itoa(skipped.Collisions)
	}
	b.WriteString(strconv.Itoa(skipped.Fields + skipped.Collisions))
	for i, name := range skipped.Names {
		escaped := url.PathEscape(name)
		if b.Len()+len(escaped)+len(cause) > skippedBytesMax-len("; …") {
			break
		}
		b.WriteString([]string{"; ", ", "}[min(i, 1)] + escaped)
	}
	return b.String() + cause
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

// appendFault appends an error that Influx clients understand: 2.x reads code and message, 1.x reads error. The native
// error code is in reason, and the details are further fields.
func appendFault(b []byte, e *fault.Error, message string) []byte {
	code, known := codes[statusOf(e)]
	if !known {
		code = "internal error"
	}
	b = append(b, `{"code":`...)
	b = response.AppendText(b, code)
	b = append(b, `,"message":`...)
	b = response.AppendText(b, message)
	b = append(b, `,"error":`...)
	b = response.AppendText(b, message)
	b = append(b, `,"reason":`...)
	b = response.AppendText(b, e.Code())
	return append(response.AppendDetails(b, e, "code", "message", "error", "reason"), '}')
}
