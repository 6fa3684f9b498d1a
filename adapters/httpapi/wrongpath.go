package httpapi

import (
	"net/http"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/access"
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

// senderChecks are the ends of the paths that InfluxDB clients request before they write. Some then give up.
var senderChecks = []string{"ping", "health", "ready", "query", "orgs"}

// maybeSends reports whether a request may be a write, or the check before one.
func maybeSends(r *http.Request) bool {
	return r.Method == http.MethodPost ||
		(r.Method == http.MethodGet && !isBearer(r) && slices.Contains(senderChecks, path.Base(r.URL.Path)))
}

// explainWrongPath completes the error for a writer's request that no endpoint serves. It may be a write also if its
// path happens to match another route, as /metrics/write does, and is then counted without a route.
func explainWrongPath(x *response.Exchange, r *http.Request, err error) error {
	if !x.Authenticated || !x.Caller.May(access.Write) || !maybeSends(r) {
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
	return x.Authenticated && x.Route == routeNone && maybeSends(r)
}

// wrongPath returns the path of a misdirected write for the log, URL-escaped, and "" for other requests.
func wrongPath(x *response.Exchange, r *http.Request) string {
	if !isMisdirected(x, r) {
		return ""
	}
	escaped := r.URL.EscapedPath()
	return strings.Clone(queryInPath.ReplaceAllString(escaped[:min(len(escaped), loggedPathBytesMax)], ""))
}
