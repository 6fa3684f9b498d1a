package read

import (
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// TestChooseRollup lists which table serves which query.
func TestChooseRollup(t *testing.T) {
	name, err := metric.New("m")
	if err != nil {
		t.Fatal(err)
	}
	sparse := shardfile.NewExtent([]shardfile.Run{{Gen: 1, Days: 1, To: shardfile.DayMicros - 1}})
	dense := shardfile.NewExtent([]shardfile.Run{
		{Gen: 1, Days: 1, To: shardfile.DayMicros - 1, Rollups: shardfile.Rollups{Hours: true, Minutes: true}},
	})
	for _, c := range []struct {
		window string
		extent *shardfile.Extent
		want   int64
	}{
		{"", sparse, shardfile.HourMicros},
		{"1h", sparse, shardfile.HourMicros},
		{"1w", dense, shardfile.HourMicros},
		{"5m", dense, shardfile.MinuteMicros},
		{"90m", dense, shardfile.MinuteMicros},
		{"5m", sparse, 0},
		{"90s", dense, 0},
		{"10s", dense, 0},
	} {
		spec := aggregate.QuerySpec{Metric: name}
		if c.window != "" {
			if spec.Window, err = calendar.ParseWindow(c.window); err != nil {
				t.Fatal(err)
			}
		}
		q, err := aggregate.NewQuery(spec)
		if err != nil {
			t.Fatal(err)
		}
		p := selection{
			source: source{query: q, extent: c.extent}, spans: metric.Intervals{{From: 0, To: shardfile.DayMicros - 1}},
		}
		if _, width := chooseRollup(q, []selection{p}); width != c.want {
			t.Errorf("windows of %q: buckets of %d, want %d", c.window, width, c.want)
		}
	}
}
