// Package allowance divides the memory of a query among its stages.
package allowance

import (
	"sync/atomic"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
)

// Scope is an aggregate.Allowance for one stage of a query. It takes memory from the query's allowance, and Release returns all
// of it at once. It is safe for concurrent use.
type Scope struct {
	parent aggregate.Allowance
	taken  atomic.Int64
}

// NewScope returns an empty scope. Without a parent it has no limit.
func NewScope(parent aggregate.Allowance) *Scope { return &Scope{parent: parent} }

// Take implements aggregate.Allowance.
func (s *Scope) Take(bytes int64) error {
	if s.parent == nil || bytes == 0 {
		return nil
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
