package bulk_test

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmetrics/raftmetrics/application/ingest/bulk"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

var (
	large = inbound.RecordRequest{
		Observations: make([]metric.Observation, 100_000),
		Idempotency:  &inbound.Idempotency{},
	}
	small = inbound.RecordRequest{Observations: large.Observations[:500]}
)

// link stores writes in their order at a fixed rate, in virtual time. A canceled write still occupies it.
type link struct {
	samplesPerSecond int
	roundTrips       time.Duration
	failure          error
	stored           atomic.Int64

	mu   sync.Mutex
	free time.Time
}

func (l *link) Record(ctx context.Context, req inbound.RecordRequest) (inbound.RecordReply, error) {
	l.mu.Lock()
	transfer := time.Duration(len(req.Observations)) * time.Second / time.Duration(l.samplesPerSecond)
	wait := max(time.Until(l.free), 0) + transfer
	l.free = time.Now().Add(wait)
	l.mu.Unlock()
	select {
	case <-time.After(wait + l.roundTrips):
	case <-ctx.Done():
		return inbound.RecordReply{}, ctx.Err()
	}
	l.stored.Add(int64(len(req.Observations)))
	return inbound.RecordReply{}, l.failure
}

func TestOverloadKeepsThroughputAndSmallWrites(t *testing.T) {
	for _, clients := range []int{4, 16, 160} {
		synctest.Test(t, func(t *testing.T) {
			l := &link{samplesPerSecond: 90_000}
			q := bulk.NewQueue(l, states.Clock{}, states.Clock{})
			var acknowledged, rejected atomic.Int64
			send := func(req inbound.RecordRequest) {
				switch _, err := q.Record(t.Context(), req); {
				case err == nil:
					acknowledged.Add(int64(len(req.Observations)))
				case errors.Is(err, bulk.ErrOverloaded) && len(req.Observations) == len(large.Observations):
					rejected.Add(1)
				default:
					t.Error(err)
				}
			}
			began := time.Now()
			var running sync.WaitGroup
			for range clients {
				running.Go(func() {
					for time.Since(began) < time.Minute {
						send(large)
					}
				})
			}
			for time.Since(began) < time.Minute {
				sent := time.Now()
				send(small)
				if took := time.Since(sent); took >= 4*time.Second {
					t.Errorf("%d clients: a small write took %v", clients, took)
				}
			}
			running.Wait()
			possible := time.Since(began).Seconds() * float64(l.samplesPerSecond)
			if got := acknowledged.Load(); got != l.stored.Load() || float64(got) < 0.95*possible {
				t.Errorf("%d clients: %d samples acknowledged, %d stored, %.0f possible",
					clients, got, l.stored.Load(), possible)
			}
			if got := rejected.Load(); (got > 0) != (clients > 4) {
				t.Errorf("%d clients: %d writes were rejected", clients, got)
			}
		})
	}
}

// TestBurstIsNotRejected has bursts that would take less than 4 s without the queue, and one without a quorum.
func TestBurstIsNotRejected(t *testing.T) {
	f := func(writes int, l *link) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			q := bulk.NewQueue(l, states.Clock{}, states.Clock{})
			var running sync.WaitGroup
			for range writes {
				running.Go(func() {
					if _, err := q.Record(t.Context(), large); !errors.Is(err, l.failure) {
						t.Errorf("%d writes with round trips of %v: %v", writes, l.roundTrips, err)
					}
				})
			}
			running.Wait()
		})
	}
	f(30, &link{samplesPerSecond: 5_000_000, roundTrips: 4 * time.Second, failure: outbound.ErrNotProposed})
	f(190, &link{samplesPerSecond: 5_000_000})
	f(36, &link{samplesPerSecond: 1_000_000, roundTrips: 160 * time.Millisecond})
	f(27, &link{samplesPerSecond: 1_000_000, roundTrips: 1200 * time.Millisecond})
	f(19, &link{samplesPerSecond: 1_000_000, roundTrips: 2 * time.Second})
}

func TestStallDoesNotThrottleFarNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &link{samplesPerSecond: 1_000_000, roundTrips: 2 * time.Second, free: time.Now().Add(3 * time.Second)}
		q := bulk.NewQueue(l, states.Clock{}, states.Clock{})
		batch := inbound.RecordRequest{Observations: large.Observations[:inbound.LargeWriteSamples]}
		var running sync.WaitGroup
		for range 24 {
			running.Go(func() {
				for range 10 {
					if _, err := q.Record(t.Context(), batch); err != nil {
						t.Error(err)
					}
				}
			})
		}
		running.Wait()
	})
}
