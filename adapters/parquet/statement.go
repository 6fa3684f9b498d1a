package parquet

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/panics"
)

const (
	// batchFilesMax and batchBytesMax bound the files of one execution, which are in the cache together. The days of a
	// month fit.
	batchFilesMax = 32
	batchBytesMax = 32 << 20
	// concurrentMax bounds the objects that a statement fetches at the same time.
	concurrentMax = 16
)

// fromFile reads the file or the files $1.
const fromFile = " FROM read_parquet($1, hive_partitioning = false)"

// fromSelected returns the end of a statement: the rows that meet a condition, of the series that selecting describes.
// The column class has their groups.
func fromSelected(condition string) string {
	return " FROM (SELECT *, classify($5, tags) AS class" + fromFile +
		" WHERE metric BETWEEN $2 AND $3 AND contains(tags, $4) AND " + condition + ") WHERE class >= 0"
}

// selecting returns the parameters of fromSelected, followed by more from $6 on.
func selecting(metrics []string, g *grouper, more ...any) []any {
	return append([]any{metrics[0], metrics[len(metrics)-1], needleOf(g.matchers), g}, more...)
}

// statement reads many files that have the same columns.
type statement struct {
	text  string
	files []object // $1
	args  []any    // from $2 on
}

// key identifies the result, which never changes because the files do not.
func (s statement) key() memoKey {
	text := fmt.Appendf(nil, "%s %#v", s.text, s.args)
	for _, o := range s.files {
		text = append(text, o.Checksum...)
	}
	return memoKey{checksum: objectOf("", text).Checksum}
}

// reduce executes a statement for each batch of its files, and adds the rows to a result. If an execution starts over,
// so does add, from the result before it.
func reduce[T any](ctx context.Context, r *reader, s statement, result T, add func(T, engine.DataChunk) T) (T, error) {
	for rest := s.files; len(rest) > 0; {
		batch := firstBatch(rest, min(batchBytesMax, r.cache.bytesMax/2))
		rest = rest[len(batch):]
		before := result
		if err := r.useAll(ctx, batch, func(paths []string) error {
			result = before
			args := append([]any{paths}, s.args...)
			return r.scanner.scan(ctx, batch[0], s.text, args, func(c engine.DataChunk) error {
				result = add(result, c)
				return nil
			})
		}); err != nil {
			return result, err
		}
	}
	return result, context.Cause(ctx)
}

// firstBatch returns at least one file.
func firstBatch(files []object, bytesMax int64) []object {
	for i, o := range files {
		bytesMax -= o.Bytes
		if i == batchFilesMax || (i > 0 && bytesMax < 0) {
			return files[:i]
		}
	}
	return files
}

// isOutOfMemory reports whether a statement has failed for lack of memory, of which a walk needs less.
func isOutOfMemory(err error) bool { return err != nil && fault.From(err).Code() == codeMemory }

// useAll is cache.use for several objects.
func (r *reader) useAll(ctx context.Context, objects []object, read func(paths []string) error) error {
	c := r.cache
	c.adopt.Do(c.adoptFiles)
	files := make([]*cachedFile, len(objects))
	for i, o := range objects {
		files[i] = c.acquire(o.Checksum)
		defer c.release(files[i])
	}
	provide := func(suspects []string) ([]string, error) {
		return concurrently(len(objects), func(i int) (string, error) {
			return c.provide(ctx, files[i], objects[i], r.fetch, suspects[i])
		})
	}
	paths, err := provide(make([]string, len(objects)))
	if err != nil {
		return err
	}
	failure := read(paths)
	if failure == nil || ctx.Err() != nil {
		return failure
	}
	switch replaced, err := provide(paths); {
	case err != nil:
		return err
	case !slices.Equal(replaced, paths):
		return read(replaced)
	}
	return failure
}

// concurrently returns the results of n calls, or the first error.
func concurrently[T any](n int, call func(i int) (T, error)) ([]T, error) {
	results := make([]T, n)
	for first := 0; first < n; first += concurrentMax {
		var errs [concurrentMax]error
		var wg panics.Group
		for i := first; i < min(first+concurrentMax, n); i++ {
			wg.Go(func() { results[i], errs[i-first] = call(i) })
		}
		wg.Wait()
		if err := cmp.Or(errs[:]...); err != nil {
			return nil, err
		}
	}
	return results, nil
}

// dayFiles returns for each day one file of each part that may have selected series.
func (r *reader) dayFiles(ctx context.Context, days month, s *selection, of func(*part) object) ([][]object, error) {
	return concurrently(len(days), func(i int) (files []object, _ error) {
		parts, err := r.parts(ctx, days[i], s)
		for _, p := range parts {
			if s.mayBeIn(p) {
				files = append(files, of(p))
			}
		}
		return files, err
	})
}
