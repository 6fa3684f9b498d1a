package httpapi

import (
	"cmp"
	"errors"
	"net/http"
	"time"

	"github.com/rs/zerolog"

	"github.com/raftmetrics/raftmetrics/adapters/httpapi/access"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/admission"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/https"
	"github.com/raftmetrics/raftmetrics/adapters/promql"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// Limits of the API. docs/operations.md and --help document them.
const (
	// HeaderBytesMax bounds a request's line and headers.
	HeaderBytesMax = 16 << 10
	// AdminTimeoutDefault is the default timeout of administrative requests, except of those that flush, which have
	// AdminTimeoutMax.
	AdminTimeoutDefault = time.Minute
	// AdminTimeoutMax bounds the timeout parameter of administrative requests.
	AdminTimeoutMax = 15 * time.Minute
)

// Defaults of Config, and times that cannot be configured.
const (
	ConnectionsMaxDefault       = 4096
	RequestsInFlightMaxDefault  = 1024
	BodyBytesInFlightMaxDefault = 128 << 20
	QueryTimeoutDefault         = 30 * time.Second
	ShutdownTimeoutDefault      = 10 * time.Second

	readHeaderTimeout = 5 * time.Second
	// writeMargin is what a connection gets after the headers besides the time of a query: to read the body, and to send
	// the answer.
	writeMargin = admission.ReadTimeoutMax + 15*time.Second
	// idleTimeout is longer than load balancers keep idle connections: 10 minutes those of Google, 1 those of Amazon. If it were
	// shorter, they would send requests on connections that are just being closed, and answer 502.
	idleTimeout = 11 * time.Minute
	// strangersLinesMax bounds the log lines per strangersLinesPeriod for requests without a token, and for the
	// administrative requests of one caller that are refused.
	strangersLinesMax    = 20
	strangersLinesPeriod = 10 * time.Second
	// adminMargin is the time for sending an administrative answer.
	adminMargin = 15 * time.Second
)

// NodeLinkPath is where Config.NodeLink is served.
const NodeLinkPath = "/internal/link"

// Ports are the use cases behind the API. Server.SetPorts takes them once the node has opened its data.
type Ports struct {
	Recorder      inbound.Recorder
	Queries       inbound.Queries
	Statements    inbound.Statements
	Cluster       inbound.Cluster
	Storage       inbound.Storage
	Running       inbound.Running
	Rules         inbound.Rules
	Dashboards    inbound.Dashboards
	Targets       inbound.Targets
	Notifications inbound.Notifications
	// Now returns the time for samples without one, and for questions such as from=-1h. A node with a wrong clock answers as
	// the others.
	Now func() time.Time
}

// complete reports whether every port is set.
func (p Ports) complete() bool {
	return p.Recorder != nil && p.Queries != nil && p.Statements != nil && p.Cluster != nil && p.Storage != nil && p.Running != nil &&
		p.Rules != nil && p.Targets != nil && p.Dashboards != nil && p.Notifications != nil && p.Now != nil
}

// Observer is notified of what the server does. Its methods are called concurrently and must not block.
type Observer interface {
	// RequestDone is called after each answer. method is an HTTP method or "other"; route is the pattern of a route or
	// "none"; code is that of the error that was answered, or "". None contains text of the client, so they have few values.
	RequestDone(method, route string, status int, code string, bytesSent int64, duration time.Duration)
	// SamplesRecorded is called after each successful write with the number of samples it stored.
	SamplesRecorded(samples int)
	// StringFieldsSkipped is called after each successful write in line protocol with the number of string fields that
	// were skipped, if any.
	StringFieldsSkipped(fields int)
}

// Config configures a Server. Zero fields take the default of the same name, unless their comment says otherwise.
type Config struct {
	// Tokens are the valid tokens of clients; required.
	Tokens *access.Tokens
	// Certificate makes the server speak HTTPS with clients, and plain HTTP only for NodeLink. If it is nil, clients use
	// plain HTTP.
	Certificate *https.Certificate
	// Metrics answers GET /metrics; required.
	Metrics http.Handler
	// Health reports the node's condition, from its start on; required.
	Health inbound.HealthReporter
	// NodeLink serves NodeLinkPath. It needs no client's token, because it authenticates nodes by itself, and the limits on
	// requests do not apply. If it is nil, the path does not exist.
	NodeLink http.Handler
	// Observer may be nil.
	Observer Observer
	// Logger receives the access log.
	Logger zerolog.Logger
	// SlowAfter is the duration from which on a request is logged at level info. Zero logs none for being slow.
	SlowAfter time.Duration
	// QueryTimeout is how long a read may take.
	QueryTimeout time.Duration
	// PromQL configures the engine of Prometheus' query API.
	PromQL promql.Options
	// ConnectionsMax bounds the open connections of clients. A new connection beyond it closes the one that was idle
	// longest. If none is idle, the new one gets 503.
	ConnectionsMax int
	// RequestsInFlightMax bounds requests being answered; further ones get 429.
	RequestsInFlightMax int
	// BodyBytesInFlightMax bounds the memory for the bodies of all writes that are being read; more gets 429.
	BodyBytesInFlightMax int64
	// DrainWait is how long a stopping server still accepts connections while /readyz answers 503, so that load balancers
	// can notice. Zero is no wait.
	DrainWait time.Duration
	// ShutdownTimeout bounds how long a stopping server waits for requests in flight.
	ShutdownTimeout time.Duration
}

func (c *Config) fill() error {
	if c.Tokens == nil {
		return errors.New("http api: no tokens given")
	}
	if c.Metrics == nil {
		return errors.New("http api: no handler for GET /metrics given")
	}
	if c.Health == nil {
		return errors.New("http api: no health reporter given")
	}
	if c.Observer == nil {
		c.Observer = noObserver{}
	}
	if c.ConnectionsMax == 0 {
		c.ConnectionsMax = ConnectionsMaxDefault
	}
	if c.RequestsInFlightMax == 0 {
		c.RequestsInFlightMax = RequestsInFlightMaxDefault
	}
	if c.BodyBytesInFlightMax == 0 {
		c.BodyBytesInFlightMax = BodyBytesInFlightMaxDefault
	}
	c.QueryTimeout = cmp.Or(c.QueryTimeout, QueryTimeoutDefault)
	if c.ShutdownTimeout == 0 {
		c.ShutdownTimeout = ShutdownTimeoutDefault
	}
	switch {
	case c.ConnectionsMax < 0, c.RequestsInFlightMax < 0, c.DrainWait < 0, c.SlowAfter < 0, c.ShutdownTimeout < 0:
		return errors.New("http api: a limit is negative")
	case c.BodyBytesInFlightMax < admission.BodyBytesMax:
		return errors.New("http api: BodyBytesInFlightMax leaves no room for one body")
	}
	return nil
}

type noObserver struct{}

func (noObserver) RequestDone(string, string, int, string, int64, time.Duration) {}

func (noObserver) SamplesRecorded(int) {}

func (noObserver) StringFieldsSkipped(int) {}
