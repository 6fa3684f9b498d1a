package read

import (
	"sync"
	"sync/atomic"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// lendingBudget is the memory budget of a query that lends what it can spare to recordings. It takes all of that back
// before it rejects the query, which therefore never fails because of its own recordings. To other queries they are
// memory in use like any other. It is safe for concurrent use.
type lendingBudget struct {
	needed     *outbound.MemoryScope
	isRecalled atomic.Bool // Recordings must free their memory.
	mu         struct {
		sync.Mutex
		lent *outbound.MemoryScope
	}
}

func newLendingBudget(of aggregate.MemoryBudget) *lendingBudget {
	b := &lendingBudget{needed: outbound.NewMemoryScope(of)}
	b.mu.lent = outbound.NewMemoryScope(of)
	return b
}

// Take implements aggregate.MemoryBudget.
func (b *lendingBudget) Take(bytes int64) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if err := b.needed.Take(bytes); err == nil || b.mu.lent.Taken() == 0 {
		return err
	}
	b.isRecalled.Store(true)
	b.mu.lent.Release()
	return b.needed.Take(bytes)
}

// spare returns the budget of recordings.
func (b *lendingBudget) spare() aggregate.MemoryBudget { return spareBudget{of: b} }

type spareBudget struct{ of *lendingBudget }

// Take implements aggregate.MemoryBudget.
func (s spareBudget) Take(bytes int64) error {
	s.of.mu.Lock()
	defer s.of.mu.Unlock()
	switch {
	case !s.of.isRecalled.Load():
		return s.of.mu.lent.Take(bytes)
	case bytes > 0:
		return outbound.ErrMemoryScope
	}
	return nil // It has been taken back already.
}
