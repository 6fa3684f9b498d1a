package httpapi

import (
	"net/http"
	"regexp"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/httpapi/influx"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// loggedPathBytesMax bounds the field path of the log.
const loggedPathBytesMax = 256

// writePaths ends the error for a write to a wrong path.
const writePaths = "; writes go to /write or /api/v2/write (line protocol), /api/v1/write (remote write), " +
	"/v1/metrics (OTLP) or /metrics (JSON), and many clients append that path to their URL"

// queryInPath matches a query that a client has joined or escaped wrongly. It may have a password.
var queryInPath = regexp.MustCompile(`(?i)(&|%3F|%26).*`)

// explainWrongPath completes the error for a request that no endpoint serves. A POST with a valid token may be a write,
// also if its path happens to match another route, as /metrics/write does. It is counted without a route.
func explainWrongPath(x *response.Exchange, r *http.Request, err error) error {
	if !x.Authenticated || r.Method != http.MethodPost {
		return err
	}
	x.Route = routeNone
	if x.Dialect == nil && !isBearer(r) {
		x.Dialect = influx.Dialect // its clients show the message only in their own format
	}
	e := fault.From(err)
	return e.WithKindAndMessage(e.Kind(), e.Message()+writePaths)
}

// isMisdirected reports whether a request may be a write to a wrong path. Scanners have no token.
func isMisdirected(x *response.Exchange, r *http.Request) bool {
	return x.Authenticated && x.Route == routeNone && r.Method == http.MethodPost
}

// wrongPath returns the path of a misdirected write for the log, URL-escaped, and "" for other requests.
func wrongPath(x *response.Exchange, r *http.Request) string {
	if !isMisdirected(x, r) {
		return ""
	}
	path := r.URL.EscapedPath()
	return strings.Clone(queryInPath.ReplaceAllString(path[:min(len(path), loggedPathBytesMax)], ""))
}
