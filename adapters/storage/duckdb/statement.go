package duckdb

import (
	"context"
	"fmt"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/read"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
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

// run uses call to run a statement on the files of shards. If a file has to be reattached, it returns errReplaced,
// since some rows may already have been consumed.
func (s *Store) run(
	ctx context.Context, connections func(*session) *pool, shards []read.Shard, text func() (string, []any),
	call func(ctx context.Context, c *engine.Conn, text string, args []any) error,
) error {
	replicas := make([]*replica, len(shards))
	for i := range shards {
		replicas[i], _ = shards[i].(*replica)
	}
	ctx, stop := untilEnded(ctx, replicas)
	defer stop()
	err := s.with(ctx, connections, func(ctx context.Context, c *engine.Conn) error {
		err := runOn(replicas, func() error {
			text, args := text()
			err := call(ctx, c, text, args)
			if isCorruption(err) {
				return s.findCorrupt(ctx, c, replicas, err)
			}
			return err
		})
		if !isDetached(err) {
			return err
		}
		for _, r := range replicas {
			if err := s.reattach(ctx, c, r); err != nil {
				s.checkCorrupt(r, err)
				return err
			}
		}
		return errReplaced.WithCause(err)
	}, replicas...)
	if err != nil {
		return fmt.Errorf("read files: %w", err)
	}
	return nil
}

// runOn calls run while preventing the files from being replaced.
func runOn(replicas []*replica, run func() error) error {
	for _, r := range replicas {
		r.file.RLock()
		defer r.file.RUnlock()
		if r.detached {
			return errReplaced
		}
	}
	return run()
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

// findCorrupt reads the files one by one to find the corrupt one.
func (s *Store) findCorrupt(ctx context.Context, c *engine.Conn, replicas []*replica, err error) error {
	for _, r := range replicas {
		fileErr := err
		if len(replicas) > 1 {
			_, fileErr = shardfile.Verify(ctx, c, r.catalog, r.fileFormat())
		}
		if isCorruption(fileErr) {
			err := corrupt(r.id, fileErr)
			s.checkCorrupt(r, err)
			return err
		}
	}
	return err
}

// source returns the samples in the file of r up to a generation, of the runs that may have some in a span.
func (s *Store) source(r *replica, in shardfile.Span, generation uint64) shardfile.Source {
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
	ctx, stop := untilEnded(ctx, []*replica{r})
	defer stop()
	return s.with(ctx, of, func(ctx context.Context, c *engine.Conn) error {
		return runOn([]*replica{r}, func() error {
			err := c.Stream(ctx, text, args, use)
			if isCorruption(err) {
				err = corrupt(r.id, err)
				s.checkCorrupt(r, err)
			}
			return err
		})
	}, r)
}
