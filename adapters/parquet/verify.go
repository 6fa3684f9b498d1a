package parquet

import (
	"context"
	"fmt"
	"io"
	"math"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
)

// selectSamples returns the rows of a samples file, in their order.
const selectSamples = "SELECT time, coalesce(value, 0), coalesce(mark, 0)" + fromFile +
	" WHERE file_row_number >= $2 AND file_row_number < $3"

// checkEncoding has DuckDB decode a samples file, and compares the result with what b was given. Checksums cannot show
// a defect of the encoder, and the file will be the only copy.
func (a *Archive) checkEncoding(ctx context.Context, o object, content []byte, b *partBuilder) error {
	defer a.cache.discard(o)
	fetch := func(_ context.Context, _ object, w io.Writer) error {
		_, err := w.Write(content)
		return err
	}
	return a.cache.use(ctx, o, fetch, func(path string) error {
		var got digest
		var values []float64
		add := func(c engine.DataChunk) error {
			values = append(values[:0], c.Float64s(1)...)
			for i, mark := range c.Int64s(2) {
				if mark != 0 {
					values[i] = math.Float64frombits(uint64(mark))
				}
			}
			got.add(c.Int64s(0), values)
			return nil
		}
		for from := int64(0); from < b.samples.rows; from += batchRows { // Queries get their turn in between.
			if err := a.scanner.scan(ctx, o, selectSamples, []any{path, from, from + batchRows}, add); err != nil {
				return err
			}
		}
		if got != b.digest {
			return fmt.Errorf("%s does not decode to the samples that were encoded; please report it", o.Name)
		}
		return nil
	})
}

// digest is a hash of a sequence of samples, in the manner of FNV-1a. It is compared only within one process.
type digest uint64

func (d *digest) add(times []int64, values []float64) {
	const prime, half = 1099511628211, 32
	h := uint64(*d)
	for i, at := range times {
		h = ((h^uint64(at))*prime ^ math.Float64bits(values[i])) * prime
		h ^= h >> half
	}
	*d = digest(h)
}
