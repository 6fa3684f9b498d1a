package shardfile

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/adapters/storage/memtable"
)

// activeSet is the series of a flush that belong in the table series: those of its list that have not ended.
type activeSet struct {
	catalog.List
	ended map[catalog.SeriesID]struct{}
}

func activeOf(g *memtable.Generation) activeSet {
	s := activeSet{List: g.Series(), ended: make(map[catalog.SeriesID]struct{}, len(g.Ended()))}
	for _, e := range g.Ended() {
		s.ended[e.ID] = struct{}{}
	}
	return s
}

func (s activeSet) has(id catalog.SeriesID) bool {
	_, ended := s.ended[id]
	return !ended && s.Has(id)
}

func (s activeSet) count() int { return s.Stored() - len(s.ended) }

// endedWriter brings the table ended up to date in one flush: reopen and dropEmptied before the samples are written,
// finish after.
type endedWriter struct {
	*eraser
	generations []*memtable.Generation
	active      activeSet
	before      uint64 // the file's generation before the flush
	changed     bool
}

// reopen deletes the outdated rows, and moves the series that have returned back to the tables series and newest.
func (w *endedWriter) reopen() error {
	ids := int64sOf(memtable.Reopened(w.generations))
	if len(ids) == 0 {
		return nil
	}
	from := " FROM " + w.database + ".ended WHERE series_id IN (SELECT unnest($1::BIGINT[]))"
	var returned []catalog.SeriesID
	var samples []newest
	err := w.conn.Query(w.ctx, "SELECT series_id, last_at, value"+from, []any{ids}, func(chunk engine.DataChunk) error {
		w.changed = true
		times, values := chunk.Int64s(1), chunk.Int64s(2)
		for row, id := range chunk.Int64s(0) {
			if id := catalog.SeriesID(id); w.active.has(id) {
				p := memtable.Point{At: times[row], Value: math.Float64frombits(uint64(values[row]))}
				returned, samples = append(returned, id), append(samples,
					newest{id, Newest{Point: p, gen: int64(w.before)}})
			}
		}
		return nil
	})
	if err == nil {
		err = w.exec("DELETE"+from, ids)
	}
	if err == nil {
		err = addSeries(w.ctx, w.conn, w.database, w.active.List, returned)
	}
	if err != nil {
		return fmt.Errorf("reopen ended series: %w", err)
	}
	return w.writeNewest(w.database, samples)
}

// dropEmptied deletes the rows whose newest sample was deleted or has expired. These series have no samples left, since
// the others were reopened.
func (w *endedWriter) dropEmptied() error {
	summaries, err := readEvicted(w.ctx, w.conn, w.database)
	if err != nil {
		return err
	}
	retention := w.generations[len(w.generations)-1].Retention()
	expired := map[int64][]catalog.MetricID{} // by the last time that is gone
	for _, id := range slices.Sorted(maps.Keys(summaries)) {
		to := int64(math.MaxInt64)
		if w.active.HasMetric(id) {
			to = int64(retention.Of(w.active.Name(id))) - 1
		}
		if to >= summaries[id].Oldest {
			expired[to] = append(expired[to], id)
		}
	}
	gone := slices.DeleteFunc(memtable.Erasures(w.generations), func(x memtable.Erasure) bool {
		return !slices.ContainsFunc(x.Metrics, func(id catalog.MetricID) bool {
			e := summaries[id]
			return e.Reaches(x.From) && e.Oldest <= x.To
		})
	})
	for to, metrics := range expired {
		gone = append(gone, memtable.Erasure{Metrics: metrics, From: math.MinInt64, To: to})
	}
	for _, x := range gone {
		w.changed = true
		where := ofSeries(x.Metrics, x.Series)
		where.between("last_at", x.From, x.To)
		if err := w.exec("DELETE FROM "+w.database+".ended WHERE "+where.text, where.args...); err != nil {
			return fmt.Errorf("remove ended series: %w", err)
		}
	}
	return nil
}

// finish adds the series that have ended or changed since the last flush, and updates the summary.
func (w *endedWriter) finish() error {
	ended := slices.DeleteFunc(slices.Clone(w.generations[len(w.generations)-1].Ended()), func(e catalog.Ended) bool {
		return e.Generation <= w.before
	})
	if err := w.add(ended); err != nil {
		return fmt.Errorf("add ended series: %w", err)
	}
	if len(ended) == 0 && !w.changed {
		return nil
	}
	return w.summarizeEnded()
}

// summarizeEnded derives the table ended_metrics.
func (e *eraser) summarizeEnded() error {
	if err := e.exec("DELETE FROM " + e.database + ".ended_metrics"); err != nil {
		return err
	}
	return e.exec("INSERT INTO " + e.database +
		".ended_metrics SELECT metric_id, count(*), min(last_at), max(last_at) FROM " +
		e.database + ".ended GROUP BY metric_id")
}

// add appends rows, by metric so that similar keys are adjacent.
func (w *endedWriter) add(ended []catalog.Ended) error {
	if len(ended) == 0 {
		return nil
	}
	first, err := w.findFirst(ended)
	if err != nil {
		return err
	}
	list := w.active.List
	slices.SortFunc(ended, func(a, b catalog.Ended) int {
		return cmp.Compare(PlaceOf(list.MetricOf(a.ID), a.ID), PlaceOf(list.MetricOf(b.ID), b.ID))
	})
	var key []byte
	return appendRows(w.ctx, w.conn, w.database, "ended", len(ended), func(b engine.Batch, at, rows int) {
		ids, metrics, hashes, firsts, lasts, values := b.Int64s(0), b.Int64s(1), b.Int64s(2), b.Int64s(3),
			b.Int64s(4), b.Int64s(5)
		for row, e := range ended[at : at+rows] {
			key = list.AppendKey(key[:0], e.ID)
			text := string(key)
			ids[row], metrics[row], hashes[row] = int64(e.ID), int64(list.MetricOf(e.ID)), int64(memtable.KeyHash(text))
			firsts[row], lasts[row], values[row] = first[e.ID], e.Last, double(e.Value)
			b.SetString(6, row, text)
		}
	})
}

// findFirst returns for each series the start of the first window that may have its samples. The exact time would take
// reading the samples, except for a series that has only one, such as an event with an ID in its tags.
func (w *endedWriter) findFirst(ended []catalog.Ended) (map[catalog.SeriesID]int64, error) {
	first := make(map[catalog.SeriesID]int64, len(ended))
	samples := make(map[catalog.SeriesID]int64, len(ended))
	low, high := ended[0].ID, ended[0].ID
	for _, e := range ended {
		first[e.ID], low, high = e.Last, min(low, e.ID), max(high, e.ID)
	}
	for _, f := range formsOf(append(w.runsIn(Always), Run{Form: AsChunks})) { // also of the runs just written
		text := "SELECT series_id, min(since), " + f.countSQL() + " FROM " + f.Table(w.database) +
			" WHERE series_id >= $1 AND series_id <= $2 AND " +
			"series_id IN (SELECT unnest($3::BIGINT[])) GROUP BY series_id"
		args := []any{int64(low), int64(high), int64sOf(slices.Collect(maps.Keys(first)))}
		err := w.conn.Query(w.ctx, text, args, func(chunk engine.DataChunk) error {
			since, counts := chunk.Int64s(1), chunk.Int64s(2)
			for row, id := range chunk.Int64s(0) {
				first[catalog.SeriesID(id)] = min(first[catalog.SeriesID(id)], since[row])
				samples[catalog.SeriesID(id)] += counts[row]
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	sealed := BySealedFile(w.runsIn(Always))
	for _, e := range ended {
		at := slices.IndexFunc(sealed, func(f FileRuns) bool { // Reading them would cost what all history does.
			return f.File.SeriesIn.Contains(int64(e.ID)) && f.File.Metrics.Contains(int64(w.active.MetricOf(e.ID)))
		})
		switch {
		case at >= 0: // Files and their runs are ascending by their first days.
			first[e.ID] = min(first[e.ID], sealed[at].Runs[0].span().From)
		case samples[e.ID] == 1:
			first[e.ID] = e.Last
		}
	}
	return first, nil
}

func int64sOf[T ~uint32](ids []T) []int64 {
	numbers := make([]int64, len(ids))
	for i, id := range ids {
		numbers[i] = int64(id)
	}
	return numbers
}
