package commands

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

const (
	// attemptsMax bounds the attempts to send a batch while the server is busy or has no leader.
	attemptsMax = 20
	// retryDefault is the delay before a retry if the server sends no Retry-After.
	retryDefault = time.Second
)

// isBusy reports whether a request is worth repeating after an error.
func isBusy(err error) bool {
	kind := fault.KindOf(err)
	return kind == fault.Exhausted || kind == fault.Unavailable || kind == fault.Timeout
}

// isThrottled reports whether a limit of the token has refused a request, which then has had no effect.
func isThrottled(err error) bool {
	return err != nil && slices.Contains([]string{"token_requests", "token_samples"}, fault.From(err).Code())
}

// sendBatch sends an idempotent request, and repeats it while the server is busy.
func (s *session) sendBatch(ctx context.Context, r client.Request) ([]byte, error) {
	return s.repeat(ctx, r, isBusy)
}

// repeat sends a request, and again after each error that is transient.
func (s *session) repeat(ctx context.Context, r client.Request, isTransient func(error) bool) ([]byte, error) {
	for attempt := 1; ; attempt++ {
		response, err := s.Fetch(ctx, r)
		if err == nil || attempt == attemptsMax || !isTransient(err) ||
			pause(ctx, cmp.Or(fault.From(err).RetryAfter(), retryDefault)) != nil {
			return response, err
		}
	}
}
