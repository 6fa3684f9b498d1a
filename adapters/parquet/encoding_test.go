package parquet

import (
	"bytes"
	"database/sql"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"

	pq "github.com/apache/arrow-go/v18/parquet"
	"github.com/apache/arrow-go/v18/parquet/file"
)

// TestEachGroupHasItsSmallestEncoding writes a row group of each kind of values into one file, and reads it with DuckDB.
func TestEachGroupHasItsSmallestEncoding(t *testing.T) {
	t.Parallel()
	r := rand.New(rand.NewPCG(1, 2))
	level := func(int) float64 { return math.Sqrt(float64(r.IntN(200))) }
	zeros := func(int) float64 { return math.Float64frombits(r.Uint64N(2) << 63) }
	kinds := []struct {
		rows  int
		value func(i int) float64
		want  pq.Encoding
	}{
		{groupRows, func(i int) float64 { return float64(70*i+r.IntN(70)) / 1000 }, pq.Encodings.Plain},
		{groupRows, func(i int) float64 { return float64(i) + r.Float64() }, pq.Encodings.ByteStreamSplit},
		{groupRows, zeros, pq.Encodings.ByteStreamSplit},
		{groupRows, level, pq.Encodings.RLEDict},
		{trialValuesMin - 1, zeros, pq.Encodings.Plain},
	}
	values := floats("value", pq.Repetitions.Optional)
	written := newTable(values)
	var want []uint64
	for _, kind := range kinds {
		for i := range kind.rows {
			v := kind.value(i)
			values.addIf(true, v)
			want = append(want, math.Float64bits(v))
		}
		check(t, written.added(kind.rows))
	}
	content := must(written.finish())
	footer := must(file.NewParquetReader(bytes.NewReader(content))).MetaData()
	for i, kind := range kinds {
		chunk := must(footer.RowGroup(i).ColumnChunk(0))
		t.Logf("group %d: %.2f bytes a value", i, float64(chunk.TotalCompressedSize())/float64(kind.rows))
		if got := chunk.Encodings()[0]; got != kind.want {
			t.Errorf("group %d has the encoding %v, want %v", i, got, kind.want)
		}
	}

	path := filepath.Join(t.TempDir(), "values.parquet")
	check(t, os.WriteFile(path, content, 0o600))
	db := must(sql.Open("duckdb", ""))
	defer func() { _ = db.Close() }()
	rows, err := db.QueryContext(t.Context(), "SELECT value FROM read_parquet($1)", path)
	check(t, err)
	defer func() { _ = rows.Close() }()
	var got []uint64
	for rows.Next() {
		var v float64
		if rows.Scan(&v) == nil {
			got = append(got, math.Float64bits(v))
		}
	}
	if err := rows.Err(); err != nil || !slices.Equal(got, want) {
		t.Errorf("the %d values that were read differ from the %d written ones: %v", len(got), len(want), err)
	}
}
