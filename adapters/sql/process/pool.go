package process

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/sql/wire"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/beat"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

const (
	// IdleProcessBytesMax is the memory beyond which a process is not reused. Its allocators keep the address space,
	// which would count against the limit of the next statement.
	IdleProcessBytesMax = 64 << 20
	// reuseMax is how long after its first statement a process may start others.
	reuseMax = time.Minute
	// spareIdleMax is how long the spare process outlasts the last statement. A node without SQL has no process.
	spareIdleMax = time.Hour
	// sweepInterval is how often idle processes are checked.
	sweepInterval = time.Second
)

// pool has the processes that wait for a statement: some that belong to a caller, and a spare that has not run any. It
// is safe for concurrent use.
type pool struct {
	setup   wire.Setup
	account aggregate.MemoryBudget // of the idle processes; may be nil
	wanted  chan struct{}          // signals to run that a statement has begun
	mu      struct {
		sync.Mutex
		spare   *sandbox
		idle    []*sandbox // the most recently used last
		idleMax int        // 0 once run has ended
	}
}

func newPool(setup wire.Setup, idleBytesMax int64, account aggregate.MemoryBudget) *pool {
	p := &pool{setup: setup, account: account, wanted: make(chan struct{}, 1)}
	p.mu.idleMax = int(idleBytesMax / IdleProcessBytesMax)
	return p
}

// run keeps a spare process ready while statements keep arriving, and retires idle ones, until ctx ends.
func (p *pool) run(ctx context.Context) {
	defer p.close()
	var unused <-chan time.Time
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(beat.Until(time.Now(), sweepInterval)):
			p.sweep()
		case <-unused:
			p.discardSpare()
		case <-p.wanted:
			unused = time.After(spareIdleMax)
			p.startSpare()
		}
	}
}

func (p *pool) close() {
	p.mu.Lock()
	p.mu.idleMax = 0
	p.mu.Unlock()
	p.sweep()
	p.discardSpare()
}

// take returns an idle process of the caller, or else the spare, or nil.
func (p *pool) take(caller string) *sandbox {
	p.mu.Lock()
	defer p.mu.Unlock()
	select {
	case p.wanted <- struct{}{}:
	default:
	}
	for i, s := range slices.Backward(p.mu.idle) {
		if s.caller == caller && time.Now().Before(s.expires) {
			p.mu.idle = slices.Delete(p.mu.idle, i, i+1)
			p.release(s)
			return s
		}
	}
	spare := p.mu.spare
	p.mu.spare = nil
	return spare
}

// put takes over a process that has finished a statement of its caller.
func (p *pool) put(s *sandbox) {
	p.mu.Lock()
	p.mu.idle = append(p.mu.idle, s)
	p.mu.Unlock()
	p.sweep()
}

// sweep ends the idle processes that may not stay. Those that were used most recently have precedence.
func (p *pool) sweep() {
	var kept, retired []*sandbox
	p.mu.Lock()
	for _, s := range slices.Backward(p.mu.idle) {
		if len(kept) < p.mu.idleMax && time.Now().Before(s.expires) && p.reserve(s) == nil {
			kept = append(kept, s)
		} else {
			p.release(s)
			retired = append(retired, s)
		}
	}
	slices.Reverse(kept)
	p.mu.idle = kept
	p.mu.Unlock()
	for _, s := range retired {
		_ = s.end() // reports that it was killed
	}
}

// reserve charges the current memory of an idle process to the account.
func (p *pool) reserve(s *sandbox) error {
	bytes := residentBytes(s.cmd.Process.Pid)
	if bytes > IdleProcessBytesMax {
		return statement.ErrTooLarge
	}
	if err := charge(p.account, bytes-s.idleBytes); err != nil {
		return err
	}
	s.idleBytes = bytes
	return nil
}

func (p *pool) release(s *sandbox) {
	_ = charge(p.account, -s.idleBytes) // releasing cannot fail
	s.idleBytes = 0
}

// startSpare starts a spare process, unless there is one. Statements wait for it, which is no slower than starting
// their own.
func (p *pool) startSpare() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.mu.spare == nil {
		p.mu.spare, _ = startSandbox(p.setup) // the next statement tries again, and returns the error
	}
}

func (p *pool) discardSpare() {
	p.mu.Lock()
	spare := p.mu.spare
	p.mu.spare = nil
	p.mu.Unlock()
	if spare != nil {
		_ = spare.end() // reports that it was killed
	}
}
