package client

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

const (
	// attemptsMax bounds the attempts to send a batch while the server is busy or has no leader.
	attemptsMax = 20
	// retryDefault is the delay before a retry if the server sends no Retry-After.
	retryDefault = time.Second
)

// IsBusy reports whether a request is worth repeating after an error.
func IsBusy(err error) bool {
	kind := fault.KindOf(err)
	return kind == fault.Exhausted || kind == fault.Unavailable || kind == fault.Timeout
}

// isThrottled reports whether a limit of the token has refused a request, which then has had no effect.
func isThrottled(err error) bool {
	return err != nil && slices.Contains([]string{"token_requests", "token_samples"}, fault.From(err).Code())
}

// FetchWithRetries sends an idempotent request, and repeats it while the server is busy.
func (c *Client) FetchWithRetries(ctx context.Context, r Request) ([]byte, error) {
	return c.repeat(ctx, r, IsBusy)
}

// repeat sends a request, and again after each error that is transient.
func (c *Client) repeat(ctx context.Context, r Request, isTransient func(error) bool) (response []byte, err error) {
	err = Retry(ctx, isTransient, func() (err error) {
		response, err = c.Fetch(ctx, r)
		return err
	})
	return response, err
}

// Retry repeats an idempotent call a bounded number of times, as long as its error is transient.
func Retry(ctx context.Context, isTransient func(error) bool, call func() error) error {
	for attempt := 1; ; attempt++ {
		err := call()
		if err == nil || attempt == attemptsMax || !isTransient(err) ||
			Pause(ctx, cmp.Or(fault.From(err).RetryAfter(), retryDefault)) != nil {
			return err
		}
	}
}

// Pause waits for a time, or returns the error of a context that ends before.
func Pause(ctx context.Context, d time.Duration) error {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// IsArchiveFailure reports whether a read has failed in the archive or its store.
func IsArchiveFailure(err error) bool {
	code := fault.From(err).Code()
	return code == "object_store" || strings.HasPrefix(code, "archive_")
}
