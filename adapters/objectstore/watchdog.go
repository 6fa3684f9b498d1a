package objectstore

import (
	"context"
	"time"

	"github.com/raftmetrics/raftmetrics/ports/panics"
	"github.com/raftmetrics/raftmetrics/ports/progress"
)

const (
	// callsMax bounds the system calls in progress on one directory, and so the threads that a hung mount holds.
	callsMax = 64
	// cancelGrace is how long a call may take in all although its context has ended. A healthy one ends within it, and
	// so leaves nothing running.
	cancelGrace = 2 * time.Second
	// readGrace is the same for reads, which change nothing, and whose queries must respond by their deadlines.
	readGrace = 100 * time.Millisecond
)

// watchdog gives system calls a deadline. A call on a hung network file system cannot be interrupted, so it runs in a
// goroutine, which is left behind until the file system responds.
type watchdog struct {
	timeout time.Duration
	calls   chan struct{}
}

func newWatchdog(timeout time.Duration) *watchdog {
	return &watchdog{timeout: timeout, calls: make(chan struct{}, callsMax)}
}

// call returns the result of do. After an error do may still be running, so the caller must not use what do writes.
func (w *watchdog) call(ctx context.Context, do func() error) error {
	return w.callWithGrace(ctx, cancelGrace, do)
}

func (w *watchdog) callWithGrace(ctx context.Context, grace time.Duration, do func() error) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	defer progress.Advance(ctx)
	timer := time.NewTimer(w.timeout)
	defer timer.Stop()
	select {
	case w.calls <- struct{}{}:
	case <-timer.C:
		return stalled(w.timeout)
	case <-ctx.Done():
		return ctx.Err()
	}
	began := time.Now()
	done := make(chan error, 1)
	go func() {
		defer func() { <-w.calls }()
		done <- panics.Catch(do)
	}()
	select {
	case err := <-done:
		return err
	case <-timer.C:
		return stalled(w.timeout)
	case <-ctx.Done():
	}
	timer.Reset(grace - time.Since(began))
	select {
	case err := <-done:
		return err
	case <-timer.C:
		return ctx.Err()
	}
}

// cleanUp calls do even if ctx has ended, and waits briefly. A failure leaves at most a file in the uploads folder,
// which a later upload removes.
func (w *watchdog) cleanUp(ctx context.Context, do func() error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cancelGrace)
	defer cancel()
	_ = w.call(ctx, do)
}
