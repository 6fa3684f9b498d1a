package httpapi

import (
	"net"
	"net/http"
	"net/url"
	"sync"
	"time"

	"github.com/rs/zerolog"

	"github.com/raftmetrics/raftmetrics/adapters/httpapi/access"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/routes"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// logAccess writes one log line per request: failures of the server, slow requests and those without access are for
// operators, all others for debugging. Lines for requests without access are sampled. It logs no credentials: of the
// query string only what a query asks for.
func (s *Server) logAccess(x *response.Exchange, r *http.Request, found routes.Route, duration time.Duration) {
	level, message := zerolog.DebugLevel, "request"
	slowAfter := time.Duration(s.slowAfter.Load())
	slow := slowAfter > 0 && duration >= slowAfter
	switch {
	case x.Status == http.StatusInternalServerError:
		level = zerolog.ErrorLevel
	case found.Quiet && r.Method != http.MethodPost && x.Status == http.StatusServiceUnavailable:
		// It is an answer there, repeated for as long as the node is not ready.
	case x.Status > http.StatusInternalServerError:
		level = zerolog.WarnLevel
	case x.Status == http.StatusUnauthorized, x.Status == http.StatusForbidden:
		level = zerolog.InfoLevel // somebody may be trying tokens
	case slow:
		level, message = zerolog.InfoLevel, "slow request"
	}
	logger := &s.config.Logger
	if !x.Known || x.Status == http.StatusForbidden {
		logger = &s.strangersLog
	}
	event := logger.WithLevel(level)
	if !event.Enabled() {
		return
	}
	event = event.Str("request_id", x.ID).Str("method", methodLabel(r.Method)).Str("route", x.Route).Int("status", x.Status).
		Int64("bytes", x.Sent).Dur("duration_ms", duration).Str("remote", r.RemoteAddr)
	if x.Known {
		event = event.Str("caller", x.Caller.Name())
	}
	if x.Fault != nil {
		event = event.Str("code", x.Fault.Code())
		if x.Status >= http.StatusInternalServerError {
			event = event.AnErr("error", x.Fault)
		}
	}
	if x.Asked.Route != "" {
		event = event.Str("query", x.Asked.Text).Str("span", x.Asked.Span).Int64("samples_read", x.SamplesRead)
	}
	event.Msg(message)
}

// logHandshake logs that a client could not begin TLS.
func (s *Server) logHandshake(remote net.Addr, err error) {
	s.strangersLog.Info().Err(err).Stringer("remote", remote).Msg("tls handshake failed")
}

// rejectionLogs has a logger for each caller whose administrative requests are refused. Each writes a bounded number of lines,
// so nobody can fill the log or hide what another one tries.
type rejectionLogs struct {
	logger zerolog.Logger
	mu     struct {
		sync.Mutex
		byName map[string]zerolog.Logger
	}
}

// rejectionLogsMax bounds the callers that are remembered.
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

// sampled returns a logger that writes at most strangersLinesMax lines per strangersLinesPeriod.
func sampled(logger zerolog.Logger) zerolog.Logger {
	return logger.Sample(&zerolog.BurstSampler{Burst: strangersLinesMax, Period: strangersLinesPeriod})
}

// beginAudit makes finish write an audit line, also when the request is refused. vars are what the path names.
func beginAudit(x *response.Exchange, method string, vars map[string]string) {
	x.Audited = methodLabel(method) + " " + x.Route
	for name, encoded := range vars {
		value, err := url.PathUnescape(encoded)
		if err != nil {
			value = encoded
		}
		x.Changes(name, value[:min(len(value), metric.NameBytesMax)]) // longer ones are refused
	}
}

// logAudit writes who asked for an administrative request, what it changes, and how it ended. LOG_LEVEL does not hide it.
func (s *Server) logAudit(x *response.Exchange, r *http.Request) {
	if x.Audited == "" {
		return
	}
	logger := s.config.Logger
	if !x.Caller.May(access.Admin) {
		logger = s.rejections.of(x.Caller.Name())
	}
	event := logger.Log().Str(zerolog.LevelFieldName, zerolog.LevelInfoValue).Str("request_id", x.ID).
		Str("caller", x.Caller.Name()).Str("remote", r.RemoteAddr).Str("request", x.Audited).Int("status", x.Status)
	for _, c := range x.Audit {
		event = event.Str(c.Name, c.Value)
	}
	if x.Fault != nil {
		event = event.Str("code", x.Fault.Code())
	}
	event.Msg("audit")
}
