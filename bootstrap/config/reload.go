package config

import (
	"context"
	"errors"
	"os"
	"reflect"
	"slices"

	"github.com/rs/zerolog"

	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// Reloader applies changes of the configuration, and of the files that it names, to a running node. Register everything
// before Run; the other methods are safe for concurrent use.
type Reloader struct {
	config   Config // that the node started with
	logger   zerolog.Logger
	files    []*Files
	signals  <-chan os.Signal       // nil: never
	requests chan chan<- error      // of Reload, each with the channel for its outcome
	read     func() (Config, error) // returns the current configuration
	options  []string               // that take effect without a restart
	parts    []func(Config) error
}

// NewReloader returns the Reloader of a node that starts with c.
func NewReloader(c Config, logger zerolog.Logger) *Reloader {
	return &Reloader{
		config: c, logger: logger, requests: make(chan chan<- error), read: func() (Config, error) { return c, nil },
	}
}

// OnReload registers a function that applies a new configuration, and names the options that it covers. Each SIGHUP
// calls apply with the whole validated configuration, even if no option has changed, because the files that options
// name may have. If apply returns an error, it must have left its previous state in place. Call OnReload before Run.
func (r *Reloader) OnReload(apply func(Config) error, options ...string) {
	r.parts = append(r.parts, apply)
	r.options = append(r.options, options...)
}

// ReloadOn makes each signal reload the configuration, which read returns. Call it before Run, at most once.
func (r *Reloader) ReloadOn(signals <-chan os.Signal, read func() (Config, error)) {
	r.signals, r.read = signals, read
}

// Run reloads the configuration on each signal, and files that change, until ctx ends.
func (r *Reloader) Run(ctx context.Context, timer outbound.Timer) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-r.signals:
			_ = r.reload() // it logs its errors
		case outcome := <-r.requests:
			outcome <- r.reload()
		case <-timer.After(pollInterval):
			r.PollFiles()
		}
	}
}

// Reload has Run do what a signal does, and returns what could not be applied.
func (r *Reloader) Reload(ctx context.Context) error {
	outcome := make(chan error, 1)
	select {
	case r.requests <- outcome:
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	select {
	case err := <-outcome:
		return err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// reload applies the current configuration. Invalid values and options that need a restart are logged and change
// nothing.
func (r *Reloader) reload() error {
	c, err := r.read()
	if err != nil {
		r.logger.Error().Err(err).Msg("the configuration is wrong, so nothing was reloaded")
		return err
	}
	var errs []error
	for _, apply := range r.parts {
		if err := apply(c); err != nil {
			r.logger.Error().Err(err).Msg("a part of the configuration was not reloaded")
			errs = append(errs, err)
		}
	}
	later := changed(r.config, c, r.options)
	r.logger.Info().Strs("options", r.options).Func(func(e *zerolog.Event) {
		if len(later) > 0 {
			e.Strs("needs_restart", later)
		}
	}).Msg("configuration reloaded")
	return errors.Join(errs...)
}

// changed returns the options that differ between two configurations, without those in except.
func changed(before, now Config, except []string) (names []string) {
	for f := range reflect.TypeFor[Config]().Fields() {
		name := f.Tag.Get("env")
		if name == "" || slices.Contains(except, name) {
			continue
		}
		if !reflect.DeepEqual(reflect.ValueOf(before).FieldByIndex(f.Index).Interface(),
			reflect.ValueOf(now).FieldByIndex(f.Index).Interface()) {
			names = append(names, name)
		}
	}
	return names
}
