package head

import (
	"context"
	"os"
	"path/filepath"
	"time"

	"github.com/raftmetrics/raftmetrics/ports/progress"
)

// writeCheckInterval is how often a running write is checked for progress.
const writeCheckInterval = 2 * time.Second

// ShareProgress returns the context for work that takes the Writer. Until stop is called, such work on one file shares
// its progress, since each may have to wait for the other.
func (f *File) ShareProgress(ctx context.Context) (shared context.Context, stop func()) {
	return f.writers.Track(ctx), progress.Follow(ctx, &f.writers)
}

// reportWrites counts the bytes that reach the shard's heads as progress, until stop is called. A checkpoint or the
// copy of a table is one statement, which may take minutes on a slow disk.
func (f *File) reportWrites(ctx context.Context) (stop func()) {
	stopping, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		ticker := time.NewTicker(writeCheckInterval)
		defer ticker.Stop()
		var seen time.Time
		for {
			select {
			case <-stopping:
				return
			case <-ticker.C:
			}
			if written := f.lastWritten(); !written.Equal(seen) {
				seen = written
				progress.Advance(ctx)
				if _, isCommitting := f.Committing(); isCommitting && f.options.Commits != nil {
					f.options.Commits.Advance()
				}
			}
		}
	}()
	return func() {
		close(stopping)
		<-stopped
	}
}

// lastWritten returns the latest modification time of the head, its next generation and their logs.
func (f *File) lastWritten() (latest time.Time) {
	entries, _ := os.ReadDir(f.dir.Path) // An error shows no progress.
	for _, entry := range entries {
		if isHead, _ := filepath.Match("*.duckdb*", entry.Name()); !isHead {
			continue
		}
		if info, err := entry.Info(); err == nil && info.ModTime().After(latest) {
			latest = info.ModTime()
		}
	}
	return latest
}
