package parquet

import (
	"context"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/rangefunc"
)

// computeSteps reads the days once, in order. The parts of the query take turns, so that the files which they share are
// still in the cache.
func (a *Archive) computeSteps(ctx context.Context, view archive.View, q rangefunc.Query) (rangefunc.Result, error) {
	stream := rangefunc.NewStream(q, func() error { return context.Cause(ctx) })
	defer stream.Close()
	if err := a.newReader(view).prefetching(func(f *prefetcher) error {
		for days := range slices.Chunk(view.Versions, lookaheadMax) {
			turn := spanOf(days[0].Day).Hull(spanOf(days[len(days)-1].Day))
			for i, selector := range q.Samples().Selectors() {
				feed := feeder{prefetcher: f, stream: stream, index: i, selector: selector, day: archive.DayMin}
				if err := feed.read(ctx, turn); err != nil {
					return err
				}
			}
		}
		return nil
	}); err != nil {
		return nil, err
	}
	return stream.Result()
}

// feeder passes the samples of one part of a query to a stream.
type feeder struct {
	*prefetcher
	stream   *rangefunc.Stream
	index    int
	selector rawdata.Selector
	day      archive.Day // of the last samples
}

func (f *feeder) read(ctx context.Context, within metric.Interval) error {
	if f.stream.IsRejected(f.index) {
		return nil
	}
	s := f.selection(f.selector.Metric, f.selector.Matchers, f.selector.Range.Interval().Intersect(within))
	s.exhaustive = true
	return f.walk(ctx, s, forward, func(p *part, targets []target) error {
		if f.stream.IsRejected(f.index) {
			s.within = metric.NoTime
			return nil
		}
		targets = slices.DeleteFunc(targets, func(t target) bool { return !t.overlaps(f.selector.Windows) })
		add := func(targets []target) error { return f.add(ctx, p, targets) }
		if !slices.ContainsFunc(targets, f.needsSamples) {
			return f.delayWithoutFile(targets, add)
		}
		return f.delayReading(ctx, p, targets, add)
	})
}

// needsSamples reports whether the total of a target cannot stand for its samples.
func (f *feeder) needsSamples(t target) bool {
	return !f.stream.TakesTotal(f.index, t.total) || t.hasOtherValues() || !t.spans.Covers(t.times()) ||
		len(t.deleted) > 0
}

func (f *feeder) add(ctx context.Context, p *part, targets []target) error {
	if f.stream.IsRejected(f.index) {
		return nil
	}
	if day := archive.DayOf(metric.Timestamp(targets[0].first)); day != f.day {
		f.day = day
		if err := f.stream.Advance(f.index, day.Start()); err != nil {
			return err
		}
	}
	sampled := targets[:0]
	for _, t := range targets {
		if f.needsSamples(t) {
			sampled = append(sampled, t)
		} else if err := f.stream.AppendTotal(f.index, t.series, t.times(), t.total); err != nil {
			return err
		}
	}
	return f.samples(ctx, p, sampled, func(t *target, times []int64, values []float64) error {
		return f.stream.Append(f.index, t.series, times, values)
	})
}
