package shardfile

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

const (
	// runMetricsMax bounds the metrics that are listed for a run.
	runMetricsMax = 1000
	// metricsRowsMax bounds the samples that are read to list metrics.
	metricsRowsMax = 1 << 25
)

// LoadMetrics sets the metrics of the runs that have no hourly rollups. known are earlier runs of the file, which are
// not read again. If there are too many samples to read, the runs of the oldest generations get no list.
func LoadMetrics(ctx context.Context, c *engine.Conn, database string, runs, known []Run) error {
	missing := withoutMetrics(runs, known)
	if len(missing) == 0 {
		return nil
	}
	of := make(map[runKey]*Run, len(missing))
	for _, r := range missing {
		of[r.key()] = r
	}
	text := "SELECT gen, since, metric_id FROM " + database + ".packs WHERE gen >= $1 AND gen <= $2"
	err := c.Stream(ctx, text, []any{missing[len(missing)-1].Gen, missing[0].Gen}, func(chunk engine.DataChunk) error {
		gens, since, metrics := chunk.Int64s(0), chunk.Int64s(1), chunk.Int64s(2)
		for row, gen := range gens {
			if row > 0 && metrics[row] == metrics[row-1] && gen == gens[row-1] && since[row] == since[row-1] {
				continue
			}
			if r := of[runKey{gen: gen, since: since[row]}]; r != nil {
				listMetric(r, metrics[row])
			}
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("read the metrics of runs: %w", err)
	}
	trimMetrics(missing)
	return nil
}

// listMetric adds a metric to those of a run, unless they are too many already.
func listMetric(r *Run, id int64) {
	if i, has := slices.BinarySearch(r.Metrics, id); !has && len(r.Metrics) <= runMetricsMax {
		r.Metrics = slices.Insert(r.Metrics, i, id)
	}
}

// trimMetrics drops the lists that are too long, and lets runs share equal ones.
func trimMetrics(runs []*Run) {
	var last []int64
	for _, r := range runs {
		switch {
		case len(r.Metrics) > runMetricsMax:
			r.Metrics = nil
		case slices.Equal(r.Metrics, last): // the common case: share the list
			r.Metrics = last
		default:
			r.Metrics = slices.Clip(r.Metrics)
			last = r.Metrics
		}
	}
}

// withoutMetrics takes the metrics of runs from known. It returns the runs whose metrics must be read, latest
// generations first, with metricsRowsMax samples at most.
func withoutMetrics(runs, known []Run) (missing []*Run) {
	newMasks := map[Window]int{} // The head's runs there may have gained series from a sealed run.
	for _, r := range runs {
		newMasks[r.Window()] += len(r.Masks)
	}
	for _, r := range known {
		newMasks[r.Window()] -= len(r.Masks)
	}
	before := map[runKey]*Run{}
	for i := range known {
		if !known[i].Hours {
			before[known[i].key()] = &known[i]
		}
	}
	for i := range runs {
		r := &runs[i]
		if r.Hours {
			continue
		}
		if r.File != nil { // See SealedMetrics.
			if old := before[r.key()]; old != nil {
				r.Metrics = old.Metrics
			}
			continue
		}
		// A compacted run has the key of its last input, but more rows. Otherwise runs only lose rows.
		if old := before[r.key()]; old != nil && old.Rows >= r.Rows && newMasks[r.Window()] == 0 {
			r.Metrics = old.Metrics
			continue
		}
		missing = append(missing, r)
	}
	slices.SortFunc(missing, func(a, b *Run) int { return cmp.Compare(b.Gen, a.Gen) })
	rows := int64(0)
	for i, r := range missing {
		rows += r.Rows
		if rows > metricsRowsMax {
			return missing[:i]
		}
	}
	return missing
}

// SealedMetrics collects the metrics of sealed runs without hourly rollups, from their days. The manifest has only
// those of each file, for all of which a query would read samples.
type SealedMetrics map[runKey]*Run

// Add records that a run has a metric.
func (m SealedMetrics) Add(r Run, id catalog.MetricID) {
	if r.Hours {
		return
	}
	if m[r.key()] == nil {
		m[r.key()] = &Run{}
	}
	listMetric(m[r.key()], int64(id))
}

// Apply returns a copy of runs with the collected metrics.
func (m SealedMetrics) Apply(runs []Run) []Run {
	runs = slices.Clone(runs)
	var listed []*Run
	for i := range runs {
		if collected := m[runs[i].key()]; collected != nil {
			runs[i].Metrics = collected.Metrics
			listed = append(listed, &runs[i])
		}
	}
	trimMetrics(listed)
	return runs
}

// HidingRollups returns the sealed files that have a run without rollups at a time at which another run has some.
func HidingRollups(runs []Run) map[shard.SealedFile]bool {
	var rolledUp metric.Intervals
	for _, r := range runs {
		if r.Hours {
			rolledUp = append(rolledUp, r.span())
		}
	}
	rolledUp = metric.Coalesce(rolledUp, 1)
	files := map[shard.SealedFile]bool{}
	for _, r := range runs {
		if r.File != nil && !r.Hours && rolledUp.Overlaps(r.span()) {
			files[r.File.SealedFile] = true
		}
	}
	return files
}
