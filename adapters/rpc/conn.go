package rpc

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync"
	"time"
)

const (
	// dialMax bounds one connection attempt.
	dialMax = 8 * time.Second
	// After a failed attempt, calls fail fast with its error during a backoff that doubles from redialFirst to
	// redialMax, so a dead node costs its callers little.
	redialFirst = 50 * time.Millisecond
	redialMax   = time.Second
)

var (
	errClosed     = errors.New("the client is closed")
	errConnecting = errors.New("the connection is not open yet")
)

// closer is a connection that a conn keeps open.
type closer interface {
	comparable
	io.Closer
}

// conn keeps at most one connection of type T to a node and reopens it when it breaks. All callers share one connection
// attempt, which continues even if one of them cancels.
type conn[T closer] struct {
	open   func(context.Context) (T, error)
	usable func(T) bool    // whether it accepts more calls, now or once one in flight finishes
	ctx    context.Context //nolint:containedctx // the lifetime of attempts, which no caller owns
	cancel context.CancelCauseFunc
	work   sync.WaitGroup
	mu     struct {
		sync.Mutex
		open    T
		attempt *attempt[T] // in progress
		failed  error       // of the last attempt
		retryAt time.Time
		pause   time.Duration
	}
}

type attempt[T closer] struct {
	done chan struct{}
	open T // set before done is closed
	err  error
}

func newConn[T closer](open func(context.Context) (T, error), usable func(T) bool) *conn[T] {
	c := &conn[T]{open: open, usable: usable}
	c.ctx, c.cancel = context.WithCancelCause(context.Background())
	return c
}

// newHTTPConn keeps an HTTP/2 connection over the one that dial opens.
func newHTTPConn(dial func(context.Context) (net.Conn, error)) *conn[*http.ClientConn] {
	transport := &http.Transport{
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) { return dial(ctx) },
		Protocols:   unencryptedHTTP2(), HTTP2: http2Config(), DisableCompression: true,
	}
	return newConn(
		func(ctx context.Context) (*http.ClientConn, error) {
			return transport.NewClientConn(ctx, "http", "node:80")
		},
		func(open *http.ClientConn) bool {
			return open.Err() == nil && (open.Available() > 0 || open.InFlight() > 0)
		})
}

// Close aborts the calls in flight and waits for a connection attempt to finish.
func (c *conn[T]) Close() {
	c.cancel(errClosed)
	c.work.Wait()
	c.mu.Lock()
	defer c.mu.Unlock()
	var none T
	if c.mu.open != none {
		_ = c.mu.open.Close() // no longer read
		c.mu.open = none
	}
}

// get returns an open connection. It waits up to waitMax for an attempt.
func (c *conn[T]) get(ctx context.Context, waitMax time.Duration) (T, error) {
	a, open, err := c.pick()
	if a == nil {
		return open, err
	}
	var none T
	select {
	case <-a.done:
		return a.open, a.err
	case <-time.After(waitMax):
		return none, errConnecting
	case <-ctx.Done():
		return none, ctx.Err()
	}
}

// pick returns the open connection, an attempt to wait for, or an error if there is neither.
func (c *conn[T]) pick() (_ *attempt[T], open T, _ error) {
	var none T
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.ctx.Err() != nil:
		return nil, none, errClosed
	case c.mu.open != none && c.usable(c.mu.open):
		return nil, c.mu.open, nil
	case c.mu.attempt != nil:
		return c.mu.attempt, none, nil
	case c.mu.failed != nil && time.Now().Before(c.mu.retryAt):
		return nil, none, c.mu.failed
	}
	a := &attempt[T]{done: make(chan struct{})}
	c.mu.attempt = a
	c.work.Go(func() { c.try(a) })
	return a, none, nil
}

// try makes one connection attempt and publishes its result to all waiting callers.
func (c *conn[T]) try(a *attempt[T]) {
	ctx, cancel := context.WithTimeout(c.ctx, dialMax)
	defer cancel()
	open, err := c.open(ctx)
	if errors.Is(err, context.DeadlineExceeded) {
		// Callers would take the attempt's deadline for their own, and give up instead of trying another node.
		err = errors.New(err.Error())
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mu.attempt = nil
	if err == nil && c.ctx.Err() != nil {
		_ = open.Close() // never used
		err = errClosed
	}
	var none T
	if err != nil {
		c.mu.pause = min(max(2*c.mu.pause, redialFirst), redialMax)
		c.mu.retryAt = time.Now().Add(c.mu.pause)
		a.err = fmt.Errorf("connect: %w", err)
	} else {
		c.mu.pause = 0
		old := c.mu.open
		a.open, c.mu.open = open, open
		if old != none {
			_ = old.Close() // already broken
		}
	}
	c.mu.failed = a.err
	close(a.done)
}
