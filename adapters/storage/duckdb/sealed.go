package duckdb

import (
	"context"
	"sync/atomic"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/head"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/plan"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/session"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
)

// sealedSet owns the sealed files that a head lists. It reads them, knows which are damaged and what remains of each,
// and removes those that nothing needs. It is safe for concurrent use.
type sealedSet struct {
	head     *head.File
	sessions *session.Manager
	pins     *pins           // the store's, since they outlive a replica
	closing  context.Context //nolint:containedctx // Store.closing

	bad     badFiles
	reviews reviews
	scrub   scrub

	untidy          atomic.Bool  // the manifest has changed, or files may be unused; see tidy
	receiving       atomic.Bool  // a snapshot is being received
	rewriteFailedAt atomic.Int64 // when a review or rewrite last failed, in ns since 1970
	conflicts       int          // consecutive seals whose inputs have changed; guarded by replica.maintaining
}

// states returns what the planner needs to know of the files.
func (s *sealedSet) states(extent *shardfile.Extent, cutoffs *shardfile.Cutoffs) []plan.SealedFile {
	files := s.reviews.states(extent, cutoffs)
	for i, f := range files {
		files[i].NeedsScrub = s.scrub.isDue(f.File)
		files[i].IsPinned = s.pins.has(s.head.ID(), f.File.SealedFile)
	}
	return files
}

// stream is a shardfile.SealedStream for queries. It returns ErrReplaced if the shard no longer has the file.
func (s *sealedSet) stream(
	ctx context.Context, file *shardfile.Sealed, text string, args []any, use func(engine.DataChunk) error,
) error {
	ctx, stop := head.UntilRetired(ctx, s.head)
	defer stop()
	return s.sessions.With(ctx, session.Queries, func(ctx context.Context, l session.Lease) error {
		return s.onFile(ctx, l, file, func() error { return l.Stream(ctx, text, args, use) })
	})
}

// readerBeside returns a reader of the files for a caller that has a lease.
func (s *sealedSet) readerBeside(held session.Lease) shardfile.SealedStream {
	return func(
		ctx context.Context, file *shardfile.Sealed, text string, args []any, use func(engine.DataChunk) error,
	) error {
		return held.Lookup(ctx, func(ctx context.Context, l session.Lease) error {
			return s.onFile(ctx, l, file, func() error { return l.Stream(ctx, text, args, use) })
		})
	}
}

// onFile calls use while a file is attached.
func (s *sealedSet) onFile(ctx context.Context, l session.Lease, file *shardfile.Sealed, use func() error) error {
	if bad, known := s.bad.get(file); known && bad.isFatal {
		return bad.err
	}
	err := l.OnSealed(ctx, s.head.Dir().Sealed(file.SealedFile), file.Catalog(s.head.ID()), use)
	if err == nil || ctx.Err() != nil {
		return err
	}
	return s.explain(file, err)
}
