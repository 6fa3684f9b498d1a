package duckdb_test

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// TestLateSamplesKeepRollups seals late samples in a file that has another day of cpu too.
// Few of them get rollups. Many get none, as in release cb5d82e3, and must then concern only their own metric.
func TestLateSamplesKeepRollups(t *testing.T) {
	t.Parallel()
	f := func(name string, late int, wantCount uint64) {
		t.Helper()
		var scans atomic.Int64
		s := newSealedShard(t, duckdb.Options{}.WithFault(func(statement string) string {
			if strings.Contains(statement, ".packs") {
				scans.Add(1)
			}
			return ""
		}))
		s.compact()
		var c outbound.Columns
		for i := range int64(late) {
			c.Keys = append(c.Keys, fmt.Sprintf(`%s{host="late%d"}`, name, i/2))
			c.Series = append(c.Series, uint32(i/2))
			c.Timestamps = append(c.Timestamps, shardfile.DayMicros+i%2*12*shardfile.HourMicros)
			c.Values = append(c.Values, 1)
		}
		c.Keys = slices.Compact(c.Keys)
		must(t, s.Append(t.Context(), 0, c))
		s.flush()
		appendNoise(t, s.Store, "cpu", sealedDays+1, daySamples)
		s.flush()
		for _, step := range []func(){func() {}, s.restart, s.flush} {
			step()
			s.compact()
			scans.Store(0)
			count, _, err := totals(t, s.Store, 0)
			if count != wantCount || scans.Load() != 0 || err != nil {
				t.Errorf("%d late samples of %s: count=%d, %v, with %d scans of samples, want %d without any",
					late, name, count, err, scans.Load(), wantCount)
			}
		}
		lateMetric, err := metric.New(name)
		must(t, err)
		q, err := aggregate.NewQuery(aggregate.QuerySpec{
			Metric: lateMetric, Range: between(t, shardfile.DayMicros+12*shardfile.HourMicros, 2*shardfile.DayMicros),
		})
		must(t, err)
		table, err := s.Partials(t.Context(), []shard.ID{0}, q)
		if err != nil || len(table.Groups) != 1 || table.Groups[0].Cells[0].Partial.Count() != uint64(late/2) {
			t.Errorf("the late samples of %s at noon are %+v, %v, want %d", name, table.Groups, err, late/2)
		}
	}
	const onTime = (sealedDays + 2) * daySamples
	f("meter", 2, onTime)
	f("cpu", 2, onTime+2)
	f("meter", 200, onTime)
}
