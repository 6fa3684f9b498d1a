package commands

import (
	"cmp"
	"context"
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

// sendBatch sends an idempotent request, and repeats it while the server is busy.
func (s *session) sendBatch(ctx context.Context, r client.Request) ([]byte, error) {
	response, err := s.Fetch(ctx, r)
	if err != nil {
		return s.retry(ctx, r, err)
	}
	return response, nil
}

// retry is sendBatch after a first attempt that has failed with err.
func (s *session) retry(ctx context.Context, r client.Request, err error) (response []byte, _ error) {
	for attempt := 1; attempt < attemptsMax && isBusy(err); attempt++ {
		if pause(ctx, cmp.Or(fault.From(err).RetryAfter(), retryDefault)) != nil {
			break
		}
		response, err = s.Fetch(ctx, r)
	}
	return response, err
}
