package finder

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/prometheus/discovery"
	"github.com/prometheus/prometheus/discovery/file"
	"github.com/prometheus/prometheus/discovery/targetgroup"

	"github.com/raftmetrics/raftmetrics/adapters/format/yamlhint"
	"github.com/raftmetrics/raftmetrics/domain/backoff"
)

// restartBackoff is the delay before a failed discovery is restarted.
var restartBackoff = backoff.Exponential{First: time.Second, Max: 30 * time.Second}

// recoveredAfter is how long a restarted discovery must stay without an error after its first result.
const recoveredAfter = time.Second

// source is a running discovery. Sets with equal configurations share one.
//
// Prometheus' discoverers report errors only to their logger, and never report that an error is over. So a source
// restarts its discoverer after each error, and has recovered when a new one delivers a result without logging any.
// Until then it keeps the targets that it had. A discoverer with a Supervisor is not restarted.
type source struct {
	finder *Finder
	config discovery.Config
	name   string // of the first set, for the log
	sets   map[string]bool
	stop   context.CancelFunc

	groups  map[string]*targetgroup.Group // by their Source
	held    map[string]bool               // the groups whose files have become empty
	failure error
}

// run discovers targets until ctx ends.
func (s *source) run(ctx context.Context) {
	for failures := 0; ctx.Err() == nil; {
		failures = s.attempt(ctx, failures)
	}
}

// attempt runs one discoverer until ctx ends, or until the backoff after its first error is over. It takes and returns
// the number of consecutive failures.
func (s *source) attempt(ctx context.Context, failures int) int {
	ctx, stop := context.WithCancel(ctx)
	errs, health := make(errorSink, 1), make(chan error)
	updates, ended := s.start(ctx, errs, health)
	defer func() {
		stop()
		drain(updates, ended)
	}()
	var recovered, retry, recheck <-chan time.Time
	if _, isFile := s.config.(*file.SDConfig); isFile {
		recovered = time.After(recoveredAfter) // It delivers nothing if no file matches.
		recheck = time.After(2 * recoveredAfter)
	}
	delivered := map[string]bool{}
	for {
		select {
		case <-recheck:
			recheck = nil
			if s.release() {
				recheck = time.After(recoveredAfter)
			}
		case <-ctx.Done():
			return failures
		case <-retry:
			return failures
		case err := <-errs:
			if retry == nil {
				failures++
				recovered, retry = nil, time.After(restartBackoff.Delay(failures))
				s.finder.update(func() { s.failure = err })
			}
		case err := <-health:
			if !errors.Is(err, s.failure) {
				s.finder.update(func() { s.failure = err })
			}
		case <-recovered:
			failures = 0
			s.recover(delivered)
		case groups, open := <-updates:
			if !open {
				updates = nil
				continue
			}
			catchingUp := s.redelivers(groups, delivered)
			s.finder.update(func() { s.apply(groups, delivered) })
			recheck = cmp.Or(recheck, time.After(debounce))
			errs.put(missingFile(s.config))
			if (recovered == nil || catchingUp) && retry == nil && supervisors[s.config.Name()] == nil {
				recovered = time.After(recoveredAfter)
			}
		}
	}
}

// start runs a new discoverer until ctx ends. ended is closed when it has returned.
func (s *source) start(
	ctx context.Context, errs errorSink, health chan<- error,
) (updates chan []*targetgroup.Group, ended chan struct{}) {
	updates, ended = make(chan []*targetgroup.Group), make(chan struct{})
	kind := s.config.Name()
	logger, supervisor := s.finder.logger.With("discovery", kind, "config", s.name), supervisors[kind]
	if supervisor == nil {
		logger = slog.New(slog.NewMultiHandler(logger.Handler(), errs))
	}
	discoverer, err := s.newDiscoverer(logger)
	if err != nil {
		errs.put(err)
		close(ended)
		return updates, ended
	}
	errs.put(missingFile(s.config))
	go func() {
		defer close(ended)
		if supervisor != nil {
			supervisor.Run(ctx, discoverer, updates, health)
			return
		}
		defer func() { // Discoverers trust the responses of their servers.
			if cause := recover(); cause != nil {
				errs.put(fmt.Errorf("the discovery crashed: %v", cause))
			}
		}()
		discoverer.Run(ctx, updates)
	}()
	return updates, ended
}

func (s *source) newDiscoverer(logger *slog.Logger) (discovery.Discoverer, error) {
	if config := reflect.Indirect(reflect.ValueOf(s.config)); config.Kind() == reflect.Struct {
		if interval := config.FieldByName("RefreshInterval"); interval.IsValid() && interval.IsZero() {
			return nil, errors.New("refresh_interval is 0; expected a positive duration") // Its ticker would panic.
		}
	}
	return s.config.NewDiscoverer(discovery.DiscovererOptions{
		Logger: logger, Metrics: s.finder.metrics.MechanismMetrics[s.config.Name()], SetName: s.name,
	})
}

// drain discards updates until their discoverer has ended.
func drain(updates <-chan []*targetgroup.Group, ended <-chan struct{}) {
	for {
		select {
		case <-ended:
			return
		case _, open := <-updates:
			if !open {
				updates = nil
			}
		}
	}
}

// redelivers reports whether an update has a group that so far only earlier discoverers delivered. More may follow, as
// Consul delivers one service at a time.
func (s *source) redelivers(groups []*targetgroup.Group, delivered map[string]bool) bool {
	s.finder.mu.Lock()
	defer s.finder.mu.Unlock()
	return slices.ContainsFunc(groups, func(g *targetgroup.Group) bool {
		return g != nil && s.groups[g.Source] != nil && !delivered[g.Source]
	})
}

// apply applies an update, and records in delivered which groups the current discoverer knows.
func (s *source) apply(groups []*targetgroup.Group, delivered map[string]bool) {
	for _, g := range groups {
		switch {
		case g == nil:
		case len(g.Targets) == 0:
			s.remove(g.Source)
			delete(delivered, g.Source)
		default:
			s.groups[g.Source], delivered[g.Source] = g, true
			delete(s.held, g.Source)
		}
	}
}

// recover ends a failure, and drops the groups that only earlier discoverers delivered.
func (s *source) recover(delivered map[string]bool) {
	if s.failure == nil { // Only this goroutine writes it.
		return
	}
	s.finder.update(func() {
		s.failure = nil
		for group := range s.groups {
			if !delivered[group] {
				s.remove(group)
			}
		}
	})
}

// missingFile returns an error if a file_sd_configs entry names a file, not a pattern, that does not exist. The
// discoverer ignores that.
func missingFile(config discovery.Config) error {
	files, ok := config.(*file.SDConfig)
	if !ok {
		return nil
	}
	for _, path := range files.Files {
		if _, err := os.Stat(path); err != nil && !strings.ContainsAny(path, `*?[\`) {
			return err
		}
	}
	return nil
}

// errorSink is a slog.Handler that turns the records of level error into errors. It drops them while it is full.
type errorSink chan error

func (e errorSink) put(err error) {
	if err == nil {
		return
	}
	select {
	case e <- err:
	default:
	}
}

func (errorSink) Enabled(_ context.Context, level slog.Level) bool { return level >= slog.LevelError }
func (e errorSink) WithAttrs([]slog.Attr) slog.Handler             { return e }
func (e errorSink) WithGroup(string) slog.Handler                  { return e }

func (e errorSink) Handle(_ context.Context, r slog.Record) error {
	parts := []string{r.Message}
	var content []byte
	r.Attrs(func(a slog.Attr) bool {
		if a.Key == "path" { // of a file of file_sd_configs
			content, _ = os.ReadFile(a.Value.String()) // only for the hint
		}
		parts = append(parts, a.Value.String())
		return true
	})
	e.put(yamlhint.Add(errors.New(strings.Join(parts, ": ")), content))
	return nil
}
