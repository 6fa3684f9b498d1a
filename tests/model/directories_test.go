package model

import (
	"context"
	"slices"
	"time"

	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/oracle"
	"github.com/raftmetrics/raftmetrics/tests/support/promblock"
)

// importHistory imports a data directory of Prometheus, with new samples and corrections, and then again.
func (w *world) importHistory() error {
	p := pick(w, remoteWrite, histograms)
	rows := w.open(p.kind, append(p.draw(w, 20), w.some(w.samples[p.kind])...))
	if len(rows) == 0 {
		return errSkip
	}
	for i := range rows {
		rows[i].Value = w.value()
	}
	for range 2 {
		if err := w.perform(w.reachOfHistory(rows), w.historyImport(p.kind, rows)); err != nil {
			return err
		}
	}
	return w.audit(p.kind)
}

// reachOfHistory returns what an import needs. It lists the delta series of its hours, and a listing looks back five
// minutes, which from the first hour of the shards is in the archive.
func (w *world) reachOfHistory(rows []oracle.Sample) reach {
	secondHour := w.droppedBefore().Add(time.Hour)
	return reach(slices.ContainsFunc(rows, func(s oracle.Sample) bool { return s.At.Before(secondHour) }))
}

// overlapHistories imports overlapping directories while samples are replaced and deleted.
func (w *world) overlapHistories() error {
	s := w.newStage(oracle.Counter, hosts, 30)
	for i, row := range s.pool {
		s.pool[i].At = row.At.Truncate(time.Millisecond)
	}
	importHistory := func(s *stage) *edit { return w.historyImport(oracle.Counter, s.rows()) }
	return w.overlap([]*stage{s},
		s.client(2, importHistory),
		s.client(2, importHistory),
		s.client(6, (*stage).deleteRange, (*stage).writeLines, (*stage).read),
	)
}

// historyImport imports one of the rows of each cell. The metric must have one sample in a millisecond at most.
func (w *world) historyImport(kind oracle.Kind, rows []oracle.Sample) *edit {
	rows = lastOfEachCell(rows).samples()
	directory := w.writeFile(w.unique("history"), "") + ".d"
	e := w.importing(&edit{name: "history", kind: kind, mode: replacing}, rows, directory)
	err := promblock.Write(w.ctx, directory, func(a storage.Appender) error {
		for _, s := range rows {
			if err := appendSample(a, kind, s); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		e.send = func(context.Context, *node.Client) (outcome, error) { return outcome{}, err }
	}
	return e
}

func appendSample(a storage.Appender, kind oracle.Kind, s oracle.Sample) (err error) {
	series := labels.FromStrings("__name__", string(kind), "host", s.Host)
	if kind != latency {
		_, err = a.Append(0, series, s.At.UnixMilli(), s.Value)
		return err
	}
	_, err = a.AppendHistogram(0, series, s.At.UnixMilli(), &histogram.Histogram{
		Schema: 1, Count: uint64(s.Value), Sum: 1,
		PositiveSpans: []histogram.Span{{Offset: 1, Length: 1}}, PositiveBuckets: []int64{int64(s.Value)},
	}, nil)
	return err
}
