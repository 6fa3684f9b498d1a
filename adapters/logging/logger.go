// Package logging writes the node's log: it formats lines, suppresses repeated ones, and logs the events of use cases.
package logging

import (
	"io"
	"time"

	"github.com/rs/zerolog"
)

// timeFormat has milliseconds, so that the log lines of several nodes can be merged in order.
const timeFormat = "2006-01-02T15:04:05.000Z07:00"

// SetLevel sets the lowest level that any logger of the process writes: debug, info, warn or error.
func SetLevel(name string) error {
	level, err := zerolog.ParseLevel(name)
	if err == nil {
		zerolog.SetGlobalLevel(level)
	}
	return err
}

// New returns a logger that writes JSON lines with the time and the node's name to out.
func New(node string, out io.Writer) zerolog.Logger {
	stamp := zerolog.HookFunc(func(e *zerolog.Event, _ zerolog.Level, _ string) {
		e.Str(zerolog.TimestampFieldName, time.Now().UTC().Format(timeFormat))
	})
	return zerolog.New(out).Hook(stamp).With().Str("node", node).Logger()
}

// AsText returns a writer that converts JSON lines to text for people.
func AsText(out io.Writer) io.Writer {
	return zerolog.ConsoleWriter{Out: out, NoColor: true, TimeFormat: timeFormat}
}
