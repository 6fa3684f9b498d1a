// Package response writes HTTP responses: text or JSON, buffered or streamed, and errors in the format that the client
// understands. An Exchange is one request with its response.
package response

import (
	"crypto/rand"
	"encoding/hex"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/access"
	"github.com/raftmetrics/raftmetrics/adapters/admit"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/query/running"
)

// HeaderRequestID holds the request id, which also appears in the logs.
const HeaderRequestID = "X-Request-Id"

const (
	requestIDBytesMax = 64
	// discardedByServer is how much of a body net/http itself discards before it responds.
	discardedByServer = 256 << 10
)

// Dialect describes how the API differs for the clients of another product. Such clients may also use their own
// authentication schemes.
type Dialect struct {
	// Fail responds with an error in a format that these clients understand.
	Fail func(x *Exchange, r *http.Request, e *fault.Error, message string)
	// QueryParams returns the form parameters that describe a query, as a query string. It is nil if queries have no
	// form parameters.
	QueryParams func(url.Values) string
	// LargeBodies allows bodies of up to admission.AgentBodyBytesMax.
	LargeBodies bool
	// PasswordInQuery accepts the token in the parameter p, too.
	PasswordInQuery bool
}

// HeaderWarning carries the warnings of a response whose body has no place for them.
const HeaderWarning = "X-RaftMetrics-Warning"

// Exchange is one request and its response. Endpoints write to it, and it records what the access log needs.
type Exchange struct {
	http.ResponseWriter
	Route         string
	Dialect       *Dialect // nil for native API clients
	ID            string
	Pretty        bool // indent JSON
	Status        int  // 0 until the header is written
	Sent          int64
	Fault         *fault.Error // the error of the response, if any
	Aborted       bool         // failed after the response started; the connection is aborted
	upload        upload
	RejectedEarly bool // rejected while the client may still be sending a large body
	Authenticated bool // carries a valid token
	Caller        access.Caller
	Audited       string   // the administrative request, "" for others
	Audit         []change // what it changes

	Ticket      *admit.Ticket // nil for writes and health checks
	Statement   string        // the SQL statement, "" for other requests
	Query       running.Query // zero unless the request is a query
	SamplesRead int64         // by the query
}

// change is a name and a value in the audit line of an administrative request.
type change struct{ Name, Value string }

// Code returns the error code of the response, or "".
func (x *Exchange) Code() string {
	if x.Fault == nil {
		return ""
	}
	return x.Fault.Code()
}

// upload is a request's body as the client sends it. It records how far it was read.
type upload struct {
	body         io.Reader
	ticket       *admit.Ticket
	begun, ended bool
}

// OpenUpload returns the body of r.
func (x *Exchange) OpenUpload(r *http.Request) io.Reader {
	x.upload.body = r.Body
	x.upload.ticket = x.Ticket
	return &x.upload
}

// Read implements io.Reader.
func (u *upload) Read(p []byte) (int, error) {
	u.begun = true
	defer u.ticket.AwaitClient()()
	n, err := u.body.Read(p)
	u.ended = u.ended || err != nil
	return n, err
}

// WriteHeader implements http.ResponseWriter.
func (x *Exchange) WriteHeader(status int) {
	if x.Status == 0 {
		x.Status = status
	}
	x.ResponseWriter.WriteHeader(status)
}

// Write implements http.ResponseWriter.
func (x *Exchange) Write(b []byte) (int, error) {
	if x.Status == 0 {
		x.Status = http.StatusOK
	}
	defer x.Ticket.AwaitClient()()
	n, err := x.ResponseWriter.Write(b)
	x.Sent += int64(n)
	return n, err
}

// AbortRead interrupts a pending read of the request body and fails all later ones.
func (x *Exchange) AbortRead() {
	// It fails only without a connection, and then nothing can stall.
	_ = http.NewResponseController(x.ResponseWriter).SetReadDeadline(time.Unix(1, 0))
}

// Interrupt is AbortRead for the request body and the response.
func (x *Exchange) Interrupt() {
	x.AbortRead()
	_ = http.NewResponseController(x.ResponseWriter).SetWriteDeadline(time.Unix(1, 0))
}

// isRejectedEarly reports whether the client may still be sending a large body. A client that waits for 100 Continue
// sends nothing after any other response, and HTTP/2 ends a request without closing the connection.
func (x *Exchange) isRejectedEarly(r *http.Request) bool {
	waits := r.Header.Get("Expect") != "" && !x.upload.begun
	return r.ProtoMajor < 2 && (r.ContentLength < 0 || r.ContentLength > discardedByServer) && !x.upload.ended && !waits
}

// Changes records a change that the request makes in its audit line.
func (x *Exchange) Changes(name, value string) { x.Audit = append(x.Audit, change{name, value}) }

// Unwrap lets http.ResponseController reach the connection.
func (x *Exchange) Unwrap() http.ResponseWriter { return x.ResponseWriter }

// RequestIDs generates request ids from a random per-process prefix and a counter.
type RequestIDs struct {
	prefix string
	last   *atomic.Uint64
}

// NewRequestIDs returns a generator whose ids are unique across processes.
func NewRequestIDs() RequestIDs {
	const prefixBytes = 6
	var b [prefixBytes]byte
	rand.Read(b[:])
	return RequestIDs{prefix: hex.EncodeToString(b[:]) + "-", last: new(atomic.Uint64)}
}

// Of returns the id that the client sent, if it is valid, or a new one.
func (ids RequestIDs) Of(r *http.Request) string {
	if id := r.Header.Get(HeaderRequestID); IsRequestID(id) {
		return id
	}
	return ids.prefix + strconv.FormatUint(ids.last.Add(1), 10)
}

// IsRequestID reports whether a client may use id.
func IsRequestID(id string) bool {
	if id == "" || len(id) > requestIDBytesMax {
		return false
	}
	for i := range len(id) {
		switch c := id[i]; {
		case 'a' <= c && c <= 'z', 'A' <= c && c <= 'Z', '0' <= c && c <= '9', c == '-', c == '_', c == '.':
		default:
			return false
		}
	}
	return true
}
