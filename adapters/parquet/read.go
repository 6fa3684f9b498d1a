package parquet

import (
	"context"
	"io"
	"os"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/ports/workload"
)

// batchRows bounds the rows that are decoded together.
const batchRows = 2 * groupRows

// Estimates of memory, without keys.
const (
	partBytes   = 640
	pieceBytes  = 192
	rollupBytes = 56
	stringBytes = 16
)

// reader reads the files of a view for one query. Only manifest and pieces are safe for concurrent use.
type reader struct {
	*Archive
	view  archive.View
	fetch func(ctx context.Context, o object, w io.Writer) error
	// singlePass is set for copying days, which reads samples only from their files, and does not remember them.
	singlePass bool
	// sharesMonths is set if other reads of the query take the other days, so that monthly files pay for even one.
	sharesMonths bool
	// keepsResult is set if the query's result is remembered. Samples then are only if they were decoded before.
	keepsResult bool
}

func (a *Archive) newReader(view archive.View) *reader {
	return &reader{Archive: a, view: view, fetch: func(ctx context.Context, o object, w io.Writer) error {
		return a.stalls.watch(view, w, func(w io.Writer) error { return a.download(ctx, view.URL, o, w) })
	}}
}

func (r *reader) manifest(ctx context.Context, v archive.Version) (*manifest, error) {
	return parsed(
		ctx,
		r,
		manifestObject(v),
		func(content []byte) (*manifest, error) { return parseManifest(v, content) },
	)
}

// parsed returns what parse makes of an object's content.
func parsed[T any](ctx context.Context, r *reader, o object, parse func([]byte) (T, error)) (T, error) {
	return remember(r.memo, memoKey{checksum: o.Checksum}, func() (m T, bytes int, err error) {
		err = r.cache.use(ctx, o, r.fetch, func(path string) error {
			content, err := os.ReadFile(path)
			if err != nil || objectOf("", content).Checksum != o.Checksum {
				return o.failure(faultOfDisk(err), codeCache, "cannot be read from this node's cache", err)
			}
			bytes = len(content)
			m, err = parse(content)
			return err
		})
		return m, bytes, err
	})
}

// pieces returns the rows of a part's series file: those of a metric, or all for "".
func (r *reader) pieces(ctx context.Context, p *part, name string) ([]piece, error) {
	key := memoKey{checksum: p.Series.Checksum, metric: name}
	return decoded(ctx, r, p.Series, key, func(f *columnFile) (all []piece, bytes int) {
		all = decodePieces(f, f.rowsOfMetric(name))
		for i := range all {
			bytes += pieceBytes + len(all[i].Key) + len(all[i].outline)
		}
		return all, bytes
	})
}

// rollup has the finite samples of a piece in the hour that begins at start.
type rollup struct {
	start   int64
	partial aggregate.Partial
}

// hours calls use with the rollups of each target, in order and possibly in several steps.
func (r *reader) hours(ctx context.Context, p *part, targets []target, use func(*target, []rollup) error) error {
	var loaded []rollup
	return eachBatch(targets, func(t *target) rows { return t.hours }, func(batch rows) (err error) {
		key := memoKey{checksum: p.Hours.Checksum, rows: batch}
		loaded, err = decoded(ctx, r, p.Hours, key, func(f *columnFile) ([]rollup, int) {
			return decodeHours(f, batch), batch.len() * rollupBytes
		})
		return err
	}, func(t *target, lo, hi int) error {
		if err := workload.YieldUntil(ctx, workload.PerSeries+hi-lo); err != nil {
			return err
		}
		return use(t, loaded[lo:hi])
	})
}

func samplesOf(t *target) rows { return t.samples }

// samples calls use with the samples of each target that count, in order and possibly in several steps. times and
// values are not empty, must not be changed, and are valid until use returns.
func (r *reader) samples(
	ctx context.Context, p *part, targets []target, use func(t *target, times []int64, values []float64) error,
) error {
	filter := eventFilter{next: use}
	return r.samplesInSpans(ctx, p, targets, filter.use)
}

// samplesInSpans is samples, including deleted events.
func (r *reader) samplesInSpans(
	ctx context.Context, p *part, targets []target, use func(t *target, times []int64, values []float64) error,
) error {
	batches := &batchReader{reader: r, file: p.Samples}
	defer batches.close()
	load := func(batch rows) error { return batches.load(ctx, batch) }
	return eachBatch(targets, samplesOf, load, func(t *target, lo, hi int) error {
		if err := workload.YieldUntil(ctx, workload.PerSeries+hi-lo); err != nil {
			return err
		}
		loaded, err := batches.slice(lo, hi)
		if err != nil {
			return err
		}
		times, values := loaded.Times, loaded.Values
		if t.byRecord {
			return useCounting(t, times, values, use)
		}
		for _, s := range t.spans {
			from, _ := slices.BinarySearch(times, s.From)
			to, _ := slices.BinarySearch(times, s.To+1)
			if from == to {
				continue
			}
			if err := use(t, times[from:to], values[from:to]); err != nil {
				return err
			}
		}
		return nil
	})
}

// useCounting calls use with each run of values that count.
func useCounting(t *target, times []int64, values []float64, use func(*target, []int64, []float64) error) error {
	for from, to := 0, 0; to <= len(times); to++ {
		if to < len(times) && t.counts(times[to], values[to]) {
			continue
		}
		if from < to {
			if err := use(t, times[from:to], values[from:to]); err != nil {
				return err
			}
		}
		from = to + 1
	}
	return nil
}

// eachBatch loads the rows of targets, which ascend, and calls use with their indexes in the last batch. Batches end
// with row groups, so that none is decoded twice.
func eachBatch(
	targets []target, rowsOf func(*target) rows, load func(rows) error, use func(t *target, lo, hi int) error,
) error {
	var batch rows
	for i := range targets {
		for need := rowsOf(&targets[i]); need.from < need.to; need.from = batch.to {
			if need.from >= batch.to {
				limit := (need.from/batchRows + 1) * batchRows
				batch.from = need.from
				for j := i; j < len(targets) && rowsOf(&targets[j]).from < limit; j++ {
					batch.to = min(rowsOf(&targets[j]).to, limit)
				}
				if shared := targets[i].shared; shared.to > 0 {
					batch = rows{max(shared.from, limit-batchRows), min(shared.to, limit)}
				}
				if err := load(batch); err != nil {
					return err
				}
			}
			if err := use(&targets[i], int(need.from-batch.from), int(min(need.to, batch.to)-batch.from)); err != nil {
				return err
			}
		}
	}
	return nil
}

// occupied returns the targets that have a sample in their spans. It reads samples only for spans that include neither
// end of their piece.
func (r *reader) occupied(ctx context.Context, p *part, targets []target) (found []target, err error) {
	var undecided []target
	for _, t := range targets {
		if !t.byRecord && len(t.deleted) == 0 && (t.spans.Contains(t.first) || t.spans.Contains(t.last)) {
			found = append(found, t)
		} else if len(t.spans) > 0 || t.byRecord {
			undecided = append(undecided, t)
		}
	}
	var last *target
	err = r.samples(ctx, p, undecided, func(t *target, _ []int64, _ []float64) error {
		if t != last {
			found, last = append(found, *t), t
		}
		return nil
	})
	return found, err
}
