package postgres

import (
	"time"

	"github.com/rs/zerolog"

	"github.com/raftmetrics/raftmetrics/domain/query/running"
)

// logStatement writes a line of the access log, with the fields and levels of HTTP requests.
func (c *session) logStatement(q running.Query, err error) {
	level, message, state := zerolog.DebugLevel, "request", ""
	if err != nil {
		state = responseTo(err, "").Code
	}
	logger := &c.server.config.Logger
	switch slowAfter := time.Duration(c.server.slowAfter.Load()); {
	case state == internalError:
		level = zerolog.ErrorLevel
	case state == systemError:
		level = zerolog.WarnLevel
	case state == insufficientPrivilege:
		level, logger = zerolog.InfoLevel, &c.server.rejections
	case slowAfter > 0 && q.Took >= slowAfter:
		level, message = zerolog.InfoLevel, "slow request"
	}
	event := logger.WithLevel(level).Str("request_id", q.ID).Str("route", route).Dur("duration_ms", q.Took).
		Stringer("remote", c.conn.RemoteAddr()).Str("caller", q.Caller).Str("query", q.Text).
		Int64("samples_read", q.SamplesRead)
	if err != nil {
		event = event.Str("sqlstate", state)
	}
	if level >= zerolog.WarnLevel {
		event = event.Err(err)
	}
	event.Msg(message)
}

// logEnd logs why the server has ended a session. Rejections are sampled, since anybody can cause them.
func (c *session) logEnd(state string, cause error) {
	level, logger := zerolog.InfoLevel, &c.server.rejections
	switch state {
	case internalError:
		level = zerolog.ErrorLevel
	case adminShutdown, idleSessionTimeout, cannotConnectNow:
		level, logger = zerolog.DebugLevel, &c.server.config.Logger
	}
	logger.WithLevel(level).Str("route", route).Stringer("remote", c.conn.RemoteAddr()).Str("caller", c.caller.Name()).
		Str("sqlstate", state).Err(cause).Msg("connection closed")
}
