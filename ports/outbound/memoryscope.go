package outbound

import (
	"sync/atomic"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// MemoryScope is an aggregate.MemoryBudget for one stage of a query. It takes memory from the query's budget, and
// Release returns all of it at once. It is safe for concurrent use.
type MemoryScope struct {
	parent aggregate.MemoryBudget
	taken  atomic.Int64
	limit  int64 // 0: only that of the parent
}

// ErrMemoryScope is the error of a scope whose own limit would be exceeded.
var ErrMemoryScope = fault.New(fault.Unprocessable, "query_share",
	"a stage of the query needs more than its share of memory")

// NewMemoryScope returns an empty scope. Without a parent it has no limit.
func NewMemoryScope(parent aggregate.MemoryBudget) *MemoryScope { return &MemoryScope{parent: parent} }

// NewLimitedMemoryScope returns an empty scope that takes at most so many bytes from its parent.
func NewLimitedMemoryScope(parent aggregate.MemoryBudget, limit int64) *MemoryScope {
	return &MemoryScope{parent: parent, limit: limit}
}

// Take implements aggregate.MemoryBudget.
func (s *MemoryScope) Take(bytes int64) error {
	if s.parent == nil || bytes == 0 {
		return nil
	}
	if s.limit > 0 && bytes > 0 && s.taken.Load()+bytes > s.limit {
		return ErrMemoryScope
	}
	if err := s.parent.Take(bytes); err != nil {
		return err
	}
	s.taken.Add(bytes)
	return nil
}

// Taken returns the bytes that the scope holds of its parent.
func (s *MemoryScope) Taken() int64 { return s.taken.Load() }

// Release returns all that was taken. The scope can be used again.
func (s *MemoryScope) Release() {
	if taken := s.taken.Swap(0); taken != 0 {
		_ = s.parent.Take(-taken) // returning memory never fails
	}
}
