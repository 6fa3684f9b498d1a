package admission

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
)

const (
	// ReserveStepBytes is the increment in which a body reserves memory.
	ReserveStepBytes = 64 << 10
	// StalledAfter is how long a body may take for one step, or for its last bytes, before it can be evicted.
	StalledAfter = 2 * time.Second
)

// Bodies is the memory budget shared by all request bodies that are being read. A body reserves memory as it arrives
// and never waits for it, so bodies cannot deadlock. If the budget is exhausted, stalled bodies are evicted, and if
// that is not enough, the body that needs more is rejected.
type Bodies struct {
	account      aggregate.MemoryBudget
	favoursShort bool
	mu           struct {
		sync.Mutex
		free     int64
		arriving map[*Reservation]struct{}
	}
}

// NewBodies returns a budget of size bytes. Bodies are also charged to account, unless that is nil.
func NewBodies(size int64, account aggregate.MemoryBudget) *Bodies {
	budget := &Bodies{account: account}
	budget.mu.free, budget.mu.arriving = size, map[*Reservation]struct{}{}
	return budget
}

// NewReadBodies returns a budget of size bytes for the bodies of queries. When it is exhausted, a body also evicts
// longer ones, so that a crowd of heavy queries does not lock out a dashboard.
func NewReadBodies(size int64) *Bodies {
	budget := NewBodies(size, nil)
	budget.favoursShort = true
	return budget
}

// Reservation is the memory that one body has reserved. The lock of the budget guards its fields.
type Reservation struct {
	budget   *Bodies
	abort    func() // interrupts a read; called with the lock held, never after Close
	length   int64  // that the body has at most; set by SmallBody
	exempt   int64  // the size up to which it takes nothing from the budget
	held     int64
	since    time.Time // time of the last step
	released bool
}

// Admit returns an empty reservation for a body of length bytes, where -1 means unknown. It returns false if the budget
// cannot cover the body now. The caller must close the reservation.
func (budget *Bodies) Admit(length int64, abort func()) (*Reservation, bool) {
	s := &Reservation{budget: budget, abort: abort, since: time.Now()}
	budget.mu.Lock()
	defer budget.mu.Unlock()
	if !budget.makeFree(length) {
		return nil, false
	}
	budget.mu.arriving[s] = struct{}{}
	return s, true
}

// admitRequest is Admit for a client's request. A body of up to ReserveStepBytes takes nothing from the budget, so that
// large ones cannot get it rejected; the limit on requests bounds their number. It can still be evicted when it stalls.
func (budget *Bodies) admitRequest(length int64, abort func()) (*Reservation, bool) {
	if length <= ReserveStepBytes {
		length = 0
	}
	s, free := budget.Admit(length, abort)
	if free {
		s.exempt = ReserveStepBytes // Only the caller's calls of Reach read it.
	}
	return s, free
}

// Reach grows the reservation to size bytes, rounded up to a step, and returns the rounded size. If the budget is
// insufficient, it returns false and releases the reservation immediately, so that one rejection lets other bodies
// proceed.
func (s *Reservation) Reach(size int64) (int64, bool) {
	s.budget.mu.Lock()
	defer s.budget.mu.Unlock()
	if size <= s.exempt && !s.released {
		return s.exempt, true
	}
	more := (size - s.held + ReserveStepBytes - 1) / ReserveStepBytes * ReserveStepBytes
	s.since = time.Now()
	if s.released || (!s.budget.makeFree(more) && !s.budget.evictLonger(s, more)) {
		s.release()
		return 0, false
	}
	if err := s.budget.charge(more); err != nil {
		s.release()
		return 0, false
	}
	s.budget.mu.free -= more
	s.held += more
	return s.held, true
}

// End marks the body as complete, so that it no longer counts as stalled. It returns false if the reservation was
// already released.
func (s *Reservation) End() bool {
	s.budget.mu.Lock()
	defer s.budget.mu.Unlock()
	delete(s.budget.mu.arriving, s)
	return !s.released
}

// Close releases the reserved memory.
func (s *Reservation) Close() {
	s.budget.mu.Lock()
	defer s.budget.mu.Unlock()
	s.release()
}

// Borrow charges the account with the memory for decoding a body, until release is called.
func (budget *Bodies) Borrow(bytes int64) (release func(), err error) {
	charge := func(bytes int64) error {
		budget.mu.Lock()
		defer budget.mu.Unlock()
		return budget.charge(bytes)
	}
	if err := charge(bytes); err != nil {
		return nil, err
	}
	return func() { _ = charge(-bytes) }, nil
}

// EvictStalled evicts the body that has been stalled longest, and reports whether there was one.
func (budget *Bodies) EvictStalled() bool {
	budget.mu.Lock()
	defer budget.mu.Unlock()
	stalled := budget.stalled()
	if len(stalled) == 0 {
		return false
	}
	stalled[0].evict()
	return true
}

// makeFree evicts stalled bodies until size bytes are free. If that is not possible, it evicts none and returns false.
// The caller holds the lock.
func (budget *Bodies) makeFree(size int64) bool {
	if budget.mu.free >= size {
		return true
	}
	stalled := budget.stalled()
	possible := budget.mu.free
	for _, s := range stalled {
		possible += s.held
	}
	if possible < size {
		return false
	}
	for _, s := range stalled {
		if budget.mu.free >= size {
			break
		}
		if s.held > 0 {
			s.evict()
		}
	}
	return true
}

// evictLonger evicts bodies that are longer than s until size bytes are free, and reports whether they are. The caller
// holds the lock.
func (budget *Bodies) evictLonger(s *Reservation, size int64) bool {
	if !budget.favoursShort {
		return false
	}
	for other := range budget.mu.arriving {
		if budget.mu.free < size && other.held > 0 && other.length > s.length {
			other.evict()
		}
	}
	return budget.mu.free >= size
}

// expect records how long the body is at most.
func (s *Reservation) expect(length int64) {
	s.budget.mu.Lock()
	defer s.budget.mu.Unlock()
	s.length = length
}

// charge takes bytes from the account, and evicts stalled bodies if that has too few. The caller holds the lock.
func (budget *Bodies) charge(bytes int64) error {
	if budget.account == nil || bytes == 0 {
		return nil
	}
	if err := budget.account.Take(bytes); err == nil {
		return nil
	}
	for _, s := range budget.stalled() {
		s.evict()
	}
	return budget.account.Take(bytes)
}

// stalled returns the stalled bodies, the longest stalled first. The caller holds the lock.
func (budget *Bodies) stalled() (stalled []*Reservation) {
	for s := range budget.mu.arriving {
		if time.Since(s.since) >= StalledAfter {
			stalled = append(stalled, s)
		}
	}
	slices.SortFunc(stalled, func(a, b *Reservation) int {
		return cmp.Or(a.since.Compare(b.since), cmp.Compare(b.held, a.held))
	})
	return stalled
}

// evict releases the reservation for other bodies. Its reader wakes up immediately and drops the body.
func (s *Reservation) evict() {
	s.release()
	s.abort()
}

// release frees the reservation permanently. The caller holds the lock.
func (s *Reservation) release() {
	delete(s.budget.mu.arriving, s)
	_ = s.budget.charge(-s.held) // releasing cannot fail
	s.budget.mu.free += s.held
	s.held, s.released = 0, true
}
