// Package spool keeps slow clients from holding a node's few statement slots. A statement writes its result to memory
// and ends, while the client reads at its own pace.
package spool

import (
	"context"
	"errors"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/panics"
)

var _ inbound.Statements = (*Statements)(nil)

const (
	// ResultDivisor says which part of Options.BytesMax one result may take.
	ResultDivisor = 4
	// While others need its slot, a statement whose spool is full may wait for waitMax in each progressBytes.
	waitMax       = 2 * time.Second
	progressBytes = 8 << 20
)

// ErrSlowClient is the error of a statement that gave up its slot.
var ErrSlowClient = fault.New(fault.Exhausted, "answer_not_read",
	"the client read a large result too slowly while other statements were waiting; read it faster, or in parts")

// Options configure Statements.
type Options struct {
	// Slots is the number of statements that run at once.
	Slots int64
	// BytesMax bounds all spooled results, which are charged to Account.
	BytesMax int64
	Account  aggregate.MemoryBudget
}

// Statements spools the results of another inbound.Statements. It is safe for concurrent use.
type Statements struct {
	next      inbound.Statements
	options   Options
	active    atomic.Int64 // statements that have a slot or wait for one
	heldBytes atomic.Int64
}

// New returns next with spooled results.
func New(next inbound.Statements, o Options) *Statements { return &Statements{next: next, options: o} }

// RunStatement implements inbound.Statements.
func (s *Statements) RunStatement(
	ctx context.Context, req inbound.StatementRequest, to io.Writer,
) (samplesRead int64, err error) {
	err = s.run(ctx, to, func(ctx context.Context, spool io.Writer) (err error) {
		samplesRead, err = s.next.RunStatement(ctx, req, spool)
		return err
	})
	return samplesRead, err
}

// WriteSamples implements inbound.Statements.
func (s *Statements) WriteSamples(
	ctx context.Context, found statement.Samples, format statement.Format, to io.Writer,
) error {
	return s.run(ctx, to, func(ctx context.Context, spool io.Writer) error {
		return s.next.WriteSamples(ctx, found, format, spool)
	})
}

// run returns when produce has ended and nothing is written to the client any more.
func (s *Statements) run(ctx context.Context, to io.Writer, produce func(context.Context, io.Writer) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	q := &queue{owner: s, canceled: ctx.Done(), added: make(chan struct{}, 1), taken: make(chan struct{}, 1)}
	defer q.discard()
	var sender sync.WaitGroup
	var sendErr error
	sender.Go(func() {
		sendErr = panics.Catch(func() error { return q.send(ctx, to) })
		cancel()
	})
	s.active.Add(1)
	err := panics.Catch(func() error { return produce(ctx, q) })
	s.active.Add(-1)
	if err != nil {
		q.discard()
	}
	close(q.added)
	sender.Wait()
	sendFailed := sendErr != nil && !errors.Is(sendErr, ctx.Err())
	if err == nil || (sendFailed && fault.KindOf(err) == fault.Canceled) {
		return sendErr
	}
	return err
}

// take reserves memory, and reports whether there is enough.
func (s *Statements) take(size int64) bool {
	total := s.heldBytes.Add(size)
	if total > s.options.BytesMax || s.options.Account.Take(size) != nil {
		s.heldBytes.Add(-size)
		return false
	}
	return true
}

func (s *Statements) release(size int64) {
	s.heldBytes.Add(-size)
	_ = s.options.Account.Take(-size) // a release cannot fail
}
