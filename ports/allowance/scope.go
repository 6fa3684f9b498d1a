// Package allowance divides the memory of a query among its stages.
package allowance

import (
	"sync/atomic"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// Scope is an aggregate.Allowance for one stage of a query. It takes memory from the query's allowance, and Release returns all
// of it at once. It is safe for concurrent use.
type Scope struct {
	parent aggregate.Allowance
	taken  atomic.Int64
	limit  int64 // 0: only that of the parent
}

// ErrLimit is the error of a scope whose own limit would be exceeded.
var ErrLimit = fault.New(fault.Unprocessable, "query_share", "a stage of the query needs more than its share of memory")

// NewScope returns an empty scope. Without a parent it has no limit.
func NewScope(parent aggregate.Allowance) *Scope { return &Scope{parent: parent} }

// NewLimitedScope returns an empty scope that takes at most so many bytes from its parent.
func NewLimitedScope(parent aggregate.Allowance, limit int64) *Scope {
	return &Scope{parent: parent, limit: limit}
}

// Take implements aggregate.Allowance.
func (s *Scope) Take(bytes int64) error {
	if s.parent == nil || bytes == 0 {
		return nil
	}
	if s.limit > 0 && bytes > 0 && s.taken.Load()+bytes > s.limit {
		return ErrLimit
	}
	if err := s.parent.Take(bytes); err != nil {
		return err
	}
	s.taken.Add(bytes)
	return nil
}

// Release returns all that was taken. The scope can be used again.
func (s *Scope) Release() {
	if taken := s.taken.Swap(0); taken != 0 {
		_ = s.parent.Take(-taken) // returning memory never fails
	}
}
