package parquet

import (
	"context"
	"math"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/storage/chunk"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
)

// decoded returns what decode makes of an object, and remembers that with its size. Callers that want the same at the
// same time decode it once.
func decoded[T any](
	ctx context.Context, r *reader, o object, key memoKey, decode func(*columnFile) (value T, bytes int),
) (value T, err error) {
	if known, ok := r.memo.get(key).(T); ok {
		return known, nil
	}
	err = r.cache.use(ctx, o, r.fetch, func(path string) (err error) {
		turn := r.memo.turnOf(key)
		turn.Lock()
		defer turn.Unlock()
		value, err = remember(r.memo, key, func() (value T, bytes int, err error) {
			err = decodeFile(o, path, func(f *columnFile) { value, bytes = decode(f) })
			return value, bytes, err
		})
		return err
	})
	return value, err
}

// decodePieces returns some rows of a series file.
func decodePieces(f *columnFile, within rows) []piece {
	integers := func(column string) []int64 { return numbersOf[int64](f, column, within) }
	names, keys := f.textsOf("metric", within), f.textsOf("key", within)
	first, last := integers("first_time"), integers("last_time")
	samplesRow, samples := integers("samples_row"), integers("samples")
	hoursRow, hours := integers("hours_row"), integers("hours")
	newestTime, newestValue := integers("newest_time"), numbersOf[float64](f, "newest_value", within)
	outlines := decodeOutlines(f, within)
	all := make([]piece, within.len())
	for i, total := range decodePartials(f, within) {
		if total.Count() == 0 {
			newestTime[i] = first[i]
		}
		all[i] = piece{
			position: position{Metric: names[i], Key: keys[i]}, first: first[i], last: last[i],
			samples: rows{samplesRow[i], samplesRow[i] + samples[i]}, hours: rows{hoursRow[i], hoursRow[i] + hours[i]},
			total: total, newest: point{newestTime[i], newestValue[i]}, outline: outlines[i],
		}
	}
	return all
}

// decodeHours returns some rows of an hours file.
func decodeHours(f *columnFile, within rows) []rollup {
	starts := numbersOf[int64](f, "time", within)
	all := make([]rollup, within.len())
	for i, partial := range decodePartials(f, within) {
		all[i] = rollup{starts[i], partial}
	}
	return all
}

// decodePartials returns some rows of the columns of a rollup.
func decodePartials(f *columnFile, within rows) []aggregate.Partial {
	floats := func(column string) []float64 { return numbersOf[float64](f, column, within) }
	sum, sumError, least, greatest := floats("sum"), floats("sum_error"), floats("min"), floats("max")
	all := make([]aggregate.Partial, within.len())
	for i, count := range numbersOf[int64](f, "count", within) {
		partial, err := aggregate.RestorePartial(aggregate.Parts{
			Count: uint64(count), Sum: sum[i], Compensation: sumError[i], Min: least[i], Max: greatest[i],
		})
		f.fail(err)
		all[i] = partial
	}
	return all
}

// decodeSamples replaces into by some rows of a samples file.
func decodeSamples(f *columnFile, within rows, into *chunk.Samples) {
	n := within.len()
	into.Times = slices.Grow(into.Times[:0], n)[:n]
	into.Values = slices.Grow(into.Values[:0], n)[:n]
	readNumbers(f, "time", within.from, into.Times, 0)
	if !readNumbers(f, "value", within.from, into.Values, math.NaN()) {
		return
	}
	for i, mark := range numbersOf[int64](f, "mark", within) {
		if math.IsNaN(into.Values[i]) {
			into.Values[i] = math.Float64frombits(uint64(mark))
		}
	}
}
