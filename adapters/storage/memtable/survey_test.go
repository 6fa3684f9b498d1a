package memtable_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/storage/memtable"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// TestSurveyPassesLiveSeries checks that a page ends amid an hour of events, but not amid one round of scrapes.
func TestSurveyPassesLiveSeries(t *testing.T) {
	const series = 3600
	name, _ := metric.New("m")
	for step, passes := range map[int64]bool{4000: true, 1_000_000: false} {
		table, columns := memtable.New(0, series), outbound.Columns{Values: make([]float64, series)}
		for i := range uint32(series) {
			columns.Keys = append(columns.Keys, fmt.Sprintf(`m{i="%d"}`, i))
			columns.Series = append(columns.Series, i)
			columns.Timestamps = append(columns.Timestamps, int64(i)*step)
		}
		if err := table.Append(columns); err != nil {
			t.Fatal(err)
		}
		end, _, err := table.Survey(t.Context(), rawdata.Selector{Metric: name, Range: calendar.AllTime()}, 100)
		if err != nil || (end > slices.Max(columns.Timestamps)) != passes {
			t.Errorf("a series every %d µs: the page ends at %d, %v", step, end, err)
		}
	}
}
