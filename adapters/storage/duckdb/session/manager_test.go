package session

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
)

// TestFatalErrorNoticedLate has a user of a failed instance notice that only while its replacement is in use. It must
// not wait for that use, which may be a flush that waits for this user.
func TestFatalErrorNoticedLate(t *testing.T) {
	restarts := 0
	m, err := New(Options{
		Engine: engine.Options{
			Directory:      t.TempDir(),
			TempDirectory:  t.TempDir(),
			TempBytesMax:   1 << 20,
			MemoryBytesMax: 64 << 20,
			Threads:        1,
		},
		QueriesMax: 1, OnShrunk: func() {}, OnRestart: func() { restarts++ },
	})
	if err != nil {
		t.Fatal(err)
	}
	defer m.Close()
	failed, _ := m.current()
	if err := m.restart(t.Context(), failed); err != nil {
		t.Fatal(err)
	}
	err = m.With(t.Context(), Flushes, func(ctx context.Context, l Lease) error {
		late := make(chan error, 1)
		go func() { late <- m.restart(ctx, failed) }()
		select {
		case err := <-late:
			return errors.Join(err, l.Exec(ctx, "SELECT 1"))
		case <-time.After(time.Minute):
			return errors.New("waited for a user of the new instance")
		}
	})
	if err != nil || restarts != 1 {
		t.Errorf("%d restarts, %v, want 1", restarts, err)
	}
}
