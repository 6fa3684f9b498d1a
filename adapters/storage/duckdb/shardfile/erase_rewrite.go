package shardfile

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/storage/chunk"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// Individual samples are removed by rewriting the rest of their series and run, including the rollups. This preserves
// the order of the remaining samples.

// remainder is the samples of one series and run, some of which are removed.
type remainder struct {
	run     *Run
	chunks  []Chunk
	removed choice
}

// choice has the times at which a series loses samples. Both lists are ascending and disjoint.
type choice struct {
	spans   metric.Intervals
	sparing metric.Intervals // those of spans in which the samples with event IDs stay
}

// purpose says why samples are removed.
type purpose uint8

const (
	deleting    purpose = iota
	endingState         // of the cluster itself
	replacingSamples
)

// removeFrom removes samples from a source. choose receives the chunks of a series and returns what to remove.
// It does not read the windows between those of the source, which may have bad blocks.
func (e *eraser) removeFrom(from Source, choose func([]Chunk) (choice, error), why purpose) error {
	runs, windows := from.Runs, make([]metric.Interval, len(from.Runs))
	for i, r := range runs {
		windows[i] = r.span()
	}
	for _, adjacent := range metric.Coalesce(windows, 1) {
		from.Runs = RunsIn(runs, adjacent, math.MaxInt64)
		if err := e.removeFromAdjacent(from, choose, why); err != nil {
			return err
		}
	}
	return nil
}

func (e *eraser) removeFromAdjacent(from Source, choose func([]Chunk) (choice, error), why purpose) error {
	parts, _, err := from.Parts(e.ctx)
	for i := 0; i < len(parts) && err == nil; i++ {
		var left []remainder
		if left, err = e.remainders(parts[i], choose); err == nil {
			err = e.deleteSeries(left)
		}
		if err == nil {
			err = e.moveToHead(left, why)
		}
		if err == nil {
			err = e.rewrite(left)
		}
	}
	return err
}

// remainders returns those series and runs of a part that may lose samples.
func (e *eraser) remainders(part Source, choose func([]Chunk) (choice, error)) (left []remainder, err error) {
	series, err := part.Series(e.ctx)
	if err != nil {
		return nil, err
	}
	for _, all := range series {
		removed, err := choose(all)
		if err != nil {
			return nil, err
		}
		slices.SortFunc(all, func(a, b Chunk) int { return cmp.Or(cmp.Compare(a.Since, b.Since), compareLog(&a, &b)) })
		for _, chunks := range groupAdjacent(all, (*Chunk).run) {
			if slices.ContainsFunc(chunks, func(p Chunk) bool { return removed.spans.Overlaps(p.Interval) }) {
				left = append(left, remainder{run: e.runs[chunks[0].run()], chunks: chunks, removed: removed})
			}
		}
	}
	slices.SortStableFunc(left, func(a, b remainder) int { return compareRuns(*a.run, *b.run) })
	return left, nil
}

// deleteSeries deletes all samples and rollups of the series and runs of left that are in the head.
func (e *eraser) deleteSeries(left []remainder) error {
	type target struct{ table, time, window string }
	type keys struct{ metrics, series, gens, since, until []int64 }
	of := map[target]*keys{}
	for _, l := range left {
		if l.run.File != nil {
			continue
		}
		window, at := l.run.span(), l.chunks[0].Of
		targets := []target{{l.run.Form.Table(e.database), "since", "since"}}
		begin := fmt.Sprintf("bucket - (bucket %% %[1]d + %[1]d) %% %[1]d", l.run.Days*DayMicros)
		for _, r := range rollups {
			targets = append(targets, target{e.database + "." + r.table, "bucket", begin})
		}
		for _, t := range targets {
			k := cmp.Or(of[t], &keys{})
			k.metrics, k.series, k.gens = append(k.metrics, metricAt(at)), append(k.series,
				int64(SeriesAt(at))), append(k.gens, l.run.Gen)
			k.since, k.until, of[t] = append(k.since, window.From), append(k.until, window.To), k
		}
	}
	for t, k := range of {
		err := e.exec("DELETE FROM "+t.table+" WHERE metric_id BETWEEN $1 AND $2 AND "+t.time+
			" BETWEEN $3 AND $4 AND (series_id, gen, "+t.window+
			") IN (SELECT unnest($5::BIGINT[]), unnest($6::BIGINT[]), unnest($7::BIGINT[]))",
			slices.Min(k.metrics), slices.Max(k.metrics), slices.Min(k.since), slices.Max(k.until), k.series,
			k.gens, k.since)
		if err != nil {
			return err
		}
	}
	return nil
}

// rewrite writes the samples of left that are not being removed.
func (e *eraser) rewrite(left []remainder) (err error) {
	w := newRunWriter(e.ctx, e.conn, e.database, e.format)
	defer func() { _, err = w.close(err) }()
	var sorter Sorter
	var kept chunk.Samples
	for _, l := range left {
		if err := w.begin(*l.run); err != nil {
			return err
		}
		followsID := false
		err := sorter.Each(l.chunks, func(s chunk.Samples) error {
			kept.Reset()
			for i, at := range s.Times {
				instant, isID := metric.Instant(at), metric.IsEventIDPart(s.Values[i])
				if !l.removed.spans.Overlaps(instant) ||
					((isID || followsID) && l.removed.sparing.Overlaps(instant)) {
					kept.Add(at, s.Values[i])
				}
				followsID = isID
			}
			return errors.Join(e.countRemoved(l.run.key(), int64(s.Len()-kept.Len())), w.add(l.chunks[0].Of, kept))
		})
		if err != nil {
			return err
		}
	}
	return nil
}
