package system

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	// Memory is measured every measureInterval, and up to every measurePause while accounts borrow.
	measureInterval = time.Second
	measurePause    = 20 * time.Millisecond
	// Memory is reclaimed when less than 1/reclaimDivisor of the capacity is left.
	reclaimDivisor = 8
	// Up to 1/growthDivisor of the capacity is kept free for buffers that may double.
	growthDivisor = 4
	// Reclaiming forces a garbage collection, so it is followed by a pause of reclaimPauseFactor times its duration.
	reclaimPauseFactor = 4
)

// ErrMemoryShort is the error of a consumer that needs more than its share while the node has nothing to lend.
var ErrMemoryShort = fault.New(fault.Exhausted, "question_memory",
	"other work uses this node's memory; try again shortly or use another node").WithRetryAfter(time.Second)

// ErrNeverFits is the error of a request that an account could not cover even on an idle node.
var ErrNeverFits = fault.New(fault.TooLarge, "body_too_large",
	"the request needs more memory than this node can ever give it; split it, or give the node more memory")

// Memory is the memory of the process in which a Lender works.
type Memory interface {
	// Usage returns the bytes in use, and how many of them Reclaim would certainly free.
	Usage() (used, reclaimable int64)
	// Reclaim empties caches, and returns free memory to the operating system.
	Reclaim(ctx context.Context)
}

// Lender lets consumers exceed their shares while the node has memory to spare. It counts what accounts hold, and
// measures everything else, such as series, memtables and DuckDB. It is safe for concurrent use.
type Lender struct {
	capacity int64
	memory   Memory
	borrowed chan struct{} // has a value when an account has asked for more than its share
	rejected atomic.Bool   // since memory was last reclaimed
	mu       struct {
		sync.Mutex
		held     int64 // by all accounts
		external int64 // the part of held that is in other processes
		buffers  int64 // the part of held that is in growing buffers
		used     int64 // measured in this process
		other    int64 // measured, in no account and not reclaimable
	}
}

// NewLender returns a lender that lends until capacity bytes are in use. It measures while Run runs.
func NewLender(capacity int64, memory Memory) *Lender {
	return &Lender{capacity: capacity, memory: memory, borrowed: make(chan struct{}, 1)}
}

// Account is the memory of one consumer, which enforces its own upper limit unless the account has one.
type Account struct {
	lender   *Lender
	share    int64
	limit    int64 // 0: none
	external bool
	buffers  bool
	held     atomic.Int64 // changed under the lender's lock
}

// Account returns an account that always gets share bytes.
func (l *Lender) Account(share int64) *Account { return &Account{lender: l, share: share} }

// ExternalAccount is Account for the memory of child processes.
func (l *Lender) ExternalAccount(share int64) *Account {
	return &Account{lender: l, share: share, external: true}
}

// BufferAccount is Account for the content of buffers, which allocate twice their size when they are full.
func (l *Lender) BufferAccount(share int64) *Account {
	return &Account{lender: l, share: share, limit: l.capacity, buffers: true}
}

// LimitedAccount is Account for a consumer that may borrow up to limit bytes in total.
func (l *Lender) LimitedAccount(share, limit int64) *Account {
	return &Account{lender: l, share: share, limit: limit}
}

// Take implements aggregate.MemoryBudget, without blocking. Its errors are ErrMemoryShort and ErrNeverFits. With 0
// bytes it reports whether the account may keep what it has borrowed.
func (a *Account) Take(bytes int64) error {
	l := a.lender
	if a.exceedsLimit(bytes) {
		return ErrNeverFits
	}
	if (a.external || a.buffers) && a.isBorrowing(bytes) { // These grow too fast for the last measurement.
		l.measure()
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if a.isBorrowing(bytes) {
		if a.exceedsLimit(a.held.Load() + bytes) {
			return ErrMemoryShort
		}
		select {
		case l.borrowed <- struct{}{}:
		default:
		}
		growth := min(2*l.mu.buffers, l.capacity/growthDivisor)
		if max(l.mu.used+l.mu.external, l.mu.other+l.mu.held+growth+bytes) > l.capacity {
			l.rejected.Store(true)
			return ErrMemoryShort
		}
	}
	a.held.Add(bytes)
	l.mu.held += bytes
	if a.external {
		l.mu.external += bytes
	}
	if a.buffers {
		l.mu.buffers += bytes
	}
	return nil
}

func (a *Account) isBorrowing(bytes int64) bool { return bytes >= 0 && a.held.Load()+bytes > a.share }

func (a *Account) exceedsLimit(bytes int64) bool { return a.limit > 0 && bytes > max(a.share, a.limit) }

// Run measures the memory and reclaims some when it is short, until ctx ends.
func (l *Lender) Run(ctx context.Context, timer outbound.Timer) error {
	var pausedUntil time.Time
	for {
		l.measure()
		if time.Now().After(pausedUntil) && l.isShort() {
			l.rejected.Store(false)
			began := time.Now()
			l.memory.Reclaim(ctx)
			pausedUntil = time.Now().Add(reclaimPauseFactor * time.Since(began))
			l.measure()
		}
		select {
		case <-ctx.Done():
			return nil
		case <-timer.After(measureInterval):
		case <-l.borrowed:
			<-timer.After(measurePause)
		}
	}
}

func (l *Lender) measure() {
	used, reclaimable := l.memory.Usage()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.mu.used = used
	l.mu.other = max(0, used+l.mu.external-reclaimable-l.mu.held)
}

func (l *Lender) isShort() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.rejected.Load() || l.mu.used+l.mu.external > l.capacity-l.capacity/reclaimDivisor
}
