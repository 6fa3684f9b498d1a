// Package finder runs Prometheus' kinds of service discovery, and collects the targets that they find.
//
// It stands in for Prometheus' discovery.Manager, which wakes the process ten times a second to look for news: two of those
// took about a third of the processor time of an idle node.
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
)

// settle is how long news wait for others before they are announced.
const settle = 250 * time.Millisecond

// Finder finds the targets of named sets, such as jobs. Its methods are for one goroutine, which calls Close at the end.
type Finder struct {
	logger  *slog.Logger
	metrics *discovery.SDMetrics
	sources []*source
	running sync.WaitGroup
	news    *time.Timer

	mu struct {
		sync.Mutex      // also guards the groups and failures of sources
		announced  bool // news is set, or has fired, since Groups was called
	}
}

// New returns a finder without sets.
func New(logger *slog.Logger) (*Finder, error) {
	metrics, err := discovery.CreateAndRegisterSDMetrics(prometheus.NewRegistry()) // nobody reads them
	f := &Finder{logger: logger, metrics: metrics, news: time.NewTimer(settle)}
	f.news.Stop()
	return f, err
}

// Use replaces the sets. Discoveries that stay the same go on with what they have found; new ones run until ctx ends.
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
	if first { // That nothing is found yet is no news.
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.mu.announced = true
	f.news.Reset(settle) // News that wait would lack what new sources are about to find.
}

func (f *Finder) subscribe(ctx context.Context, set string, config discovery.Config) {
	if i := slices.IndexFunc(f.sources, func(s *source) bool { return reflect.DeepEqual(s.config, config) }); i >= 0 {
		f.sources[i].sets[set] = true
		return
	}
	ctx, stop := context.WithCancel(ctx)
	s := &source{
		finder: f, config: config, name: set, sets: map[string]bool{set: true}, stop: stop,
		groups: map[string]*targetgroup.Group{},
	}
	f.sources = append(f.sources, s)
	f.running.Go(func() { s.run(ctx) })
}

// update changes what a source has found, and announces it.
func (f *Finder) update(change func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	change()
	if !f.mu.announced {
		f.mu.announced = true
		f.news.Reset(settle)
	}
}

// Failures returns, by set, the error of the first of its discoveries that fails. It changes only with News.
func (f *Finder) Failures() map[string]error {
	f.mu.Lock()
	defer f.mu.Unlock()
	failures := map[string]error{}
	for _, s := range f.sources {
		for set := range s.sets {
			if s.failure != nil && failures[set] == nil {
				failures[set] = fmt.Errorf("%s_sd_configs: %w", s.config.Name(), s.failure)
			}
		}
	}
	return failures
}

// IsEmpty reports whether no discovery runs.
func (f *Finder) IsEmpty() bool { return len(f.sources) == 0 }

// News has a value when Groups or Failures may return something else than the last time. Call Groups then.
func (f *Finder) News() <-chan time.Time { return f.news.C }

// Groups returns what is found, by set.
func (f *Finder) Groups() map[string][]*targetgroup.Group {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.mu.announced = false
	found := map[string][]*targetgroup.Group{}
	for _, s := range f.sources {
		for set := range s.sets {
			found[set] = slices.AppendSeq(found[set], maps.Values(s.groups))
		}
	}
	return found
}

// closeMax bounds the wait for discoveries: a question to a name server cannot be canceled.
const closeMax = time.Second

// Close ends all discoveries.
func (f *Finder) Close() {
	for _, s := range f.sources {
		s.stop()
	}
	ended := make(chan struct{})
	go func() { f.running.Wait(); close(ended) }()
	select {
	case <-ended:
	case <-time.After(closeMax):
	}
}
