package replicas

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

// fullStorage has room again after a flush of the given duration.
type fullStorage struct {
	Storage
	flush time.Duration
}

func (s *fullStorage) AwaitMemory(ctx context.Context, _ int) error {
	select {
	case <-time.After(s.flush):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func TestCatchingUpWaitsForMemory(t *testing.T) {
	storage := &fullStorage{}
	m := newRig(t).restart(t, func(c *Config) { storage.Storage, c.Storage = c.Storage, storage })
	for flush, want := range map[time.Duration]time.Duration{time.Second: time.Second, time.Hour: memoryWaitMax} {
		synctest.Test(t, func(t *testing.T) {
			storage.flush = flush
			began := time.Now()
			m.awaitMemory(t.Context())
			if took := time.Since(began); took != want {
				t.Errorf("flush of %v: waited %v, want %v", flush, took, want)
			}
		})
	}
}
