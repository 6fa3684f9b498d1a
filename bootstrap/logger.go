package bootstrap

import (
	"io"
	"time"

	"github.com/rs/zerolog"

	"github.com/raftmetrics/raftmetrics/adapters/cli"
	"github.com/raftmetrics/raftmetrics/bootstrap/config"
)

// logTimeFormat has milliseconds, so that the log lines of several nodes can be merged in order.
const logTimeFormat = "2006-01-02T15:04:05.000Z07:00"

// setLogLevel sets the lowest level that any logger of the process writes.
func setLogLevel(c config.Config) {
	level, err := zerolog.ParseLevel(c.LogLevel)
	if err != nil {
		panic("bootstrap: LOG_LEVEL was not checked: " + err.Error())
	}
	zerolog.SetGlobalLevel(level)
}

// newLogger returns the logger of the process. setLogLevel sets its level.
func newLogger(c config.Config, out io.Writer) zerolog.Logger {
	stamp := zerolog.HookFunc(func(e *zerolog.Event, _ zerolog.Level, _ string) {
		e.Str(zerolog.TimestampFieldName, time.Now().UTC().Format(logTimeFormat))
	})
	return zerolog.New(out).Hook(stamp).With().Str("node", c.NodeID).Logger()
}

// formatted returns a writer that writes log lines to out in the format that c names.
func formatted(c config.Config, out io.Writer) io.Writer {
	if c.LogFormat == config.LogText || c.LogFormat == config.LogAuto && cli.IsTerminal(out) {
		return zerolog.ConsoleWriter{Out: out, NoColor: true, TimeFormat: logTimeFormat}
	}
	return out
}
