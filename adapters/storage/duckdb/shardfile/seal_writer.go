package shardfile

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"math"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/adapters/storage/chunk"
	"github.com/raftmetrics/raftmetrics/adapters/storage/daysum"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// sealedWriter fills a new sealed file, in one transaction of its connection. The caller must call close.
type sealedWriter struct {
	conn         *engine.Conn
	database     string
	samples      *runWriter
	series, days tableWriter
	sorter       Sorter
	hasher       *daysum.Hasher

	metrics map[catalog.MetricID]struct{}
	ids     metric.Interval
	keyed   map[catalog.SeriesID]struct{} // the series whose keys are written

	metric catalog.MetricID          // of totals
	totals map[archive.Day]*DayTotal // of the current run and metric
	before int64                     // the bytes of samples when totals began
}

// DayTotal describes the samples of one sealed run, metric and day.
type DayTotal struct {
	Metric         catalog.MetricID
	Day            archive.Day
	Samples, Bytes int64
	Digest         uint64 // see package daysum
}

func newSealedWriter(ctx context.Context, c *engine.Conn, database string) (*sealedWriter, error) {
	for _, t := range sealedTables {
		if err := c.Exec(ctx, "CREATE TABLE "+database+"."+t.name+" ("+t.columns+")"); err != nil {
			return nil, err
		}
	}
	if err := c.Exec(context.WithoutCancel(ctx), "BEGIN TRANSACTION"); err != nil {
		return nil, err
	}
	w := &sealedWriter{
		conn: c, database: database, samples: newRunWriter(ctx, c, database, FormatSealed),
		series:  tableWriter{ctx: ctx, conn: c, database: database, table: "series"},
		days:    tableWriter{ctx: ctx, conn: c, database: database, table: "days"},
		metrics: map[catalog.MetricID]struct{}{},
		ids:     metric.NoTime, keyed: map[catalog.SeriesID]struct{}{}, totals: map[archive.Day]*DayTotal{},
	}
	w.hasher = daysum.NewHasher(func(day archive.Day, hash uint64) { w.totals[day].Digest += hash })
	return w, nil
}

func (w *sealedWriter) weight() int64 { return w.samples.bytes() }

// add adds the chunks of the next series to the run like. A series that was removed has no key, and no digest.
func (w *sealedWriter) add(like Run, chunks []Chunk, key string) error {
	at, runs := chunks[0].Of, w.samples.runs
	isNewRun := len(runs) == 0 || runs[len(runs)-1].key() != like.key()
	if isNewRun || MetricAt(at) != w.metric {
		if err := w.endMetric(); err != nil {
			return err
		}
		w.metric = MetricAt(at)
		w.metrics[w.metric] = struct{}{}
	}
	if isNewRun {
		if err := w.samples.begin(like); err != nil {
			return err
		}
	}
	if err := w.addKey(at, key); err != nil {
		return err
	}
	w.hasher.Begin([]byte(key))
	defer w.hasher.End()
	return w.sorter.Each(chunks, func(s chunk.Samples) error {
		w.count(s)
		for i := 0; i < s.Len() && key != ""; i++ {
			w.hasher.Add(s.Times[i], s.Values[i])
		}
		return w.samples.add(at, s)
	})
}

func (w *sealedWriter) addKey(at Place, key string) error {
	id := SeriesAt(at)
	w.ids = w.ids.Hull(metric.Instant(int64(id)))
	if _, known := w.keyed[id]; known || key == "" {
		return nil
	}
	w.keyed[id] = struct{}{}
	if err := w.series.row(int64(id), metricAt(at)); err != nil {
		return err
	}
	w.series.blob([]byte(key))
	return nil
}

// count adds samples to the totals of their days.
func (w *sealedWriter) count(s chunk.Samples) {
	for s.Len() > 0 {
		day := archive.DayOf(metric.Timestamp(s.Times[0]))
		n := len(s.Between(s.Times[0], int64((day+1).Start())-1).Times)
		if w.totals[day] == nil {
			w.totals[day] = &DayTotal{}
		}
		w.totals[day].Samples += int64(n)
		s = s.Slice(n, s.Len())
	}
}

// endMetric writes the totals of the current run and metric. The days share its bytes by their samples.
func (w *sealedWriter) endMetric() error {
	if len(w.totals) == 0 {
		return nil
	}
	// The totals must add up to the weight, or a small file would seem to have dead rows after every rewrite.
	if err := cmp.Or(w.samples.write(), w.samples.hours.end(), w.samples.minutes.end()); err != nil {
		return err
	}
	run, bytes, samples := w.samples.runs[len(w.samples.runs)-1], w.weight()-w.before, int64(0)
	for _, t := range w.totals {
		samples += t.Samples
	}
	for _, day := range slices.Sorted(maps.Keys(w.totals)) {
		t := w.totals[day]
		share := int64(math.Ceil(float64(bytes) * float64(t.Samples) / float64(samples)))
		err := w.days.row(run.Gen, run.span().From, int64(w.metric), int64(day), t.Samples, share, int64(t.Digest))
		if err != nil {
			return err
		}
	}
	clear(w.totals)
	w.before = w.weight()
	return nil
}

// close commits and checkpoints the file unless something has failed. The result lacks the file's checksum and size.
func (w *sealedWriter) close(ctx context.Context, failed error) (*Sealed, []Run, error) {
	ctx = context.WithoutCancel(ctx)
	if failed == nil {
		failed = w.endMetric()
	}
	runs, failed := w.samples.close(failed)
	if failed = w.days.close(w.series.close(failed)); failed != nil {
		return nil, nil, errors.Join(failed, w.conn.Exec(ctx, "ROLLBACK"))
	}
	if err := w.conn.Exec(ctx, "COMMIT"); err != nil {
		return nil, nil, err
	}
	var metrics []metric.Interval
	for id := range w.metrics {
		metrics = append(metrics, metric.Instant(int64(id)))
	}
	file := &Sealed{Metrics: metric.Coalesce(metrics, 1), SeriesIn: w.ids, Weight: w.weight()}
	return file, runs, Checkpoint(ctx, w.conn, w.database)
}
