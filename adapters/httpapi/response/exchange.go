// Package response writes answers: what an endpoint sends as text or JSON, in one piece or while it is built, and errors in the
// form that the client understands. An Exchange is one request with its answer.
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

	"github.com/raftmetrics/raftmetrics/adapters/httpapi/access"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/query/running"
)

// HeaderRequestID has the id of a request, which logs have, too.
const HeaderRequestID = "X-Request-Id"

const (
	requestIDBytesMax = 64
	// discardedByServer is how much of a body net/http itself discards before it answers.
	discardedByServer = 256 << 10
)

// Dialect is what differs for the clients of another product. They may also authenticate in ways of their own.
type Dialect struct {
	// Fail answers with an error in a form that these clients understand.
	Fail func(x *Exchange, r *http.Request, e *fault.Error, message string)
	// Asked returns the parameters in a form that say what a read asks for, as a query string. If it is nil, reads have none.
	Asked func(url.Values) string
	// LongBodies allows bodies of AgentBodyBytesMax.
	LongBodies bool
	// PasswordInQuery accepts the token in the parameter p, too.
	PasswordInQuery bool
}

// Exchange is one request and its answer. Endpoints write to it, and it records what the access log needs.
type Exchange struct {
	http.ResponseWriter
	Route   string
	Dialect *Dialect // nil for this API's own clients
	ID      string
	Pretty  bool // JSON over several lines
	Status  int  // 0 until the header is written
	Sent    int64
	Fault   *fault.Error // what was answered instead, if anything
	Cut     bool         // an error came after the answer had started; the connection is closed so that the client notices
	Upload  upload
	Early   bool // refused while the client may still be sending much
	Known   bool // carries a valid token
	Caller  access.Caller
	Audited string   // the administrative request, "" for others
	Audit   []change // what it changes

	Statement   string        // in SQL, "" for other requests
	Asked       running.Query // zero unless it is a query
	SamplesRead int64         // for it
}

// change is a name and a value in the audit line of an administrative request.
type change struct{ Name, Value string }

// Code returns the code of the error that was answered, or "".
func (x *Exchange) Code() string {
	if x.Fault == nil {
		return ""
	}
	return x.Fault.Code()
}

// upload is a request's body as the client sends it. It records how far it was read.
type upload struct {
	io.Reader
	begun, ended bool
}

// Read implements io.Reader.
func (u *upload) Read(p []byte) (int, error) {
	u.begun = true
	n, err := u.Reader.Read(p)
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
	n, err := x.ResponseWriter.Write(b)
	x.Sent += int64(n)
	return n, err
}

// CutRead ends a running read of the request's body, and all later ones.
func (x *Exchange) CutRead() {
	// It fails only without a connection, and then nothing can stall.
	_ = http.NewResponseController(x.ResponseWriter).SetReadDeadline(time.Unix(1, 0))
}

// rejectedEarly reports whether the client may still be sending much. A client that waits for 100 Continue sends nothing
// after another answer.
func (x *Exchange) rejectedEarly(r *http.Request) bool {
	waits := r.Header.Get("Expect") != "" && !x.Upload.begun
	return (r.ContentLength < 0 || r.ContentLength > discardedByServer) && !x.Upload.ended && !waits
}

// Changes adds to the audit line what the request changes.
func (x *Exchange) Changes(name, value string) { x.Audit = append(x.Audit, change{name, value}) }

// Unwrap lets http.ResponseController reach the connection.
func (x *Exchange) Unwrap() http.ResponseWriter { return x.ResponseWriter }

// RequestIDs makes ids for requests: a random part for the process and a counter.
type RequestIDs struct {
	prefix string
	last   *atomic.Uint64
}

// NewRequestIDs returns ids that no other process has.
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
