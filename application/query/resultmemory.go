package query

import (
	"context"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/query/reads"
	"github.com/raftmetrics/raftmetrics/ports/workload"
)

const (
	// reservationBytesMin is what a query reserves at its start: enough for most, so that they wait before they compute
	// instead of failing later.
	reservationBytesMin = 64 << 10
	// othersShare: a node in use always has small queries, which hold up to 1/othersShare of the memory. A query that
	// fails because it needs that, too, would fail again.
	othersShare = 16
	// reserveWaitMax bounds the wait for the initial reservation, and each wait for more.
	reserveWaitMax = 2 * time.Second
	// accountRetryWait is the pause before the account is asked again. It does not announce that it has more to lend.
	accountRetryWait = 50 * time.Millisecond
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
// results are sent. Each workload.Class has a pool of its own. It is safe for concurrent use.
type ResultMemory struct {
	limit int64 // of each pool
	pools [workload.Classes]pool
}

// pool is the memory of one workload.Class.
type pool struct {
	limit   int64
	account aggregate.MemoryBudget // nil if all of limit is always available
	mu      struct {
		sync.Mutex
		free  int64
		freed chan struct{} // closed when free grows; nil when nobody waits
		// waiter is the one running query that waits for more memory, if any.
		waiter *reservation
	}
}

// NewResultMemory returns memory of so many bytes for each class. Clients' queries are also charged to account, unless
// that is nil.
func NewResultMemory(bytes int64, account aggregate.MemoryBudget) *ResultMemory {
	r := &ResultMemory{limit: bytes}
	for i := range r.pools {
		r.pools[i].limit = bytes
		r.pools[i].mu.free = bytes
	}
	r.pools[workload.Clients].account = account
	return r
}

// reservation is one query's part of a pool.
type reservation struct {
	pool *pool
	done <-chan struct{} // of the query's context
	held int64           // this and the following under the pool's lock
	used int64
	// wasRejected is set once Take has failed. The query is probably ending then, so it must not wait.
	wasRejected bool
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

// charge returns op with a budget, if its kind takes one.
func (r *ResultMemory) charge(ctx context.Context, op reads.Op) (_ reads.Op, release func(), err error) {
	memory, takes := reads.MemoryOf(op)
	if !takes {
		return op, func() {}, nil
	}
	memory, release, err = r.budget(ctx, memory)
	return reads.Charge(op, memory), release, err
}

// open returns an empty reservation, for which it waits a little. It must be closed.
func (r *ResultMemory) open(ctx context.Context) (*reservation, error) {
	return r.openWith(ctx, reservationBytesMin)
}

// openWith is open for a query that will need about so many bytes.
func (r *ResultMemory) openWith(ctx context.Context, bytes int64) (*reservation, error) {
	s := &reservation{pool: &r.pools[workload.Of(ctx)], done: ctx.Done()}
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
	if err := s.acquire(bytes); err == nil {
		return nil
	}
	return s.pool.freed()
}

// freed returns a channel that is closed when memory is next released. The lock is held.
func (p *pool) freed() <-chan struct{} {
	if p.mu.freed == nil {
		p.mu.freed = make(chan struct{})
	}
	return p.mu.freed
}

// Take implements aggregate.MemoryBudget. Queries that grow side by side run out of memory at the same moment, and
// would all fail. So the one that holds most waits briefly for the memory of the others, which are rejected. A single
// waiter cannot deadlock.
func (s *reservation) Take(bytes int64) error {
	mu := &s.pool.mu
	mu.Lock()
	defer mu.Unlock()
	err := s.take(bytes)
	if err == nil || fault.KindOf(err) != fault.Exhausted {
		return err
	}
	if !s.wasRejected && (mu.waiter == nil || mu.waiter == s || mu.waiter.held < s.held) {
		err = s.awaitTake(bytes, err)
	}
	s.wasRejected = s.wasRejected || err != nil
	return err
}

// awaitTake repeats take, which has failed with err, until it succeeds, another query becomes the waiter, or the time
// is over. The lock is held, except during the waits.
//
//nolint:forbidigo // These waits are for other goroutines, and use the same clock as the contexts of their queries.
func (s *reservation) awaitTake(bytes int64, err error) error {
	mu := &s.pool.mu
	mu.waiter = s
	defer func() {
		if mu.waiter == s {
			mu.waiter = nil
		}
	}()
	timeout := time.NewTimer(reserveWaitMax)
	defer timeout.Stop()
	for isOver := false; !isOver && fault.KindOf(err) == fault.Exhausted; {
		freed := s.pool.freed()
		mu.Unlock()
		select {
		case <-freed:
		case <-time.After(accountRetryWait):
		case <-timeout.C:
			isOver = true
		case <-s.done:
			isOver = true
		}
		mu.Lock()
		if mu.waiter != nil && mu.waiter != s {
			return err
		}
		mu.waiter = s // Another goroutine of this query may have stopped waiting.
		err = s.take(bytes)
	}
	return err
}

// take is Take without a wait. The lock is held.
func (s *reservation) take(bytes int64) error {
	mu := &s.pool.mu
	missing := s.used + bytes - s.held
	switch {
	case s.used+bytes > s.pool.limit, missing > mu.free && s.used+bytes > s.pool.limit-s.pool.limit/othersShare:
		return ErrTableTooLarge.WithDetail("limit", s.pool.limit)
	case missing > 0:
		if err := s.acquire(missing); err != nil {
			return err
		}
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

// acquire moves bytes from the pool to the reservation. The lock is held.
func (s *reservation) acquire(bytes int64) error {
	if bytes > s.pool.mu.free {
		return ErrMemoryInUse
	}
	if s.pool.account != nil {
		if err := s.pool.account.Take(bytes); err != nil {
			return err
		}
	}
	s.pool.mu.free -= bytes
	s.held += bytes
	return nil
}

// release gives bytes back, if they are any. The lock is held.
func (s *reservation) release(bytes int64) {
	if bytes <= 0 {
		return
	}
	mu := &s.pool.mu
	if s.pool.account != nil {
		_ = s.pool.account.Take(-bytes) // releasing cannot fail
	}
	s.held -= bytes
	mu.free += bytes
	if mu.freed != nil {
		close(mu.freed)
		mu.freed = nil
	}
}
