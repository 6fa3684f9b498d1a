package bootstrap

import (
	"context"
	"errors"
	"log/slog"
	"strings"

	"github.com/rs/zerolog"

	"github.com/raftmetrics/raftmetrics/adapters/promconfig"
	"github.com/raftmetrics/raftmetrics/bootstrap/config"
	"github.com/raftmetrics/raftmetrics/domain/target"
)

// leftOutMax bounds what /health lists of a configuration file. The log has all of it.
const leftOutMax = 5

// slogger returns the logger that packages of Prometheus write to.
func (n *Node) slogger() *slog.Logger {
	return slog.New(redactingHandler{zerolog.NewSlogHandler(n.logger)})
}

// redactingHandler hides the secrets of URLs in the attributes of records, and bounds their length.
type redactingHandler struct{ slog.Handler }

// Handle implements slog.Handler.
func (h redactingHandler) Handle(ctx context.Context, r slog.Record) error {
	redacted := slog.NewRecord(r.Time, r.Level, r.Message, r.PC)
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

// watchPrometheus reads PROMETHEUS_CONFIG, and again when it changes or a file that it names. A wrong file is a problem in /health
// and changes nothing.
func (n *Node) watchPrometheus() {
	if n.config.PrometheusConfig == "" {
		return
	}
	n.setup = promconfig.NewSource(n.config.PrometheusConfig, n.slogger())
	w := &config.Files{Options: []string{optionPrometheus}, Paths: []string{n.config.PrometheusConfig}, More: n.setup.Named}
	w.Use = func(contents [][]byte) error {
		if err := n.setup.Use(contents[0], w.Named(), contents[1:]); err != nil {
			return err
		}
		for _, part := range n.setup.Current().LeftOut {
			n.logger.Warn().Str("options", "PROMETHEUS_CONFIG").Msg(part)
		}
		return errors.Join(n.setup.Current().Err, n.useRuleFiles(n.setup.Current()))
	}
	n.setupFiles = w
	if err := n.reloader.Watch(w); err != nil {
		n.logger.Error().Err(err).Str("options", "PROMETHEUS_CONFIG").Msg("a file cannot be used; the node starts without it")
	}
}

// findLeftOut names the first parts of PROMETHEUS_CONFIG that have no effect.
func (n *Node) findLeftOut() string {
	if n.setup == nil {
		return ""
	}
	parts := n.setup.Current().LeftOut
	if len(parts) == 0 {
		return ""
	}
	more := ""
	if len(parts) > leftOutMax {
		parts, more = parts[:leftOutMax], "; the log has all of them"
	}
	return "parts of PROMETHEUS_CONFIG are left out: " + strings.Join(parts, "; ") + more
}
