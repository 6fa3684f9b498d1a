package shardfile

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/adapters/storage/memtable"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// eraser removes samples from a file, in one transaction, and updates rollups and runs. The row counts of runs stay
// exact in the head; their first and last times become bounds.
type eraser struct {
	ctx       context.Context //nolint:containedctx // lives for one transaction
	conn      *engine.Conn
	database  string
	format    Format
	runs      map[runKey]*Run
	erased    int64 // number of samples
	compacted bool  // runs were compacted
	masked    bool  // sealed runs have changed
	shard     shard.ID
	sealed    SealedStream // nil if no sealed file is read
}

// runKey identifies a run by its generation, the start of its window and its file.
type runKey struct {
	gen, since int64
	file       fileSum
}

func (r Run) key() runKey { return runKey{r.Gen, r.span().From, r.fileSum()} }

func newEraser(ctx context.Context, c *engine.Conn, database string) (*eraser, error) {
	runs, err := LoadRuns(ctx, c, database)
	if err != nil {
		return nil, err
	}
	format, _, id, err := identity(ctx, c, database)
	if err != nil {
		return nil, err
	}
	return &eraser{ctx: ctx, conn: c, database: database, format: format, runs: keyed(runs), shard: shard.ID(id)}, nil
}

// source returns the samples of runs, of the series that where selects.
func (e *eraser) source(runs []Run, where string, args ...any) Source {
	return Source{
		Shard: e.shard, Catalog: e.database, Runs: runs, Where: where, Args: args,
		Stream: e.conn.Stream, Sealed: e.sealed,
	}
}

// runsIn returns the runs that may still have samples in s.
func (e *eraser) runsIn(s metric.Interval) (runs []Run) {
	for _, r := range e.runs {
		if r.Rows > 0 {
			runs = append(runs, *r)
		}
	}
	slices.SortFunc(runs, compareRuns)
	return RunsIn(runs, s, math.MaxInt64)
}

// finish updates the table of runs and the manifest.
func (e *eraser) finish() error {
	if e.erased == 0 && !e.compacted && !e.masked {
		return nil
	}
	if e.masked {
		var all []Run // A sealed run stays listed as long as its file does.
		for _, r := range e.runs {
			all = append(all, *r)
		}
		if err := writeManifest(e.ctx, e.conn, e.database, all); err != nil {
			return err
		}
	}
	if err := e.conn.Exec(e.ctx, "DELETE FROM "+e.database+".runs"); err != nil {
		return err
	}
	return e.writeRuns(e.database)
}

// writeRuns adds the head's runs that still have rows to the file catalog.
func (e *eraser) writeRuns(database string) error {
	return writeRuns(e.ctx, e.conn, database, HeadRuns(e.runsIn(Always)))
}

func (e *eraser) exec(text string, args ...any) error {
	return e.conn.Query(e.ctx, text, args, nil)
}

// countRemoved records that rows of a run are removed.
func (e *eraser) countRemoved(key runKey, rows int64) error {
	r := e.runs[key]
	if r == nil || r.Rows < rows {
		return fmt.Errorf("%d rows of generation %d since %d are in no run: %w", rows, key.gen, key.since, ErrContent)
	}
	r.Rows -= rows
	e.erased += rows
	return nil
}

// replaceRuns records that the old runs were compacted.
func (e *eraser) replaceRuns(old, compacted []Run) error {
	before, after := int64(0), int64(0)
	for _, r := range old {
		key := r.key()
		before += e.runs[key].Rows
		delete(e.runs, key)
	}
	for _, r := range compacted {
		after += r.Rows
		e.runs[r.key()] = &r
	}
	e.compacted = true
	if before != after {
		return fmt.Errorf("%d rows were compacted into %d: %w", before, after, ErrContent)
	}
	return nil
}

// rollups are the rollup tables.
var rollups = []struct {
	table string
	width int64 // of a bucket
}{{"hours", HourMicros}, {"minutes", MinuteMicros}}

// ofMetrics returns the condition that selects the rows of metrics, and the value of its parameter.
func ofMetrics(metrics []catalog.MetricID) (where string, value any) {
	if len(metrics) == 1 { // A comparison lets DuckDB skip blocks, a join does not.
		return "metric_id = $1", int64(metrics[0])
	}
	ids := make([]int64, len(metrics))
	for i, id := range metrics {
		ids[i] = int64(id)
	}
	return "metric_id IN (SELECT unnest($1::BIGINT[]))", ids
}

// ofSeries returns the condition that selects the rows of series, ascending, of metrics; of all their series for nil.
func ofSeries(metrics []catalog.MetricID, series []catalog.SeriesID) conditions {
	text, value := ofMetrics(metrics)
	where := conditions{text: text, args: []any{value}}
	if series != nil {
		where.between("series_id", int64(series[0]), int64(series[len(series)-1]))
		where.and("series_id IN (SELECT unnest(", int64sOf(series), "::BIGINT[]))")
	}
	return where
}

// Of returns the source restricted to series, ascending, of metrics.
func (s Source) Of(metrics []catalog.MetricID, series []catalog.SeriesID) Source {
	where := ofSeries(metrics, series)
	s.Where, s.Args = where.text, where.args
	s.Runs = slices.DeleteFunc(slices.Clone(s.Runs), func(r Run) bool {
		return r.File != nil && !r.isAffectedBy(&Mask{Metrics: metrics, Series: series})
	})
	return s
}

// applyTombstones deletes the rows that deletions cover, those of the same series together. All rows in the file are
// older than the deletions.
func (e *eraser) applyTombstones(all []memtable.Erasure) error {
	bySeries := func(a, b memtable.Erasure) int {
		return cmp.Or(slices.Compare(a.Metrics, b.Metrics), slices.Compare(a.Series, b.Series))
	}
	slices.SortFunc(all, func(a, b memtable.Erasure) int { return cmp.Or(bySeries(a, b), cmp.Compare(a.From, b.From)) })
	var spans []metric.Interval
	var removals []removal
	for i, x := range all {
		spans = append(spans, metric.Interval{From: x.From, To: x.To})
		if i+1 < len(all) && bySeries(all[i+1], x) == 0 {
			continue
		}
		removals = append(removals, removal{
			spans: metric.Coalesce(spans, 0), where: ofSeries(x.Metrics, x.Series),
			mask: &Mask{Metrics: x.Metrics, Series: x.Series, Deletes: !x.IsOfState},
		})
		spans = nil
	}
	if err := e.erase(removals...); err != nil {
		return err
	}
	for _, x := range all {
		if err := e.restoreNewest(x); err != nil {
			return err
		}
	}
	return nil
}

// dropExpired deletes the samples and rollups of an expiry.
func (e *eraser) dropExpired(x Expiry) error {
	before := metric.Intervals{{From: math.MinInt64, To: x.Cutoff - 1}}
	expired := removal{spans: before.Without(x.Except...), where: conditions{text: "true"}}
	if x.Metrics != nil {
		expired.where = conditions{text: "metric_id IN (SELECT unnest($1::BIGINT[]))", args: []any{x.Metrics}}
	}
	return e.erase(expired)
}

// removal selects the samples in spans, ascending and disjoint, of the series that where selects.
type removal struct {
	spans metric.Intervals
	where conditions
	mask  *Mask // the same series, for sealed runs; nil leaves those alone
}

// erase removes samples. Only the windows at the ends of the spans are read. That comes last, so that deleting a window
// with a bad block also completes the deletions of parts of it.
func (e *eraser) erase(removals ...removal) error {
	for _, x := range removals {
		for _, s := range x.spans {
			if x.mask != nil {
				e.maskWindows(s, x.mask)
			}
			if err := e.eraseWindows(s, x.where.text, x.where.args); err != nil {
				return err
			}
		}
	}
	for _, x := range removals {
		ends := slices.DeleteFunc(e.runsIn(Always), func(r Run) bool {
			isSpared := r.File != nil && (x.mask == nil || !r.isAffectedBy(x.mask))
			return isSpared || !x.spans.Overlaps(r.times()) || slices.ContainsFunc(x.spans, r.isWithin)
		})
		from := e.source(ends, x.where.text, x.where.args...)
		choose := func([]Chunk) (choice, error) { return choice{spans: x.spans}, nil }
		why := deleting
		if x.mask != nil && !x.mask.Deletes {
			why = endingState
		}
		if err := e.removeFrom(from, choose, why); err != nil {
			return err
		}
	}
	return nil
}

// isWithin reports whether s has the whole window of the run.
func (r Run) isWithin(s metric.Interval) bool { return s.Covers(r.span()) }

// eraseWindows is erase for the windows of the head that lie in a span.
func (e *eraser) eraseWindows(s metric.Interval, where string, args []any) error {
	erased, runs := e.erased, slices.DeleteFunc(HeadRuns(e.runsIn(s)), func(r Run) bool { return !r.isWithin(s) })
	for _, f := range formsOf(runs) {
		if err := e.deleteRows(f, fmt.Sprintf("%s AND since >= %d AND until <= %d", where, s.From, s.To),
			args); err != nil {
			return err
		}
	}
	for i := 0; i < len(rollups) && e.erased > erased; i++ {
		r := rollups[i]
		text := fmt.Sprintf("DELETE FROM %s.%s WHERE %s AND bucket >= %d AND bucket <= %d",
			e.database, r.table, where, s.From, s.To-r.width+1)
		if err := e.exec(text, args...); err != nil {
			return err
		}
	}
	return nil
}

// deleteRows deletes the rows of a form that where selects, and counts their samples.
func (e *eraser) deleteRows(f Form, where string, args []any) error {
	from, erased := " FROM "+f.Table(e.database)+" WHERE "+where, e.erased
	err := e.conn.Query(e.ctx, "SELECT gen, since, "+f.countSQL()+from+" GROUP BY gen, since", args,
		func(chunk engine.DataChunk) error {
			since, counts := chunk.Int64s(1), chunk.Int64s(2)
			for row, gen := range chunk.Int64s(0) {
				if err := e.countRemoved(runKey{gen: gen, since: since[row]}, counts[row]); err != nil {
					return err
				}
			}
			return nil
		})
	if err != nil || e.erased == erased {
		return err
	}
	return e.exec("DELETE"+from, args...)
}

// restoreNewest updates the newest samples of series that may have lost theirs.
func (e *eraser) restoreNewest(x memtable.Erasure) error {
	where := newestUpTo(e.database, ofSeries(x.Metrics, x.Series), x.To)
	if x.From <= int64(metric.TimestampMin) { // A newest sample after the range is still the newest.
		return e.exec("DELETE FROM "+e.database+".newest WHERE "+where.text, where.args...)
	}
	lost, err := e.source(nil, "").newestFrom(e.ctx, where, x.From)
	if err != nil || len(lost) == 0 {
		return err
	}
	if err := e.exec("DELETE FROM "+e.database+".newest WHERE series_id IN (SELECT unnest($1::BIGINT[]))",
		int64sOf(lost)); err != nil {
		return err
	}
	found, err := e.source(e.runsIn(Always), "").Newest(e.ctx, x.Metrics, lost, metric.Intervals{Always})
	if err != nil {
		return err
	}
	return e.writeFound(found)
}

// writeFound adds newest samples to their table, by series.
func (e *eraser) writeFound(found map[catalog.SeriesID]Newest) error {
	var rows []newest
	for _, id := range slices.Sorted(maps.Keys(found)) {
		rows = append(rows, newest{id, found[id]})
	}
	return e.writeNewest(e.database, rows)
}
