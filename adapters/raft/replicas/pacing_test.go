package replicas

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// fullStorage has room again after a flush of the given duration.
type fullStorage struct {
	Storage
	flush time.Duration
}

func (s *fullStorage) Admit(ctx context.Context, _ int) error {
	select {
	case <-time.After(s.flush):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// countingMachine counts the entries that it applies.
type countingMachine struct {
	StateMachine
	applied int
}

func (m *countingMachine) Apply(ctx context.Context, _ shard.ID, entries []inbound.Entry) ([][]byte, error) {
	m.applied += len(entries)
	return nil, ctx.Err()
}

func TestCatchingUpWaitsForMemory(t *testing.T) {
	storage, counting := &fullStorage{}, &countingMachine{}
	m := newRig(t).restart(t, func(c *Config) {
		storage.Storage, counting.StateMachine = c.Storage, c.Machine
		c.Storage, c.Machine = storage, counting
	})
	if err := start(t, m, 0, 1); err != nil {
		t.Fatal(err)
	}
	for flush, want := range map[time.Duration]time.Duration{time.Second: time.Second, time.Hour: memoryWaitMax} {
		synctest.Test(t, func(t *testing.T) {
			storage.flush, counting.applied = flush, 0
			began := time.Now()
			_, err := pacedApplier{m}.Apply(t.Context(), 0, make([]inbound.Entry, 3))
			if took := time.Since(began); err != nil || took != want || counting.applied != 3 {
				t.Errorf("flush of %v: %d entries applied after %v, %v; want 3 after %v", flush, counting.applied, took, err, want)
			}
		})
	}
}
