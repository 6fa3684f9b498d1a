package query

import (
	"context"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

const (
	// reservationBytesMin is what a query reserves at its start: enough for most, so that they wait before they compute
	// instead of failing later.
	reservationBytesMin = 64 << 10
	// othersShare: a node in use always has small queries, which hold up to 1/othersShare of the memory. A query that
	// fails because it needs that, too, would fail again.
	othersShare = 16
	// reserveWaitMax bounds the wait for the initial reservation.
	reserveWaitMax = 2 * time.Second
)

// ErrTableTooLarge is the error of a query that needs more memory than a node's ResultMemory has, ErrMemoryInUse of one
// that needs memory which other queries use.
var (
	ErrTableTooLarge = fault.New(fault.Unprocessable, "question_too_large",
		"the query needs more memory than QUERY_MEMORY_LIMIT allows; select fewer series, groups, windows or steps")
	ErrMemoryInUse = fault.New(fault.Exhausted, "question_memory",
		"other queries use the memory for queries (QUERY_MEMORY_LIMIT); try again shortly or use another node").
		WithRetryAfter(retryAfter)
)

// ResultMemory is the memory budget for the tables of all queries on a node, from when they are computed until their
// results are sent. It is safe for concurrent use.
type ResultMemory struct {
	limit int64
	mu    struct {
		sync.Mutex
		free  int64
		freed chan struct{} // closed when free grows; nil when nobody waits
	}
}

// NewResultMemory returns memory of so many bytes, of which nothing is taken.
func NewResultMemory(bytes int64) *ResultMemory {
	r := &ResultMemory{limit: bytes}
	r.mu.free = bytes
	return r
}

// reservation is one query's part of a ResultMemory.
type reservation struct {
	pool *ResultMemory
	held int64 // both under the pool's lock
	used int64
}

var _ aggregate.MemoryBudget = (*reservation)(nil)

// budget returns the memory budget of a query: given, or else a new reservation, which release closes.
func (r *ResultMemory) budget(
	ctx context.Context, given aggregate.MemoryBudget,
) (_ aggregate.MemoryBudget, release func(), err error) {
	if given != nil {
		return given, func() {}, nil
	}
	memory, err := r.open(ctx)
	if err != nil {
		return nil, nil, classify(ctx, err)
	}
	return memory, memory.close, nil
}

// open returns an empty reservation, for which it waits a little. It must be closed.
func (r *ResultMemory) open(ctx context.Context) (*reservation, error) {
	return r.openWith(ctx, reservationBytesMin)
}

// openWith is open for a query that will need about so many bytes.
func (r *ResultMemory) openWith(ctx context.Context, bytes int64) (*reservation, error) {
	s := &reservation{pool: r}
	wait := s.grow(bytes)
	if wait == nil {
		return s, nil
	}
	short, cancel := context.WithTimeout(ctx, reserveWaitMax)
	defer cancel()
	for wait != nil {
		select {
		case <-wait:
			wait = s.grow(bytes)
		case <-short.Done():
			if ctx.Err() != nil {
				return nil, context.Cause(ctx)
			}
			return nil, ErrMemoryInUse
		}
	}
	return s, nil
}

// grow enlarges the reservation by bytes, or returns a channel that is closed once they may be available.
func (s *reservation) grow(bytes int64) (wait <-chan struct{}) {
	mu := &s.pool.mu
	mu.Lock()
	defer mu.Unlock()
	if mu.free >= bytes {
		mu.free -= bytes
		s.held += bytes
		return nil
	}
	if mu.freed == nil {
		mu.freed = make(chan struct{})
	}
	return mu.freed
}

// Take implements aggregate.MemoryBudget. It does not wait, because the caller may hold memory that others wait for.
func (s *reservation) Take(bytes int64) error {
	mu := &s.pool.mu
	mu.Lock()
	defer mu.Unlock()
	missing := s.used + bytes - s.held
	switch {
	case s.used+bytes > s.pool.limit, missing > mu.free && s.used+bytes > s.pool.limit-s.pool.limit/othersShare:
		return ErrTableTooLarge.WithDetail("limit", s.pool.limit)
	case missing > mu.free:
		return ErrMemoryInUse
	case missing > 0:
		mu.free -= missing
		s.held += missing
	}
	s.used += bytes
	if bytes < 0 {
		s.release(s.held - max(s.used, reservationBytesMin))
	}
	return nil
}

// settle says that the query uses so many bytes now.
func (s *reservation) settle(bytes int64) {
	mu := &s.pool.mu
	mu.Lock()
	defer mu.Unlock()
	s.used = bytes
	s.release(s.held - max(bytes, reservationBytesMin))
}

// shrink releases what the query does not use.
func (s *reservation) shrink() {
	mu := &s.pool.mu
	mu.Lock()
	defer mu.Unlock()
	s.release(s.held - s.used)
}

// close gives everything back.
func (s *reservation) close() {
	mu := &s.pool.mu
	mu.Lock()
	defer mu.Unlock()
	s.release(s.held)
}

// release gives bytes back, if they are any. The lock is held.
func (s *reservation) release(bytes int64) {
	if bytes <= 0 {
		return
	}
	mu := &s.pool.mu
	s.held -= bytes
	mu.free += bytes
	if mu.freed != nil {
		close(mu.freed)
		mu.freed = nil
	}
}
