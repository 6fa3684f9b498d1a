package duckdb

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/folder"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/read"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// Stream implements read.Files.
func (s *Store) Stream(
	ctx context.Context, from read.From, text func() (string, []any), add func(engine.DataChunk) error,
) error {
	replicas := make([]*replica, len(from.Shards))
	for i := range from.Shards {
		replicas[i], _ = from.Shards[i].(*replica)
	}
	if from.Sealed != nil {
		text, args := text()
		return s.readSealed(ctx, forQueries, replicas[0], from.Sealed, text, args, add)
	}
	return s.readFiles(ctx, forQueries, replicas, func(ctx context.Context, c *engine.Conn) error {
		text, args := text()
		return c.Stream(ctx, text, args, add)
	})
}

// readFiles is withFiles with the handling of its errors. If a file has to be reopened, it returns errReplaced, since
// some rows may already have been consumed.
func (s *Store) readFiles(
	ctx context.Context, of func(*session) *pool, replicas []*replica, use func(context.Context, *engine.Conn) error,
) error {
	err := s.withFiles(ctx, of, replicas, use)
	if err == nil {
		return nil
	}
	if errors.Is(err, errReplaced) {
		for _, r := range replicas {
			if failed := s.reopenForRead(ctx, r); failed != nil {
				err, replicas = failed, []*replica{r}
				break
			}
		}
	}
	if isCorruption(err) {
		err = s.locateDamage(ctx, of, err, replicas...)
	}
	return fmt.Errorf("read files: %w", err)
}

// withFiles calls use with a connection; see onHeads.
func (s *Store) withFiles(
	ctx context.Context, of func(*session) *pool, replicas []*replica, use func(context.Context, *engine.Conn) error,
) error {
	ctx, stop := untilEnded(ctx, replicas)
	defer stop()
	return s.with(ctx, of, func(ctx context.Context, c *engine.Conn) error {
		return onHeads(replicas, func() error { return use(ctx, c) })
	}, replicas...)
}

// onHeads calls use while preventing the heads from being replaced. It returns errReplaced if one of them is closed,
// replaced or invalid. A failed read invalidates a file, since DuckDB may have loaded half of some metadata.
func onHeads(replicas []*replica, use func() error) error {
	for _, r := range replicas {
		r.passGate()
		r.file.RLock()
		defer r.file.RUnlock()
		if r.detached || r.invalid.Load() {
			return errReplaced
		}
	}
	err := use()
	for _, r := range replicas {
		switch {
		case isDetached(err) && strings.Contains(err.Error(), `"`+r.catalog+`"`):
			r.invalid.Store(true)
			return errReplaced // The write that has failed reports the cause.
		case isIO(err) && strings.Contains(err.Error(), r.filePathSuffix()):
			r.invalid.Store(true)
			return unreadable(r.id, err)
		}
	}
	return err
}

// filePathSuffix identifies the file of r in DuckDB's messages, in which symbolic links are resolved.
func (r *replica) filePathSuffix() string {
	return folder.Dir{Path: "/" + r.id.String()}.File(r.generation)
}

// untilEnded returns a context that is canceled with errReplaced when one of replicas is closed or replaced.
func untilEnded(ctx context.Context, replicas []*replica) (until context.Context, stop func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	releases := make([]func() bool, len(replicas))
	for i, r := range replicas {
		releases[i] = context.AfterFunc(r.ended, func() { cancel(errReplaced) })
	}
	return ctx, func() {
		for _, release := range releases {
			release()
		}
		cancel(nil)
	}
}

// source returns the samples in the files of r up to a generation, of the runs that may have some in a span.
func (s *Store) source(r *replica, in metric.Interval, generation uint64) shardfile.Source {
	return s.sourceOf(r, shardfile.RunsIn(r.runList(), in, int64(generation)))
}

// sourceOf returns the samples of some runs of r.
func (s *Store) sourceOf(r *replica, runs []shardfile.Run) shardfile.Source {
	return shardfile.Source{
		Shard: r.id, Catalog: r.catalog, Runs: runs,
		Stream: func(ctx context.Context, text string, args []any, use func(engine.DataChunk) error) error {
			return s.readFile(ctx, forQueries, r, text, args, use)
		},
		Sealed: func(
			ctx context.Context, file *shardfile.Sealed, text string, args []any, use func(engine.DataChunk) error,
		) error {
			return s.readSealed(ctx, forQueries, r, file, text, args, use)
		},
	}
}

// readFile runs one statement on the file of r. It returns errReplaced if r is closed or replaced meanwhile.
func (s *Store) readFile(
	ctx context.Context, of func(*session) *pool, r *replica, text string, args []any, use func(engine.DataChunk) error,
) error {
	return s.readFiles(ctx, of, []*replica{r}, func(ctx context.Context, c *engine.Conn) error {
		return c.Stream(ctx, text, args, use)
	})
}
