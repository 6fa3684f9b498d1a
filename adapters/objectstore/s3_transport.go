package objectstore

import (
	"context"
	"errors"
	"io"
	"net/http"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/ports/progress"
)

// stallTransport cancels a request that makes no progress. The time in which the caller does not read the response
// does not count.
type stallTransport struct {
	next    http.RoundTripper
	timeout time.Duration
}

// RoundTrip implements http.RoundTripper.
func (t stallTransport) RoundTrip(request *http.Request) (*http.Response, error) {
	ctx, cancel := context.WithCancelCause(request.Context())
	if c := completionOf(ctx); c != nil {
		c.attempts.Add(1)
		t.timeout = c.timeout
	}
	timer := time.AfterFunc(t.timeout, func() { cancel(stalled(t.timeout)) })
	defer timer.Stop()
	defer progress.Advance(ctx)
	request = request.WithContext(ctx)
	if request.Body != nil && request.Body != http.NoBody {
		body := &requestBody{ctx: ctx, ReadCloser: request.Body, timer: timer, timeout: t.timeout}
		defer body.detach()
		request.Body = body
	}
	response, err := t.next.RoundTrip(request)
	if err != nil {
		err = stallOr(ctx, err)
		cancel(nil)
		return nil, err
	}
	if request.Method == http.MethodPut && response.StatusCode == http.StatusOK {
		// The header says all. The client would wait for the end of the body, and ignore that it stalls.
		_ = response.Body.Close()
		response.Body = http.NoBody
	}
	response.Body = &responseBody{ctx: ctx, cancel: cancel, body: response.Body, timer: timer, timeout: t.timeout}
	return response, nil
}

// stallOr returns the stall that canceled ctx, or else err.
func stallOr(ctx context.Context, err error) error {
	if cause := context.Cause(ctx); errors.Is(cause, errStalled) {
		return cause
	}
	return err
}

// requestBody restarts the timer whenever the connection takes more of a request.
type requestBody struct {
	io.ReadCloser
	ctx     context.Context //nolint:containedctx // Read has no context
	timer   *time.Timer
	timeout time.Duration

	mu struct {
		sync.Mutex
		detached bool
	}
}

// Read implements io.Reader.
func (r *requestBody) Read(b []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.mu.detached {
		return 0, io.EOF
	}
	r.timer.Reset(r.timeout)
	progress.Await(r.ctx, r.timeout)
	return r.ReadCloser.Read(b)
}

// detach ends the reading. net/http may read on after an early response, while a retry rewinds the same content.
func (r *requestBody) detach() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.mu.detached = true
}

// responseBody runs the timer during each read.
type responseBody struct {
	ctx     context.Context //nolint:containedctx // Read has no context
	cancel  context.CancelCauseFunc
	body    io.ReadCloser
	timer   *time.Timer
	timeout time.Duration
}

// Read implements io.Reader.
func (r *responseBody) Read(b []byte) (int, error) {
	r.timer.Reset(r.timeout)
	defer r.timer.Stop()
	n, err := r.body.Read(b)
	progress.Advance(r.ctx)
	if err != nil && !errors.Is(err, io.EOF) {
		err = stallOr(r.ctx, err)
	}
	return n, err
}

// Close implements io.Closer.
func (r *responseBody) Close() error {
	defer r.cancel(nil)
	return r.body.Close()
}
