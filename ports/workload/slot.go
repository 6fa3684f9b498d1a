package workload

import (
	"context"
	"sync"
)

// slot is a read's place in a semaphore. The read holds it unless one of its goroutines is idle.
type slot struct {
	semaphore chan struct{}
	mu        struct {
		sync.Mutex
		held bool
		idle int
	}
}

type slotKey struct{}

// InSlot calls read once the semaphore has a free slot, which Idle can give up for a while. If ctx ends before, it
// returns the cause.
func InSlot(ctx context.Context, semaphore chan struct{}, read func(context.Context) error) error {
	s := &slot{semaphore: semaphore}
	s.mu.idle = 1
	defer s.leave()
	if !s.resume(ctx) {
		return context.Cause(ctx)
	}
	return read(context.WithValue(ctx, slotKey{}, s))
}

// Idle gives up the slot of a read, if it has one, while the caller waits for another system. resume waits until the
// read has a slot again or ctx ends, so the caller must by then hold nothing that a read in a slot may wait for.
func Idle(ctx context.Context) (resume func()) {
	s, ok := ctx.Value(slotKey{}).(*slot)
	if !ok {
		return func() {}
	}
	s.leave()
	return func() { s.resume(ctx) }
}

// Background returns the context for work beside which a read keeps computing. Idle ignores it.
func Background(ctx context.Context) context.Context { return context.WithValue(ctx, slotKey{}, nil) }

func (s *slot) leave() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.idle++
	if s.mu.held {
		s.mu.held = false
		<-s.semaphore
	}
}

func (s *slot) resume(ctx context.Context) (held bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.idle--
	if s.mu.idle == 0 {
		select {
		case s.semaphore <- struct{}{}:
			s.mu.held = true
		case <-ctx.Done():
		}
	}
	return s.mu.held
}
