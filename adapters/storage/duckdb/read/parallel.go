package read

import (
	"context"
	"runtime"

	"golang.org/x/sync/errgroup"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
)

// parallelMin is the number of samples or rows from which several goroutines read.
const parallelMin = 1 << 17

// workers returns the number of goroutines for reading the given samples or rows, which can be split into at most
// parts.
func (s *Reader) workers(rows int64, parts int) int {
	if rows < parallelMin {
		return 1
	}
	return min(s.threads, runtime.GOMAXPROCS(0), parts)
}

// inParallel calls read for each worker, on its own goroutine if there are several. It returns the first error, after
// which the others are canceled.
func inParallel(ctx context.Context, workers int, read func(ctx context.Context, worker int) error) error {
	if workers == 1 {
		return read(ctx, 0)
	}
	g, ctx := errgroup.WithContext(ctx)
	for w := range workers {
		g.Go(func() error { return read(ctx, w) })
	}
	return g.Wait()
}

// partition returns the worker's part when all is split evenly.
func partition[T any](all []T, worker, workers int) []T {
	return all[len(all)*worker/workers : len(all)*(worker+1)/workers]
}

// branchGroupsMax bounds the groups of a result that is built in parallel, since each group takes memory both in a
// worker's branch and in the merged result.
const branchGroupsMax = 1 << 17

// workers is Reader.workers for a part of the result.
func (r *collector) workers(rows int64, parts int, selections []selection) int {
	if len(r.query.GroupBy()) > 0 {
		series := 0
		for i := range selections {
			series += len(selections[i].ids)
		}
		if series > branchGroupsMax {
			return 1
		}
	}
	return r.reader.workers(rows, parts)
}

// inBranches is inParallel for workers that add to the result, each through its own builder.
func (r *collector) inBranches(
	ctx context.Context, workers int, add func(ctx context.Context, worker int, b *aggregate.Builder) error,
) error {
	if workers == 1 {
		return add(ctx, 0, r.builder)
	}
	branches := make([]*aggregate.Builder, workers)
	for w := range branches {
		branches[w] = r.builder.Branch()
	}
	if err := inParallel(ctx, workers, func(ctx context.Context, w int) error {
		return add(ctx, w, branches[w])
	}); err != nil {
		return err
	}
	for _, b := range branches {
		if err := r.builder.Absorb(b); err != nil {
			return err
		}
	}
	return nil
}
