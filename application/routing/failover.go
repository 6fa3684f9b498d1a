package routing

import (
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/application/notify/delivery"
	"github.com/raftmetrics/raftmetrics/domain/alerting/notification"
	"github.com/raftmetrics/raftmetrics/domain/ownership"
)

// failover is what this node remembers of its deliveries beyond the end of a term.
type failover struct {
	sync.Mutex
	integrations map[string]*delivery.State // those whose last attempt failed
	// failure is that of the last term. It is reported until the next router has had its attempt, so that a receiver
	// that fails from all nodes is a problem without interruption.
	failure      string
	failureUntil time.Duration // monotonic
}

// Attempted implements outbound.RoutingTerm.
func (t *term) Attempted(result notification.Response) {
	f := &t.failover
	f.Lock()
	defer f.Unlock()
	if !delivery.IsFailure(result.Err) {
		delete(f.integrations, result.Receiver)
		return
	}
	if f.integrations[result.Receiver] == nil {
		f.integrations[result.Receiver] = &delivery.State{}
	}
	f.integrations[result.Receiver].Record(true, t.c.Clock.Monotonic())
}

// FailingIntegrations returns that field of ownership.Status, without blocking.
func (s *Service) FailingIntegrations() (count int) {
	s.failover.Lock()
	defer s.failover.Unlock()
	for _, state := range s.failover.integrations {
		if state.At(s.c.Clock.Monotonic()) == ownership.Failing {
			count++
		}
	}
	return count
}

func (f *failover) keepFailure(failure string, until time.Duration) {
	f.Lock()
	defer f.Unlock()
	f.failure = failure
	f.failureUntil = until
}

func (f *failover) keptFailure(now time.Duration) string {
	f.Lock()
	defer f.Unlock()
	if now >= f.failureUntil {
		return ""
	}
	return f.failure
}
