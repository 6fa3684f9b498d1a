package read

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/adapters/storage/memtable"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/rangefunc"
)

// PromQL must get exactly what its engine would compute from samples. An hourly rollup therefore replaces the samples
// only if it is plain (shardfile.PlainSQL) and the only data of its series in that hour: another row, or the memtable,
// may have further samples, also non-finite ones. All other hours are read as samples.

// rollupRowsMax bounds the rollups that a scan holds at once, unless one series has more.
const rollupRowsMax = 1 << 16

// seriesRollups has the usable rollups of series, ascending.
type seriesRollups map[catalog.SeriesID][]rangefunc.Rollup

// cover reports whether the rollups of a series cover a whole span.
func (all seriesRollups) cover(id catalog.SeriesID, s metric.Interval) bool {
	first, last := shardfile.FloorTo(s.From, shardfile.HourMicros), shardfile.FloorTo(s.To, shardfile.HourMicros)
	rollups := all[id]
	i, found := slices.BinarySearchFunc(rollups, first, compareStart)
	k := i + int((last-first)/shardfile.HourMicros)
	return found && k < len(rollups) && rollups[k].Start == last
}

func compareStart(r rangefunc.Rollup, start int64) int { return cmp.Compare(r.Start, start) }

// scanRollups adds the series of a selection from their rollups, and from samples where rollups are unusable.
func (w *pushdownReceiver) scanRollups(ctx context.Context, c *sampleCollector, all *selection) error {
	whole, edges := all.extent.Cut(all.spans, shardfile.HourMicros)
	if len(whole) == 0 {
		return c.scan(ctx, *all, nil)
	}
	hours := (whole[len(whole)-1].To - whole[0].From + 1) / shardfile.HourMicros
	for ids := range slices.Chunk(all.ids, int(max(1, rollupRowsMax/hours))) {
		p := all.withSeries(ids)
		unusable, err := w.loadRollups(ctx, c, p, whole)
		if err != nil {
			return err
		}
		p.spans = shardfile.Within(all.spans, append(unusable, edges...))
		if err := c.scan(ctx, p, w.rollups.cover); err != nil || w.isDone(c.selector) {
			w.rollups = nil
			return err
		}
		for _, id := range slices.Sorted(maps.Keys(w.rollups)) { // series without any other samples
			if err := w.series(ctx, c.selector, &p, id, rawdata.Series{}); err != nil {
				return err
			}
		}
	}
	return nil
}

// loadRollups sets w.rollups to the usable ones of p's series in spans of whole hours. It returns the hours in which
// some series has others.
func (w *pushdownReceiver) loadRollups(
	ctx context.Context, c *sampleCollector, p selection, whole metric.Intervals,
) (metric.Intervals, error) {
	p.spans, p.isBatch = whole, true
	st := &rollupsStatement{finder: newFinder([]selection{p}), rows: make([][]rangefunc.Rollup, len(p.ids))}
	if err := st.run(ctx, c.reader.files); err != nil {
		return nil, err
	}
	w.rollups = make(seriesRollups, len(p.ids))
	unusable := map[int64]metric.Interval{}
	for k, rows := range st.rows {
		slices.SortFunc(rows, func(a, b rangefunc.Rollup) int { return compareStart(a, b.Start) })
		recent, _ := p.view.Points(p.ids[k], &c.points)
		usable := make([]rangefunc.Rollup, 0, len(rows))
		for i, r := range rows {
			hour := metric.Interval{From: r.Start, To: r.Start + shardfile.HourMicros - 1}
			alone := (i == 0 || rows[i-1].Start != r.Start) && (i == len(rows)-1 || rows[i+1].Start != r.Start)
			if r.Count > 0 && alone && !hasPointIn(recent, hour) && !w.query.SplitsHour(c.selector, r.Start) {
				usable = append(usable, r)
			} else {
				unusable[r.Start] = hour
			}
		}
		if len(usable) > 0 {
			w.rollups[p.ids[k]] = usable
		}
	}
	return slices.Collect(maps.Values(unusable)), nil
}

// hasPointIn reports whether one of points, which are ascending, is in a span.
func hasPointIn(points []memtable.Point, s metric.Interval) bool {
	i, _ := slices.BinarySearchFunc(points, s.From, func(p memtable.Point, at int64) int {
		return cmp.Compare(p.At, at)
	})
	return i < len(points) && points[i].At <= s.To
}

// rollupsStatement reads the hours of one selection. Rows that are not plain get the count 0.
type rollupsStatement struct {
	finder
	rows [][]rangefunc.Rollup // by series
}

func (st *rollupsStatement) run(ctx context.Context, files Files) error {
	columns := "CASE WHEN " + shardfile.PlainSQL + " THEN count ELSE 0 END, min, max"
	return st.readRollups(ctx, files, hoursTable, columns, st.add)
}

func (st *rollupsStatement) add(chunk engine.DataChunk) error {
	keys, least, greatest := rollupKeysOf(chunk), chunk.Float64s(4), chunk.Float64s(5)
	for row, count := range chunk.Int64s(3) {
		if st.findRollup(keys, row) {
			r := rangefunc.Rollup{Start: keys.starts[row], Count: count, Min: least[row], Max: greatest[row]}
			st.rows[st.index] = append(st.rows[st.index], r)
		}
	}
	return nil
}
