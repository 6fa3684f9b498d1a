package route

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

func TestWritesShareTheRetriesOfAShard(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const writes = 1000
		var all outages
		var admitted atomic.Int32
		reason := outbound.ErrNotProposed.WithCause(errors.New("no leader"))
		all.record(t.Context(), 1, outbound.ErrAmbiguous)
		all.record(t.Context(), 1, reason)
		for range writes {
			go func() {
				if all.admit(t.Context(), 1) == nil {
					admitted.Add(1)
				}
			}()
		}
		synctest.Wait()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := all.admit(ctx, 2); err != nil {
			t.Errorf("another shard: %v", err)
		}
		if err := all.admit(ctx, 1); !errors.Is(err, reason) || admitted.Load() < 10 || admitted.Load() > 20 {
			t.Errorf("after a second: %v, and %d proposals, want 10 to 20", err, admitted.Load())
		}
		all.record(t.Context(), 1, nil)
		synctest.Wait()
		if got := admitted.Load(); got != writes {
			t.Errorf("%d proposals after a success, want all", got)
		}
	})
}
