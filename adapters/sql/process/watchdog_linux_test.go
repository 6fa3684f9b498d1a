package process

import (
	"context"
	"errors"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/system"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

// TestWatchdogEndsLargestStatement watches the test's own process, with limits around its size.
func TestWatchdogEndsLargestStatement(t *testing.T) {
	for name, c := range map[string]struct {
		limit, others float64 // in multiples of the process size
		want          error
	}{
		"alone within the limit":      {limit: 1.5},
		"alone over the limit":        {limit: 0.7, want: statement.ErrTooLarge},
		"over its half, with another": {limit: 1.5, others: 1, want: statement.ErrTooLarge},
		"within its half":             {limit: 3, others: 3},
	} {
		synctest.Test(t, func(t *testing.T) {
			own := float64(residentBytes(os.Getpid()))
			e := New(Options{MemoryBytesMax: int64(c.limit * own / ResidentFactor)})
			others := e.resident.Add(int64(c.others * own))
			ctx, cancel := context.WithTimeout(t.Context(), 5*watchInterval+time.Millisecond)
			defer cancel()
			if _, err := e.watchMemory(ctx, os.Getpid()); !errors.Is(err, c.want) || e.resident.Load() != others {
				t.Errorf("%s: %v with %d bytes left counted, want %v and %d", name, err, e.resident.Load(), c.want,
					others)
			}
		})
	}
}

func TestWatchdogEndsStatementThatCannotBorrow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := New(Options{MemoryBytesMax: 1 << 40, Account: system.NewLender(1<<10, nil).Account(0)})
		ctx, cancel := context.WithTimeout(t.Context(), 5*watchInterval)
		defer cancel()
		if _, err := e.watchMemory(ctx, os.Getpid()); !errors.Is(err, system.ErrMemoryShort) {
			t.Errorf("%v, want %v", err, system.ErrMemoryShort)
		}
	})
}
