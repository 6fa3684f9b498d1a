// Package promblock writes data directories of Prometheus.
package promblock

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/tsdb"
)

// Write adds a block to a directory. fill appends up to a year of samples, those of each series in order.
func Write(ctx context.Context, directory string, fill func(storage.Appender) error) (err error) {
	const span = 2 * 365 * 24 * time.Hour // The writer accepts samples up to half of it before the newest.
	w, err := tsdb.NewBlockWriter(slog.New(slog.DiscardHandler), directory, span.Milliseconds())
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, w.Close()) }()
	appender := w.Appender(ctx)
	if err := errors.Join(fill(appender), appender.Commit()); err != nil {
		return err
	}
	_, err = w.Flush(ctx)
	return err
}
