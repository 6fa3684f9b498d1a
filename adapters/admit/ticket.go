package admit

import (
	"context"
	"errors"
	"time"
)

// Options configure a Ticket.
type Options struct {
	// WaitMax bounds all its waits together. Zero leaves that to the deadline of the context.
	WaitMax time.Duration
	// Interrupt fails the pending and later transfers to and from the client. It is needed with AwaitClient, must not
	// block, and is never called after Close.
	Interrupt func()
}

// Ticket is the admission of one read. Its methods must not be called concurrently. Those of a nil Ticket do nothing.
type Ticket struct {
	gate      *Gate
	ctx       context.Context //nolint:containedctx // a ticket lives as long as its read
	cancel    context.CancelCauseFunc
	interrupt func()

	waitMax, waited time.Duration
	kept            int64
	isCounted       bool          // the gate may know the ticket
	clientWaited    time.Duration // see AwaitClient

	// The lock of the gate guards these while isCounted is set.
	weight      int64
	lane        *lane // that it holds or waits for
	turn        int64
	isHolder    bool
	admitted    chan struct{}
	parkedBytes int64
	isSlow      bool
}

// Open returns a ticket without weight, which must be closed, and the context of its read. That ends with the cause
// ErrBusy if the gate rejects the read to make room for others.
func (g *Gate) Open(ctx context.Context, o Options) (context.Context, *Ticket) {
	if g == nil {
		return ctx, nil
	}
	t := &Ticket{gate: g, waitMax: o.WaitMax, interrupt: o.Interrupt}
	t.ctx, t.cancel = context.WithCancelCause(ctx)
	return t.ctx, t
}

// Shorten lowers Options.WaitMax.
func (t *Ticket) Shorten(waitMax time.Duration) {
	if t != nil && (t.waitMax == 0 || waitMax < t.waitMax) {
		t.waitMax = waitMax
	}
}

// Keep records that the read holds so many bytes more, or fewer, even while it waits.
func (t *Ticket) Keep(bytes int64) {
	if t != nil {
		t.kept += bytes
	}
}

// Add waits until the read may use weight bytes more. Meanwhile it gives up the weight that it has. The error is
// ErrTooHeavy, ErrBusy at a deadline or without room to wait, or the cause of a cancellation; the read must then end.
func (t *Ticket) Add(weight int64) error {
	switch {
	case t == nil || weight == 0:
		return nil
	case !t.isCounted && t.weight+weight <= FreeBytes:
		t.weight += weight
		return nil
	}
	isAdmitted, err := t.enqueue(weight)
	if isAdmitted || err != nil {
		return err
	}
	return t.wait()
}

func (t *Ticket) enqueue(weight int64) (isAdmitted bool, err error) {
	g := t.gate
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.limits.Read > 0 && t.weight+weight > g.limits.Read {
		g.mu.rejected++
		return false, ErrTooHeavy.WithDetail("limit", g.limits.Read)
	}
	previous := t.lane
	g.remove(t)
	t.isCounted = true
	t.isSlow = false
	t.weight += weight
	t.admitted = make(chan struct{})
	if l := g.laneOf(t.weight); l == previous {
		l.resume(t)
	} else {
		l.enqueue(t)
	}
	g.park(t, t.kept)
	g.advance()
	if t.lane != nil && !t.isHolder && t.waited == 0 {
		g.mu.delayed++
	}
	return t.isHolder, nil
}

func (t *Ticket) wait() error {
	ctx := t.ctx
	if t.waitMax > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, t.waitMax-t.waited)
		defer cancel()
	}
	elapsed := stopwatch()
	select {
	case <-t.admitted:
		t.waited += elapsed()
		return nil
	case <-ctx.Done():
	}
	g := t.gate
	g.mu.Lock()
	defer g.mu.Unlock()
	g.remove(t)
	g.advance()
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		g.mu.rejected++
		return ErrBusy
	}
	return context.Cause(ctx)
}

// Subtract gives back weight that Add has taken.
func (t *Ticket) Subtract(weight int64) {
	switch {
	case t == nil || weight == 0:
		return
	case !t.isCounted:
		t.weight -= weight
		return
	}
	g := t.gate
	g.mu.Lock()
	defer g.mu.Unlock()
	if t.isHolder {
		t.lane.held -= weight
	}
	t.weight -= weight
	if t.weight <= FreeBytes {
		g.remove(t)
		t.isCounted = false
	}
	g.advance()
}

// Park says that the read needs only what it keeps from now on, although it may have to wait for something else.
func (t *Ticket) Park() {
	if t == nil || !t.isCounted {
		return
	}
	g := t.gate
	g.mu.Lock()
	defer g.mu.Unlock()
	g.remove(t)
	g.park(t, t.kept)
	g.advance()
}

// AwaitClient precedes a read from the client, or a write to it, and done follows it. After SlowAfter of these, the
// read gives way to others.
func (t *Ticket) AwaitClient() (done func()) {
	if t == nil || !t.isCounted {
		return func() {}
	}
	elapsed := stopwatch()
	timer := time.AfterFunc(SlowAfter-t.clientWaited, t.markSlow)
	return func() {
		timer.Stop()
		t.clientWaited += elapsed()
	}
}

func (t *Ticket) markSlow() {
	g := t.gate
	g.mu.Lock()
	defer g.mu.Unlock()
	t.isSlow = true
	g.advance()
}

// Explain returns the error to report for a read that has ended with err: ErrBusy if the gate has ended it.
func (t *Ticket) Explain(err error) error {
	if t != nil && err != nil && errors.Is(context.Cause(t.ctx), ErrBusy) {
		return ErrBusy
	}
	return err
}

// Close gives everything back, and ends the context of the read.
func (t *Ticket) Close() {
	if t == nil {
		return
	}
	defer t.cancel(nil)
	if !t.isCounted {
		return
	}
	g := t.gate
	g.mu.Lock()
	defer g.mu.Unlock()
	g.remove(t)
	t.isCounted = false
	g.advance()
}

// stopwatch returns a function that reports the time since now.
// The durations shorten the runtime's timers, so they must come from the same clock.
func stopwatch() (elapsed func() time.Duration) {
	began := time.Now()
	return func() time.Duration { return time.Since(began) }
}
