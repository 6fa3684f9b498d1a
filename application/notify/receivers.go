package notify

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/notification"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/ownership"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	// failingAfter is how long delivery must have failed, without a success, before other nodes take over.
	failingAfter = 5 * time.Second
	// failureExpiry is how long a failure counts. A node that has lost its groups sends nothing that could succeed, so
	// it gets another chance after this time. It is longer than retryDelayMax: a node that still retries stays failing.
	failureExpiry = 2 * retryDelayMax
)

// deliveryState remembers whether delivery to a kind of receiver fails. It is safe for concurrent use.
type deliveryState struct {
	mu struct {
		sync.Mutex
		failed      bool
		first, last time.Duration // monotonic times of the failures since the last success
	}
}

func (s *deliveryState) record(failed bool, now time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.mu.failed || now-s.mu.last > failureExpiry {
		s.mu.first = now
	}
	s.mu.failed, s.mu.last = failed, now
}

func (s *deliveryState) at(now time.Duration) ownership.Delivery {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.failed && now-s.mu.first >= failingAfter && now-s.mu.last <= failureExpiry {
		return ownership.Failing
	}
	return ownership.Working
}

// observedWebhook records the outcome of each request.
type observedWebhook struct {
	next  outbound.Webhook
	state *deliveryState
	clock outbound.Clock
}

// Post implements outbound.Webhook. A webhook that asks for a pause is reachable, and must not hear from another node.
func (w observedWebhook) Post(ctx context.Context, n notification.Notification) error {
	err := w.next.Post(ctx, n)
	if errors.Is(err, outbound.ErrEmptyNotification) {
		return err
	}
	failed := err != nil && fault.KindOf(err) != fault.Exhausted && fault.From(err).RetryAfter() == 0
	w.state.record(failed, w.clock.Monotonic())
	return err
}

// Delivery returns whether this node can deliver to each kind of receiver. Call it regularly: it samples the state of
// the Alertmanagers.
func (n *Notifier) Delivery() (states [ownership.Receivers]ownership.Delivery) {
	now := n.c.Clock.Monotonic()
	if n.c.Webhook != nil {
		states[ownership.Webhook] = n.delivery[ownership.Webhook].at(now)
	}
	unsent := n.Unsent() != ""
	n.delivery[ownership.Alertmanagers].record(unsent, now)
	if unsent || n.c.Alertmanagers.Count() > 0 {
		states[ownership.Alertmanagers] = n.delivery[ownership.Alertmanagers].at(now)
	}
	return states
}
