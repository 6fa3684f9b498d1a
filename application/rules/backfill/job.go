package backfill

import (
	"context"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/write"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// job is the backfill of one recording rule.
type job struct {
	group    *rule.Group
	rule     *rule.Rule
	lookback time.Duration // how far back the rule reads
	reads    []string      // the metrics that it reads, if known
	known    bool
	from     metric.Timestamp // no evaluation is earlier

	// fillsOnly marks a rule that is only related to the requested ones. It adds results where existing has none.
	fillsOnly bool
	existing  storedTimes // around the current slice

	open map[string]metric.Series // the series in the last evaluation of the previous slice
	next map[string]metric.Series // the same for the current slice

	produced map[string]metric.Intervals // the results of the current slice, by series
}

// record stores the results of the rule in [at, end), with stale markers for series that end, and returns the number of
// samples.
func (j *job) record(ctx context.Context, b *Backfiller, at, end metric.Timestamp) (stored int, err error) {
	j.next = j.open
	j.produced = map[string]metric.Intervals{}
	first, last := j.group.Next((at - 1).Time()), j.group.Slot((end - 1).Time())
	if last.Before(first) {
		return 0, nil
	}
	j.next = map[string]metric.Series{}
	w := &writer{ctx: ctx, recorder: b.config.Recorder, job: j}
	began, ended := j.sampleTime(first), j.sampleTime(last)
	continued := map[string]bool{} // series that continue from the previous slice
	err = b.config.Engine.RecordRange(ctx, j.group, j.rule, first, last, func(c rule.SeriesResult) error {
		if len(c.Points) == 0 {
			return nil
		}
		key := c.Series.Key()
		j.produced[key] = spansOf(c.Points, j.group.Interval)
		c.Series = c.Series.Attach(&inbound.SeriesMemo{})
		continued[key] = c.Points[0].At == began
		if c.Points[len(c.Points)-1].At == ended {
			j.next[key] = c.Series
		}
		return j.write(w, c, ended)
	})
	if err != nil {
		return 0, err
	}
	for key, series := range j.open {
		if !continued[key] {
			if err := w.add(series, began, metric.StaleMarker); err != nil {
				return 0, err
			}
		}
	}
	return w.samples, w.flush()
}

// sampleTime returns the timestamp of the results of an evaluation.
func (j *job) sampleTime(at time.Time) metric.Timestamp {
	return metric.Timestamp(at.Add(-j.group.QueryOffset).UnixMicro())
}

// write writes a series, with a stale marker wherever it ends.
func (j *job) write(w *writer, c rule.SeriesResult, ended metric.Timestamp) error {
	interval := metric.Timestamp(j.group.Interval.Microseconds())
	for i, point := range c.Points {
		if err := w.add(c.Series, point.At, point.Value); err != nil {
			return err
		}
		for k, more := range point.More {
			if err := w.add(c.Series, point.At+metric.Timestamp(k+1), more); err != nil {
				return err
			}
		}
		after := point.At + interval
		if after <= ended && (i+1 == len(c.Points) || c.Points[i+1].At > after) {
			if err := w.add(c.Series, after, metric.StaleMarker); err != nil {
				return err
			}
		}
	}
	return nil
}

// writer stores samples in batches.
type writer struct {
	ctx      context.Context //nolint:containedctx // it lives as long as a call
	recorder inbound.Recorder
	job      *job
	batch    []metric.Observation
	samples  int
}

func (w *writer) add(series metric.Series, at metric.Timestamp, value float64) error {
	if w.job.existing.hasNear(series, at, metric.Timestamp(w.job.group.Interval.Microseconds())) {
		return nil
	}
	o, err := metric.NewRawObservationAt(series, at, value)
	if err != nil {
		return err
	}
	w.batch = append(w.batch, o)
	if len(w.batch) == metric.BatchSamplesMax {
		return w.flush()
	}
	return nil
}

func (w *writer) flush() error {
	if len(w.batch) == 0 {
		return nil
	}
	var rejections inbound.Rejections
	_, err := w.recorder.Record(w.ctx,
		inbound.RecordRequest{Observations: w.batch, Rule: write.KeepValues, Special: true, Rejections: &rejections})
	w.samples += len(w.batch) - len(rejections.Observations)
	w.batch = w.batch[:0]
	return err
}
