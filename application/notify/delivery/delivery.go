// Package delivery has what the webhook and routing share: the check before a send, the deliveries in flight, the
// decision that another node should send instead, and the history of outcomes.
package delivery

import (
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/ownership"
)

const (
	// failingAfter is how long delivery must have failed, without a success, before other nodes take over.
	failingAfter = 5 * time.Second
	// failureExpiry is how long a failure counts. A node that has lost its tasks sends nothing that could succeed, so
	// it gets another chance after this time. It is longer than the backoffs: a node that still retries stays failing.
	failureExpiry = 10 * time.Minute
)

// Check returns the stored state of a notification right before it is sent, since another node may have sent it
// without this one noticing. probe must write where the delivery will be recorded, and change nothing.
//
// Check fails if the delivery could not be recorded now: a node that is cut off from a shard's leader still reads the
// shard through other replicas, but the next owner would repeat whatever it sends. A permanent error of probe, such as
// a full disk, holds back no notification.
func Check[T any](probe func() error, read func() (T, error)) (stored T, _ error) {
	if err := probe(); fault.IsTransient(err) {
		return stored, err
	}
	return read()
}

// IsFailure reports whether the result of a request counts against this node. A receiver that asks for a pause is
// reachable, and must not hear from another node.
func IsFailure(err error) bool {
	return err != nil && fault.KindOf(err) != fault.Exhausted && fault.From(err).RetryAfter() == 0
}

// State remembers whether delivery to a receiver fails. Its times are monotonic. It is safe for concurrent use.
type State struct {
	mu struct {
		sync.Mutex
		failed      bool
		first, last time.Duration // of the failures since the last success
	}
}

// Record notes the outcome of a request.
func (s *State) Record(failed bool, now time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.mu.failed || now-s.mu.last > failureExpiry {
		s.mu.first = now
	}
	s.mu.failed = failed
	s.mu.last = now
}

// At returns what this node reports to the others.
func (s *State) At(now time.Duration) ownership.Delivery {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.failed && now-s.mu.first >= failingAfter && now-s.mu.last <= failureExpiry {
		return ownership.Failing
	}
	return ownership.Working
}
