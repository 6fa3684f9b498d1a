package shardfile

import (
	"slices"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/storage/memtable"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// TestLayout lists how wide the windows of a flush are.
func TestLayout(t *testing.T) {
	const year = 365 * DayMicros
	hourly := memtable.Extent{
		Samples: 10 * 365 * 24, SeriesMinutes: 10 * 365 * 24 * 60, Oldest: 0, Newest: year, Days: 365,
	}
	// and one late sample
	scraped := memtable.Extent{Samples: 10_000, SeriesMinutes: 3000, Oldest: 0, Newest: 10 * DayMicros, Days: 3}
	stray := memtable.Extent{
		Samples: 100, SeriesMinutes: 6000, Oldest: -4000 * DayMicros, Newest: 700 * DayMicros, Days: 2,
	}
	many := hourly
	many.Samples *= 1000
	keeping := func(days int64) memtable.Retention {
		return memtable.Retention{}.With(metric.Cutoffs{Epoch: 1, Default: metric.Timestamp(year - days*DayMicros)})
	}
	daily := Run{Gen: 1, Day: 40, Days: 1}
	for _, c := range []struct {
		name      string
		extent    memtable.Extent
		retention memtable.Retention
		at, want  int64 // days
	}{
		{"hourly samples", hourly, memtable.Retention{}, 0, 32},
		{"hourly samples next to those of a day", hourly, memtable.Retention{}, 50, 1},
		{"hourly samples of the present", hourly, memtable.Retention{}, 300, 1},
		{"stray samples", stray, memtable.Retention{}, 0, 1},
		{"an eighth of 100 days", hourly, keeping(100), 0, 8},
		{"an eighth of a week", hourly, keeping(7), 0, 1},
		{"many samples a day", many, memtable.Retention{}, 0, 1},
		{"a late sample among many", scraped, memtable.Retention{}, 0, 1},
	} {
		l := layoutOf(c.extent, c.retention, map[runKey]*Run{daily.key(): &daily}, 310*DayMicros)
		if w, n := l.window([]memtable.Point{{At: c.at * DayMicros}, {At: c.at*DayMicros + 1}}); w.Days != c.want ||
			n != 2 {
			t.Errorf("%s: %d samples in %v, want 2 in %d days", c.name, n, w, c.want)
		}
	}
}

// TestRunsWithoutMetrics lists for which runs metrics are read from the file.
func TestRunsWithoutMetrics(t *testing.T) {
	of := []int64{5}
	known := []Run{{Gen: 1, Days: 1, Rows: 10, Metrics: of}, {Gen: 2, Days: 1, Rows: 10, Metrics: of}, {
		Gen: 4, Days: 1, Rows: 10, Rollups: Rollups{Hours: true},
	}}
	runs := []Run{
		{Gen: 1, Days: 1, Rows: 9},  // lost a row
		{Gen: 2, Days: 1, Rows: 11}, // compacted
		{Gen: 2, Day: 1, Days: 1, Rows: metricsRowsMax},
		{Gen: 3, Days: 1, Rows: 1},
		{Gen: 4, Days: 1, Rows: 10, Rollups: Rollups{Hours: true}},
	}
	missing := withoutMetrics(runs, known)
	if len(missing) != 2 || missing[0] != &runs[3] || missing[1] != &runs[1] {
		t.Errorf("reads those of %v, want the new one and the compacted one, without the run that is too large",
			missing)
	}
	if !slices.Equal(runs[0].Metrics, of) {
		t.Errorf("metrics=%v, want the known ones", runs[0].Metrics)
	}
}
