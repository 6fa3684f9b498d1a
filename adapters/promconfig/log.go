package promconfig

import (
	"context"
	"log/slog"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/target"
)

// NewLogger returns a logger for Prometheus' packages, whose messages may contain URLs with secrets.
func NewLogger(next slog.Handler) *slog.Logger { return slog.New(redactingHandler{next}) }

// redactingHandler hides the secrets of URLs in the messages and attributes of records, and bounds their length. It
// drops their time, because the node's log adds its own to each line.
type redactingHandler struct{ slog.Handler }

// Handle implements slog.Handler.
func (h redactingHandler) Handle(ctx context.Context, r slog.Record) error {
	redacted := slog.NewRecord(time.Time{}, r.Level, target.ErrorText(r.Message), r.PC)
	r.Attrs(func(a slog.Attr) bool {
		if kind := a.Value.Kind(); kind == slog.KindString || kind == slog.KindAny {
			a.Value = slog.StringValue(target.ErrorText(a.Value.String()))
		}
		redacted.AddAttrs(a)
		return true
	})
	return h.Handler.Handle(ctx, redacted)
}

// WithAttrs implements slog.Handler.
func (h redactingHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return redactingHandler{h.Handler.WithAttrs(attrs)}
}

// WithGroup implements slog.Handler.
func (h redactingHandler) WithGroup(name string) slog.Handler {
	return redactingHandler{h.Handler.WithGroup(name)}
}
