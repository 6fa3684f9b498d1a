package advice

import (
	"context"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/guess"
	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

// datedRowsMax bounds the rows, and the samples of a metric, by which the time column of an earlier import is found.
const datedRowsMax = 100_000

// redating returns the remedy for a choice of another time column. If the rows are stored by the column that has a gap
// now, it begins with their deletion.
func (s *situation) redating(ctx context.Context, c guess.Choice) guess.Remedy {
	type dated struct {
		name  metric.Metric
		at    metric.Timestamp
		value float64
	}
	former := c.Deciding(guess.SkipsUntimed)
	former.Flags = slices.DeleteFunc(slices.Clone(c.Flags), func(f guess.Flag) bool { return f.Name == "time" })
	var rows, stored merge.Region
	unclaimed := map[dated]int{}
	_ = s.input.Try(ctx, former, func(r merge.InputRow) { // The rows before an error are evidence, too.
		rows.AddRow(r)
		if len(unclaimed) < datedRowsMax {
			unclaimed[dated{r.Series.Name(), r.At, r.Value}]++
		}
	})
	scanned := 0
	for _, name := range rows.Metrics() {
		selection := selectionOf(&rows, s.Constants)
		selection.Metrics = []string{name}
		if err := s.target.Scan(ctx, selection, datedRowsMax, func(run rawdata.Run) {
			for _, r := range merge.AppendRows(nil, 0, rawdata.ColumnOf(run.Times, run.Values)) {
				scanned++
				if key := (dated{run.Series.Name(), r.At, r.Value}); unclaimed[key] > 0 {
					unclaimed[key]--
					stored.AddRow(merge.InputRow{Series: run.Series, At: r.At})
				}
			}
		}); err != nil {
			return deletionPlan{obstacle: "they cannot be read: " + err.Error()}.before(c)
		}
	}
	if 2*stored.Samples <= min(scanned, rows.Samples) {
		return guess.Remedy{Choice: c}
	}
	stored.From, stored.To = rows.From, rows.To // Any other sample in that range prevents the deletion.
	return s.planDeletion(ctx, &stored).before(c)
}
