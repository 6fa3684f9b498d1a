package join

import (
	"context"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// rejectInterval is the time after which a node gets the same reason again: it may have restarted since.
const rejectInterval = 30 * time.Second

// rejecter sends nodes the reason why they are rejected. It sends the same reason to an address once every
// rejectInterval. It is safe for concurrent use.
type rejecter struct {
	contact outbound.Recruiter
	clock   outbound.Clock
	mu      struct {
		sync.Mutex
		sent map[string]rejection // by address
	}
}

type rejection struct {
	reason string
	at     time.Duration // monotonic
}

func newRejecter(contact outbound.Recruiter, clock outbound.Clock) *rejecter {
	r := &rejecter{contact: contact, clock: clock}
	r.mu.sent = map[string]rejection{}
	return r
}

// reject sends the reason to the node at address unless the node has it already. After an error the next call sends it
// again.
func (r *rejecter) reject(ctx context.Context, address, reason string) error {
	if !r.isDue(address, reason) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, ContactMax)
	defer cancel()
	err := r.contact.Reject(ctx, address, reason)
	if err != nil {
		r.mu.Lock()
		delete(r.mu.sent, address)
		r.mu.Unlock()
	}
	return err
}

// isDue records a rejection and reports whether it must be sent. It also removes old records.
func (r *rejecter) isDue(address, reason string) bool {
	now := r.clock.Monotonic()
	r.mu.Lock()
	defer r.mu.Unlock()
	for a, sent := range r.mu.sent {
		if now-sent.at >= rejectInterval {
			delete(r.mu.sent, a)
		}
	}
	if r.mu.sent[address].reason == reason {
		return false
	}
	r.mu.sent[address] = rejection{reason: reason, at: now}
	return true
}
