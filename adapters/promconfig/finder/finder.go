// Package finder runs Prometheus' service discovery mechanisms and collects their targets.
//
// It replaces Prometheus' discovery.Manager, which reports a failing discovery only to the log, where /health cannot
// see it, and which polls for updates ten times a second. adapters/scrape/DESIGN.md has the cost of that.
package finder

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/prometheus/discovery"
	"github.com/prometheus/prometheus/discovery/targetgroup"

	"github.com/raftmetrics/raftmetrics/adapters/format/yamlhint"
)

const (
	// debounce is how long an update waits for further ones before it is announced.
	debounce = 250 * time.Millisecond
	// Each announcement has all targets relabeled again, and the pods of a large cluster change all the time. So the
	// next one waits for pausePerTarget, and at most for pauseMax, which is Prometheus' fixed interval.
	pausePerTarget = time.Millisecond
	pauseMax       = 5 * time.Second
)

// Finder discovers the targets of named sets, such as jobs. One goroutine calls its methods, and Close at the end.
type Finder struct {
	logger  *slog.Logger
	metrics *discovery.SDMetrics
	sources []*source
	running sync.WaitGroup
	timer   *time.Timer
	reloads int

	mu struct {
		sync.Mutex       // also guards the groups and failures of sources
		announced   bool // the timer was set, or has fired, since Groups was called
		pausedUntil time.Time
	}
}

// New returns a finder without sets.
func New(logger *slog.Logger) (*Finder, error) {
	for _, s := range supervisors {
		s.UseLogger(logger)
	}
	metrics, err := discovery.CreateAndRegisterSDMetrics(prometheus.NewRegistry()) // not exported
	f := &Finder{logger: logger, metrics: metrics, timer: time.NewTimer(debounce)}
	f.timer.Stop()
	return f, err
}

// Use replaces the sets. Unchanged discoveries keep running with their targets; new ones run until ctx ends.
func (f *Finder) Use(ctx context.Context, sets map[string]discovery.Configs) {
	first := f.IsEmpty()
	for _, s := range f.sources {
		clear(s.sets)
	}
	for _, name := range slices.Sorted(maps.Keys(sets)) {
		for _, config := range sets[name] {
			f.subscribe(ctx, name, config)
		}
	}
	f.sources = slices.DeleteFunc(f.sources, func(s *source) bool {
		if len(s.sets) == 0 {
			s.stop()
		}
		return len(s.sets) == 0
	})
	if first { // There is nothing to announce yet.
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.mu.announced = true
	f.timer.Reset(debounce) // A pending update would lack the targets of the new sources.
}

func (f *Finder) subscribe(ctx context.Context, set string, config discovery.Config) {
	if i := slices.IndexFunc(f.sources, func(s *source) bool { return reflect.DeepEqual(s.config, config) }); i >= 0 {
		f.sources[i].sets[set] = true
		return
	}
	ctx, stop := context.WithCancel(ctx)
	s := &source{
		finder: f, config: config, name: set, sets: map[string]bool{set: true}, stop: stop,
		groups: map[string]*targetgroup.Group{}, held: map[string]bool{},
	}
	f.sources = append(f.sources, s)
	f.running.Go(func() { s.run(ctx) })
}

// update changes the state of a source and announces it.
func (f *Finder) update(change func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	change()
	f.announceLocked()
}

func (f *Finder) announceLocked() {
	if !f.mu.announced {
		f.mu.announced = true
		f.timer.Reset(max(debounce, time.Until(f.mu.pausedUntil)))
	}
}

// Failures returns, by set, the error of its first failing discovery. It changes only with Updates.
func (f *Finder) Failures() map[string]error {
	f.mu.Lock()
	defer f.mu.Unlock()
	failures := map[string]error{}
	for _, s := range f.sources {
		failure := s.failure
		if held := slices.Sorted(maps.Keys(s.held)); len(held) > 0 {
			failure = fmt.Errorf("%s: %w", fileOf(held[0]), yamlhint.ErrEmptied)
		}
		for set := range s.sets {
			if failure != nil && failures[set] == nil {
				failures[set] = fmt.Errorf("%s_sd_configs: %w", s.config.Name(), failure)
			}
		}
	}
	return failures
}

// IsEmpty reports whether no discovery runs.
func (f *Finder) IsEmpty() bool { return len(f.sources) == 0 }

// Updates receives a value when Groups or Failures may have changed. Call Groups then.
func (f *Finder) Updates() <-chan time.Time { return f.timer.C }

// Groups returns the discovered target groups, by set. All nodes have them in the same order, and so keep the same
// dropped targets under keep_dropped_targets.
func (f *Finder) Groups() map[string][]*targetgroup.Group {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.mu.announced = false
	found := map[string][]*targetgroup.Group{}
	var pause time.Duration
	for _, s := range f.sources {
		names := slices.Sorted(maps.Keys(s.groups))
		for set := range s.sets {
			for _, name := range names {
				g := s.groups[name]
				found[set] = append(found[set], g)
				pause += time.Duration(len(g.Targets)) * pausePerTarget
			}
		}
	}
	f.mu.pausedUntil = time.Now().Add(min(pause, pauseMax))
	return found
}

// closeTimeout bounds the wait for discoveries, since a DNS lookup cannot be canceled.
const closeTimeout = time.Second

// Close stops all discoveries.
func (f *Finder) Close() {
	for _, s := range f.sources {
		s.stop()
	}
	ended := make(chan struct{})
	go func() { f.running.Wait(); close(ended) }()
	select {
	case <-ended:
	case <-time.After(closeTimeout):
	}
}
