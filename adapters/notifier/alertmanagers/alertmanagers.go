// Package alertmanagers sends alerts to Alertmanagers as Prometheus does. Each has a queue of its own, so that a slow one delays no
// other.
package alertmanagers

import (
	"context"
	"slices"
	"strings"
	"sync"

	"github.com/raftmetrics/raftmetrics/domain/alerting/notification"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/target"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

var _ outbound.Alertmanagers = (*Sender)(nil)

// Sender sends notices to a changing set of Alertmanagers. It is safe for concurrent use. The zero Sender has none.
type Sender struct {
	mu struct {
		sync.Mutex
		feeds   map[string]*running // by address
		stopped bool
		found   bool                        // Use was called, with Alertmanagers if any are expected
		early   []notification.Notification // sent before
		// expected says that the configuration asks for at least one Alertmanager.
		expected bool
		failures []target.Failure // of clients and discoveries
	}
}

// running is a feed with its goroutine.
type running struct {
	*feed
	stop context.CancelFunc
	done chan struct{}
}

// Use sends to these Alertmanagers from now on. Those that were there keep what waits for them. It must not be called concurrently.
func (s *Sender) Use(servers []Server) {
	s.mu.Lock()
	left, next := s.mu.feeds, make(map[string]*running, len(servers))
	if s.mu.stopped {
		servers = nil
	}
	for _, server := range servers {
		key := server.URL.String()
		before := left[key]
		switch {
		case next[key] != nil:
			continue
		case before != nil && before.server.Client == server.Client: // of the same configuration
			next[key] = before
			delete(left, key)
			continue
		}
		f := &feed{server: server, queue: newQueue()}
		if before != nil {
			f.queue = before.queue
		}
		f.queue.add(s.mu.early)
		next[key] = start(f)
	}
	s.mu.feeds, s.mu.found = next, len(next) > 0 || !s.mu.expected
	if s.mu.found {
		s.mu.early = nil
	}
	s.mu.Unlock()
	for _, f := range left {
		f.stop()
	}
	for _, f := range left {
		<-f.done
	}
}

// keep keeps the newest notices for Use, unless it has found the Alertmanagers.
func (s *Sender) keep(notifications []notification.Notification) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.found {
		return false
	}
	s.mu.early = append(s.mu.early, notifications...)
	s.mu.early = s.mu.early[max(0, len(s.mu.early)-queueMax):]
	return true
}

func start(f *feed) *running {
	ctx, stop := context.WithCancel(context.Background())
	r := &running{feed: f, stop: stop, done: make(chan struct{})}
	go func() {
		defer close(r.done)
		f.run(ctx)
	}()
	return r
}

// Stop ends all sending, for good.
func (s *Sender) Stop() {
	s.mu.Lock()
	s.mu.stopped = true
	s.mu.Unlock()
	s.Use(nil)
}

func (s *Sender) feeds() []*running {
	s.mu.Lock()
	defer s.mu.Unlock()
	list := make([]*running, 0, len(s.mu.feeds))
	for _, f := range s.mu.feeds {
		list = append(list, f)
	}
	slices.SortFunc(list, func(a, b *running) int { return strings.Compare(a.server.URL.String(), b.server.URL.String()) })
	return list
}

// Addresses returns the addresses of their APIs, without secrets.
func (s *Sender) Addresses() (addresses []string) {
	for _, f := range s.feeds() {
		addresses = append(addresses, f.server.URL.Redacted())
	}
	return addresses
}

// Send implements outbound.Alertmanagers. A node may evaluate rules before it has found the Alertmanagers: they get its notices then.
func (s *Sender) Send(notifications []notification.Notification) {
	if s.keep(notifications) {
		return
	}
	for _, f := range s.feeds() {
		f.queue.add(notifications)
	}
}

// Try implements outbound.Alertmanagers.
func (s *Sender) Try(ctx context.Context, n notification.Notification) []notification.Response {
	feeds := s.feeds()
	results := make([]notification.Response, len(feeds))
	var all sync.WaitGroup
	for i, f := range feeds {
		all.Go(func() {
			results[i] = notification.Response{Receiver: f.server.Name(), Err: f.server.post(ctx, []notification.Notification{n})}
		})
	}
	all.Wait()
	return results
}

// Count implements outbound.Alertmanagers.
func (s *Sender) Count() int { return len(s.feeds()) }

// Failing implements outbound.Alertmanagers.
func (s *Sender) Failing() (failing []notification.Response) {
	if missing, ok := s.missing(); ok {
		err := fault.New(fault.Unavailable, "alertmanager_missing", missing.Reason)
		return []notification.Response{{Receiver: "the Alertmanagers", Err: err}}
	}
	for _, f := range s.feeds() {
		if err := f.failure.Load(); err != nil {
			failing = append(failing, notification.Response{Receiver: f.server.Name(), Err: *err})
		}
	}
	return failing
}

func (s *Sender) expect(expected bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.expected = expected
}

func (s *Sender) setFailures(failures []target.Failure) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.failures = failures
}

// missing returns a failure if the configuration asks for an Alertmanager and there is none.
func (s *Sender) missing() (target.Failure, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.mu.expected || len(s.mu.feeds) > 0 {
		return target.Failure{}, false
	}
	reason := "alerting finds no Alertmanager"
	if len(s.mu.failures) > 0 {
		reason += ": " + s.mu.failures[0].Reason
	}
	return target.Failure{Part: target.PartAlerting, Reason: reason}, true
}

// Failures returns, at once, why configured Alertmanagers are not found or have no client.
func (s *Sender) Failures() []target.Failure {
	if missing, ok := s.missing(); ok {
		return []target.Failure{missing}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.mu.failures
}
