// Package alertmanagers sends alerts to Alertmanagers as Prometheus does. Each has its own queue, so that a slow one
// delays no other.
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

// Sender sends notifications to a changing set of Alertmanagers. It is safe for concurrent use. The zero Sender has
// none.
type Sender struct {
	// Trial logs notifications instead of sending them. Set it before the first call.
	Trial bool

	mu struct {
		sync.Mutex
		loops   map[string]*runningLoop // by URL
		stopped bool
		found   bool                        // discovery has finished, with Alertmanagers if any are expected
		early   []notification.Notification // sent before that
		// expected says that the configuration asks for at least one Alertmanager.
		expected bool
		failures []target.Failure // of clients and discoveries
	}
}

// runningLoop is a sendLoop with its goroutine.
type runningLoop struct {
	*sendLoop
	stop context.CancelFunc
	done chan struct{}
}

// Use sends to these Alertmanagers from now on. Those that remain keep their queues. It must not be called
// concurrently.
func (s *Sender) Use(servers []Server) {
	s.mu.Lock()
	left, next := s.mu.loops, make(map[string]*runningLoop, len(servers))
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
		server.trial = s.Trial
		l := &sendLoop{server: server, queue: newQueue()}
		if before != nil {
			l.queue = before.queue
		}
		l.queue.add(s.mu.early)
		next[key] = start(l)
	}
	s.mu.loops, s.mu.found = next, len(next) > 0 || !s.mu.expected
	if s.mu.found {
		s.mu.early = nil
	}
	s.mu.Unlock()
	for _, l := range left {
		l.stop()
	}
	for _, l := range left {
		<-l.done
	}
}

// holdEarly holds the newest notifications for Use, and reports false once the Alertmanagers are discovered.
func (s *Sender) holdEarly(notifications []notification.Notification) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.found {
		return false
	}
	s.mu.early = append(s.mu.early, notifications...)
	s.mu.early = s.mu.early[max(0, len(s.mu.early)-queueMax):]
	return true
}

func start(l *sendLoop) *runningLoop {
	ctx, stop := context.WithCancel(context.Background())
	r := &runningLoop{sendLoop: l, stop: stop, done: make(chan struct{})}
	go func() {
		defer close(r.done)
		l.run(ctx)
	}()
	return r
}

// Stop ends all sending permanently.
func (s *Sender) Stop() {
	s.mu.Lock()
	s.mu.stopped = true
	s.mu.Unlock()
	s.Use(nil)
}

func (s *Sender) loops() []*runningLoop {
	s.mu.Lock()
	defer s.mu.Unlock()
	list := make([]*runningLoop, 0, len(s.mu.loops))
	for _, l := range s.mu.loops {
		list = append(list, l)
	}
	slices.SortFunc(list, func(a, b *runningLoop) int {
		return strings.Compare(a.server.URL.String(), b.server.URL.String())
	})
	return list
}

// Addresses returns the URLs of their APIs, without secrets.
func (s *Sender) Addresses() (addresses []string) {
	for _, l := range s.loops() {
		addresses = append(addresses, l.server.URL.Redacted())
	}
	return addresses
}

// Send implements outbound.Alertmanagers. What is sent before discovery has finished is delivered afterwards.
func (s *Sender) Send(notifications []notification.Notification) {
	if s.holdEarly(notifications) {
		return
	}
	for _, l := range s.loops() {
		l.queue.add(notifications)
	}
}

// Try implements outbound.Alertmanagers.
func (s *Sender) Try(ctx context.Context, n notification.Notification) []notification.Response {
	loops := s.loops()
	results := make([]notification.Response, len(loops))
	var all sync.WaitGroup
	for i, l := range loops {
		all.Go(func() {
			results[i] = notification.Response{
				Receiver: l.server.Name(), Err: l.server.post(ctx, []notification.Notification{n}),
			}
		})
	}
	all.Wait()
	return results
}

// Count implements outbound.Alertmanagers.
func (s *Sender) Count() int { return len(s.loops()) }

// Failing implements outbound.Alertmanagers.
func (s *Sender) Failing() (failing []notification.Response) {
	if missing, ok := s.missing(); ok {
		err := fault.New(fault.Unavailable, "alertmanager_missing", missing.Reason)
		return []notification.Response{{Receiver: "the Alertmanagers", Err: err}}
	}
	for _, l := range s.loops() {
		if err := l.failure.Load(); err != nil {
			failing = append(failing, notification.Response{Receiver: l.server.Name(), Err: *err})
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
	if !s.mu.expected || len(s.mu.loops) > 0 {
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
