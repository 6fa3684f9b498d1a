package duckdb_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/cputime"
)

// BenchmarkCompaction writes 10 million samples to one shard in eight flushes, compacts them in place or into a new
// file, and reports the cost.
func BenchmarkCompaction(b *testing.B) {
	b.Run("in place", func(b *testing.B) { benchmarkCompaction(b, duckdb.Options{}.WithRewriteFrom(math.MaxInt64)) })
	b.Run("rewrite", func(b *testing.B) { benchmarkCompaction(b, duckdb.Options{}) })
}

func benchmarkCompaction(b *testing.B, o duckdb.Options) {
	b.Helper()
	const flushes = 8
	for b.Loop() {
		n := newNode(b, o)
		s, err := duckdb.New(n.options)
		if err != nil {
			b.Fatal(err)
		}
		if _, err := s.Open(b.Context(), 0); err != nil {
			b.Fatal(err)
		}
		l := newLoader(b)
		var flushing, compacting time.Duration
		for flush := range uint64(flushes) {
			for tick := int(flush) * benchTicks / flushes; tick < int(flush+
				1)*benchTicks/flushes; tick += ticksPerBatch {
				for id := range shard.ID(benchShards) {
					if err := s.Append(b.Context(), 0, l.batch(id, tick)); err != nil {
						b.Fatal(err)
					}
				}
			}
			before := cputime.Used(b)
			s.Cut(0, outbound.AppliedState{Index: flush + 1})
			if _, err := s.Flush(b.Context(), 0); err != nil {
				b.Fatal(err)
			}
			flushing += cputime.Used(b) - before
		}
		compacting += compactAll(b, s)
		const millions = benchTicks * benchHosts * benchMetrics / 1e6
		b.ReportMetric(flushing.Seconds()/millions, "flush-cpu-s/million")
		b.ReportMetric(compacting.Seconds()/millions, "compaction-cpu-s/million")
		if err := s.Close(); err != nil {
			b.Fatal(err)
		}
	}
}

// compactAll fully compacts shard 0 and returns the CPU time used.
func compactAll(b *testing.B, s *duckdb.Store) time.Duration {
	b.Helper()
	before := cputime.Used(b)
	for more := true; more; {
		var err error
		if more, err = s.Compact(b.Context(), 0, true); err != nil {
			b.Fatal(err)
		}
	}
	return cputime.Used(b) - before
}

// BenchmarkCompactionMetrics compacts one shard's part of 2,000 metrics with few series each, as Prometheus sends them:
// each target at its own millisecond offset.
func BenchmarkCompactionMetrics(b *testing.B) {
	const metrics, seriesOfMetric, flushes = 2000, 2, 8
	const samples = metrics * seriesOfMetric * flushes * ticksPerBatch
	for b.Loop() {
		n := newNode(b, duckdb.Options{})
		s, err := duckdb.New(n.options)
		if err != nil {
			b.Fatal(err)
		}
		if _, err := s.Open(b.Context(), 0); err != nil {
			b.Fatal(err)
		}
		l := &loader{
			step: benchStep, phase: 1_234_000, random: rand.New(rand.NewPCG(1, 2)), series: map[shard.ID][]string{},
			cents: map[shard.ID][]float64{},
		}
		for of := range seriesOfMetric {
			// one after the other, as targets are scraped: a metric's series get numbers far apart
			for m := range metrics {
				l.series[0] = append(l.series[0], fmt.Sprintf(`metric_%d{pod="%d"}`, m, of))
				l.cents[0] = append(l.cents[0], 5000)
			}
		}
		for flush := range flushes {
			if err := s.Append(b.Context(), 0, l.batch(0, flush*ticksPerBatch)); err != nil {
				b.Fatal(err)
			}
			s.Cut(0, outbound.AppliedState{Index: uint64(flush) + 1})
			if _, err := s.Flush(b.Context(), 0); err != nil {
				b.Fatal(err)
			}
		}
		compacting := compactAll(b, s)
		b.ReportMetric(compacting.Seconds()/(samples/1e6), "compaction-cpu-s/million")
		used, _ := fileBytes(b, s, 0)
		b.ReportMetric(float64(used)/samples, "B/sample")
		if err := s.Close(); err != nil {
			b.Fatal(err)
		}
	}
}
