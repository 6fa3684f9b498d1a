package httpapi

import (
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	"github.com/rs/zerolog"

	"github.com/raftmetrics/raftmetrics/adapters/access"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/routes"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// logAccess writes one log line per request. Server errors, slow requests, denied requests and rejected writes are
// logged for operators, all others at debug level. Lines for the last two are sampled, except the first of each
// rejected sender. It never logs credentials: from the query string it logs only the parameters that describe a query.
func (s *Server) logAccess(x *response.Exchange, r *http.Request, found routes.Route, duration time.Duration) {
	level, message := zerolog.DebugLevel, "request"
	slowAfter := time.Duration(s.slowAfter.Load())
	slow := slowAfter > 0 && duration >= slowAfter
	logger, reason := &s.config.Logger, ""
	sender := ""
	if isSendersFault(x) && (isWrite(found, r.Method) || isMisdirected(x, r)) {
		sender = s.senders.name(x, r)
	}
	switch {
	case sender != "":
		level, message = zerolog.InfoLevel, "write rejected"
		logger = new(logger.With().Str("sender", sender).Logger())
		reason = fmt.Sprintf("%.500s", x.Fault.Message())
	case x.Status == http.StatusInternalServerError:
		level = zerolog.ErrorLevel
	case found.Quiet && r.Method != http.MethodPost && x.Status == http.StatusServiceUnavailable:
		// This is the normal response of a probe, repeated for as long as the node is not ready.
	case x.Status > http.StatusInternalServerError:
		level = zerolog.WarnLevel
	case x.Status == http.StatusUnauthorized, x.Status == http.StatusForbidden:
		level = zerolog.InfoLevel // somebody may be guessing tokens
	case x.Fault != nil && x.Authenticated && isWrite(found, r.Method):
		level, message = zerolog.InfoLevel, "write rejected"
		logger = new(s.rejectedWrites.of(x.Caller.Name()))
		reason = fmt.Sprintf("%.500s", x.Fault.Message())
	case slow:
		level, message = zerolog.InfoLevel, "slow request"
	}
	if sender == "" && (!x.Authenticated || x.Status == http.StatusForbidden) {
		logger = &s.anonymousLog
	}
	event := logger.WithLevel(level)
	if !event.Enabled() {
		return
	}
	event = event.Str("request_id", x.ID).Str("method", methodLabel(r.Method)).Str("route", x.Route).
		Int("status", x.Status).
		Int64("bytes", x.Sent).Dur("duration_ms", duration)
	if path := wrongPath(x, r); path != "" {
		event = event.Str("path", path)
	}
	event = withAddresses(event, r)
	if x.Authenticated {
		event = event.Str("caller", x.Caller.Name())
	}
	if x.Fault != nil {
		event = event.Str("code", x.Fault.Code())
		if x.Status >= http.StatusInternalServerError {
			event = event.AnErr("error", x.Fault)
		}
	}
	if reason != "" {
		event = event.Str("reason", reason)
	}
	if x.Query.Route != "" {
		event = event.Str("query", x.Query.Text).Str("span", x.Query.Span).Int64("samples_read", x.SamplesRead)
	}
	event.Msg(message)
}

// forwardedBytesMax bounds the field forwarded_for.
const forwardedBytesMax = 256

// withAddresses adds the address of the connection, and those that proxies claim to forward for.
func withAddresses(event *zerolog.Event, r *http.Request) *zerolog.Event {
	event = event.Str("remote", r.RemoteAddr)
	if forwarded := forwardedFor(r); forwarded != "" {
		return event.Str("forwarded_for", forwarded)
	}
	return event
}

// forwardedFor returns the end of X-Forwarded-For. Any client can send that header, and each proxy appends to it, so
// the end is the part to keep.
func forwardedFor(r *http.Request) string {
	forwarded := strings.Join(r.Header.Values("X-Forwarded-For"), ", ")
	return strings.Map(func(c rune) rune {
		if c < ' ' || c > '~' {
			return '?'
		}
		return c
	}, forwarded[max(0, len(forwarded)-forwardedBytesMax):])
}

func isWrite(route routes.Route, method string) bool {
	operation, exists := route.Methods[method]
	return exists && operation.Scope == access.Write
}

// logHandshake logs a failed TLS handshake.
func (s *Server) logHandshake(remote net.Addr, err error) {
	s.anonymousLog.Info().Err(err).Stringer("remote", remote).Msg("tls handshake failed")
}

// rejectionLogs holds a sampled logger for each caller whose requests are rejected, so that no caller can flood the log
// or hide the attempts of another.
type rejectionLogs struct {
	logger zerolog.Logger
	mu     struct {
		sync.Mutex
		byName map[string]zerolog.Logger
	}
}

// rejectionLogsMax bounds the number of callers that have a logger.
const rejectionLogsMax = 1000

func (l *rejectionLogs) of(caller string) zerolog.Logger {
	l.mu.Lock()
	defer l.mu.Unlock()
	logger, known := l.mu.byName[caller]
	if !known {
		if len(l.mu.byName) >= rejectionLogsMax || l.mu.byName == nil {
			l.mu.byName = map[string]zerolog.Logger{}
		}
		logger = sampled(l.logger)
		l.mu.byName[caller] = logger
	}
	return logger
}

// sampled returns a logger that writes at most sampledLinesMax lines per sampledLinesPeriod.
func sampled(logger zerolog.Logger) zerolog.Logger {
	return logger.Sample(&zerolog.BurstSampler{Burst: sampledLinesMax, Period: sampledLinesPeriod})
}

// beginAudit makes finish write an audit line, even if the request is rejected. vars are the path variables.
func beginAudit(x *response.Exchange, method string, vars map[string]string) {
	x.Audited = methodLabel(method) + " " + x.Route
	for name, encoded := range vars {
		value, err := url.PathUnescape(encoded)
		if err != nil {
			value = encoded
		}
		x.Changes(name, value[:min(len(value), metric.NameBytesMax)]) // longer names are rejected
	}
}

// logAudit logs the caller of an administrative request, its changes and its outcome, regardless of LOG_LEVEL.
func (s *Server) logAudit(x *response.Exchange, r *http.Request) {
	if x.Audited == "" {
		return
	}
	logger := s.config.Logger
	if x.Status == http.StatusForbidden && !x.Caller.May(access.Admin) {
		logger = s.rejections.of(x.Caller.Name())
	}
	event := logger.Log().Str(zerolog.LevelFieldName, zerolog.LevelInfoValue).Str("request_id", x.ID).
		Str("caller", x.Caller.Name())
	event = withAddresses(event, r).Str("request", x.Audited).Int("status", x.Status)
	for _, c := range x.Audit {
		event = event.Str(c.Name, c.Value)
	}
	if x.Fault != nil {
		event = event.Str("code", x.Fault.Code())
	}
	event.Msg("audit")
}
