package duckdb_test

import (
	"fmt"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/cputime"
)

// BenchmarkDeleteByLabel deletes the series of one tag, which are nine tenths of their metric's, from the files, and
// flushes. The time for a series must not grow with their number.
func BenchmarkDeleteByLabel(b *testing.B) {
	since, _ := calendar.NewTimeRange(new(metric.Timestamp(2)), nil)
	for name, span := range map[string]calendar.TimeRange{"all": calendar.AllTime(), "newest": since} {
		for _, state := range []string{"active", "ended"} {
			for _, series := range []int{25_000, 100_000} {
				b.Run(fmt.Sprint(name, "/", state, "/", series), func(b *testing.B) {
					benchmarkDeleteByLabel(b, series, span, state == "ended")
				})
			}
		}
	}
}

func benchmarkDeleteByLabel(b *testing.B, series int, span calendar.TimeRange, ended bool) {
	b.Helper()
	f := &podFleet{B: b, node: newNode(b, duckdb.Options{})}
	f.open()
	defer func() { f.must(f.node.Stop()) }()
	const id shard.ID = 0
	s, ctx := f.node.store, b.Context()
	flush := func() {
		f.index++
		s.Cut(id, outbound.AppliedState{Index: f.index})
		_, err := s.Flush(ctx, id)
		f.must(err)
	}
	var c outbound.Columns
	for i := range series + series/9 {
		key := fmt.Sprintf(`m{user="%d"}`, i)
		if i%10 == 9 {
			key = fmt.Sprintf(`m{host="%d"}`, i)
		}
		c.Keys, c.Series = append(c.Keys, key), append(c.Series, uint32(i), uint32(i))
		c.Timestamps, c.Values = append(c.Timestamps, 1, 2), append(c.Values, 1, 2)
	}
	name, _ := metric.New("m")
	bad := metric.Matcher{Key: "user", Op: metric.MatchPattern, Values: []string{".+"}}
	matchers, err := metric.NewSelection([]metric.Matcher{bad})
	f.must(err)
	var applying, flushing float64
	for b.Loop() {
		f.must(s.Append(ctx, id, c))
		if ended {
			ending := outbound.Ending{Before: 3, Limit: metric.EndedSeriesPerShardMax}
			_, err = s.EndSeries(ctx, id, ending)
			f.must(err)
			flush()
			_, err = s.EndSeries(ctx, id, ending) // evicts them
			f.must(err)
		}
		flush()
		began := cputime.Used(b)
		_, err = s.Delete(ctx, id, outbound.Deletion{Metric: name, Matchers: matchers, Range: span})
		f.must(err)
		_, err = s.RemoveEmptySeries(ctx, id)
		f.must(err)
		applied := cputime.Used(b)
		flush()
		applying, flushing = applying+(applied-began).Seconds(), flushing+(cputime.Used(b)-applied).Seconds()
	}
	b.ReportMetric(applying*1e6/float64(b.N*series), "apply-cpu-µs/series")
	b.ReportMetric(flushing*1e6/float64(b.N*series), "flush-cpu-µs/series")
}
