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

// Query implements read.Files.
func (s *Store) Query(
	ctx context.Context, shards []read.Shard, text func() (string, []any), add func(engine.DataChunk) error,
) error {
	return s.run(ctx, forQueries, shards, text,
		func(ctx context.Context, c *engine.Conn, text string, args []any) error {
			return c.Query(ctx, text, args, add)
		})
}

// Stream implements read.Files.
func (s *Store) Stream(
	ctx context.Context, shards []read.Shard, text func() (string, []any), add func(engine.DataChunk) error,
) error {
	return s.run(ctx, forQueries, shards, text,
		func(ctx context.Context, c *engine.Conn, text string, args []any) error {
			return c.Stream(ctx, text, args, add)
		})
}

// run uses call to run a statement on the files of shards; see readFiles.
func (s *Store) run(
	ctx context.Context, connections func(*session) *pool, shards []read.Shard, text func() (string, []any),
	call func(ctx context.Context, c *engine.Conn, text string, args []any) error,
) error {
	replicas := make([]*replica, len(shards))
	for i := range shards {
		replicas[i], _ = shards[i].(*replica)
	}
	return s.readFiles(ctx, connections, replicas, func(ctx context.Context, c *engine.Conn) error {
		text, args := text()
		return call(ctx, c, text, args)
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

// withFiles calls use while preventing the files from being replaced. It returns errReplaced if one of them is closed,
// replaced or invalid. A failed read invalidates a file, since DuckDB may have loaded half of some metadata.
func (s *Store) withFiles(
	ctx context.Context, of func(*session) *pool, replicas []*replica, use func(context.Context, *engine.Conn) error,
) error {
	ctx, stop := untilEnded(ctx, replicas)
	defer stop()
	return s.with(ctx, of, func(ctx context.Context, c *engine.Conn) error {
		for _, r := range replicas {
			r.passGate()
			r.file.RLock()
			defer r.file.RUnlock()
			if r.detached || r.invalid.Load() {
				return errReplaced
			}
		}
		err := use(ctx, c)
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
	}, replicas...)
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

// source returns the samples in the file of r up to a generation, of the runs that may have some in a span.
func (s *Store) source(r *replica, in metric.Interval, generation uint64) shardfile.Source {
	return shardfile.Source{
		Catalog: r.catalog, Runs: shardfile.RunsIn(r.runList(), in, int64(generation)),
		Stream: func(ctx context.Context, text string, args []any, use func(engine.DataChunk) error) error {
			return s.readFile(ctx, forQueries, r, text, args, use)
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
