package duckdb_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/cputime"
)

const second = int64(1_000_000)

// shape is one shard's part of a typical workload: targets that are each scraped at their own millisecond offset.
type shape struct {
	name            string
	metrics, series int   // series of each metric
	step            int64 // between two samples of a series, in microseconds
	samples         int   // of a series
	flushes         int
	value           func(r *rand.Rand, series int, last float64) float64
}

func constant(_ *rand.Rand, series int, _ float64) float64 { return float64(series % 7) }

func counter(r *rand.Rand, series int, last float64) float64 {
	if r.IntN(4) == 0 {
		return last
	}
	return last + float64(r.IntN(10+series%200))
}

func gauge(r *rand.Rand, _ int, last float64) float64 {
	return math.Round(100*math.Max(0, math.Min(100, last+r.NormFloat64()))) / 100
}

// mixed resembles Kubernetes metrics: mostly constants and counters.
func mixed(r *rand.Rand, series int, last float64) float64 {
	switch series % 10 {
	case 0, 1, 2, 3:
		return constant(r, series, last)
	case 4, 5, 6:
		return counter(r, series, last)
	case 7:
		return last + r.Float64() // seconds of CPU time
	case 8:
		return 4096 * math.Round(last/4096+r.NormFloat64()*100+50) // bytes
	}
	return gauge(r, series, last)
}

var shapes = []shape{
	{"constants", 20, 100, 15 * second, 240, 8, constant},
	{"counters", 20, 100, 15 * second, 240, 8, counter},
	{"gauges", 20, 100, 15 * second, 240, 8, gauge},
	{"hourly", 10, 12, 3600 * second, 8760, 1, gauge},
	{"kubernetes", 2000, 2, 15 * second, 240, 8, mixed},
	{"pace", 1250, 2, 15 * second, 240, 4, mixed},
}

// BenchmarkBytes reports the disk size per sample of each shape after full compaction, and the cost of flushing and
// compacting.
func BenchmarkBytes(b *testing.B) {
	for _, of := range shapes {
		b.Run(of.name, func(b *testing.B) {
			for b.Loop() {
				benchmarkBytes(b, of)
			}
		})
	}
}

func benchmarkBytes(b *testing.B, of shape) {
	b.Helper()
	s, err := duckdb.New(newNode(b, duckdb.Options{}).options)
	if err != nil {
		b.Fatal(err)
	}
	if _, err := s.Open(b.Context(), 0); err != nil {
		b.Fatal(err)
	}
	random := rand.New(rand.NewPCG(1, 2))
	var keys []string
	for i := range of.series { // one after the other, as targets are scraped: a metric's series get numbers far apart
		for m := range of.metrics {
			keys = append(keys, fmt.Sprintf(`metric_%d{pod="%d"}`, m, i))
		}
	}
	last := make([]float64, len(keys))
	samples := float64(of.samples * len(keys))
	begin := int64(1_760_000_000) * second
	var flushing time.Duration
	for flush := range of.flushes {
		c := outbound.Columns{Keys: keys}
		for tick := flush * of.samples / of.flushes; tick < (flush+1)*of.samples/of.flushes; tick++ {
			for i := range keys {
				last[i] = of.value(random, i, last[i])
				phase := int64(i/of.metrics) * 1_234_567_000 % of.step / 1000 * 1000
				c.Series, c.Timestamps, c.Values = append(c.Series, uint32(i)), append(c.Timestamps,
					begin+int64(tick)*of.step+phase), append(c.Values, last[i])
			}
		}
		if err := s.Append(b.Context(), 0, c); err != nil {
			b.Fatal(err)
		}
		before := cputime.Used(b)
		s.Cut(0, outbound.AppliedState{Index: uint64(flush) + 1})
		if _, err := s.Flush(b.Context(), 0); err != nil {
			b.Fatal(err)
		}
		flushing += cputime.Used(b) - before
	}
	compacting := compactAll(b, s)
	b.ReportMetric(flushing.Seconds()/(samples/1e6), "flush-cpu-s/million")
	b.ReportMetric(compacting.Seconds()/(samples/1e6), "compaction-cpu-s/million")
	used, all := fileBytes(b, s, 0)
	b.ReportMetric(float64(used)/samples, "B/sample")
	b.ReportMetric(float64(all)/samples, "file-B/sample")
	if testing.Verbose() {
		logColumns(b, s, samples)
	}
	if err := s.Close(); err != nil {
		b.Fatal(err)
	}
}

// fileBytes returns the size of a shard's file, without free blocks and with them.
func fileBytes(b *testing.B, s *duckdb.Store, id shard.ID) (used, all int64) {
	b.Helper()
	text := "SELECT (used_blocks * block_size)::BIGINT, (total_blocks * block_size)::BIGINT FROM " +
		"pragma_database_size() WHERE used_blocks > 0"
	if err := s.QueryFile(b.Context(), id, text, func(c engine.DataChunk) error {
		used, all = c.Int64s(0)[0], c.Int64s(1)[0]
		return nil
	}); err != nil {
		b.Fatal(err)
	}
	return used, all
}

// logColumns logs the columns that take most. A segment ends where the next one in its block begins.
func logColumns(b *testing.B, s *duckdb.Store, samples float64) {
	b.Helper()
	var parts []string
	for _, t := range []string{"metrics", "series", "newest", "packs", "hours", "minutes", "runs", "state"} {
		parts = append(parts, "SELECT '"+t+
			"' AS tab, column_name, compression, block_id, block_offset FROM pragma_storage_info('file."+t+"')")
	}
	text := `SELECT tab || '.' || column_name, string_agg(DISTINCT compression, ','), sum(size)::BIGINT FROM (
		SELECT *, coalesce(lead(block_offset) OVER (PARTITION BY block_id ORDER BY block_offset), (SELECT max(block_size) FROM pragma_database_size())) - block_offset AS size
		FROM (` + strings.Join(parts, " UNION ALL ") + `) WHERE block_id >= 0) GROUP BY ALL ORDER BY 3 DESC LIMIT 14`
	if err := s.QueryFile(b.Context(), 0, text, func(c engine.DataChunk) error {
		for row := range c.Rows() {
			b.Logf("%-20s %-30s %8d B %6.3f B/sample", c.StringAt(0, row), c.StringAt(1, row), c.Int64s(2)[row],
				float64(c.Int64s(2)[row])/samples)
		}
		return nil
	}); err != nil {
		b.Fatal(err)
	}
}
