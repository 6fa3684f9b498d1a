package parquet

import (
	"context"
	"math/bits"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/workload"
)

// rateDaysMin is the number of whole days from which a rate can use an outline: one between two others.
const rateDaysMin = 3

// stepFolder folds the series of a query with steps, which needs one fold for each series. Files are read day by day,
// so the folds pause in between.
type stepFolder struct {
	*folder
	byKey   map[string]*aggregate.PausedFold
	inOrder []*aggregate.PausedFold
	// outlinedPieces is for a rate. It reaches from the start of each series' first piece that could be outlined to the
	// start of the last one. Those two are read as samples, since a rate needs the outer steps.
	outlinedPieces map[string]metric.Interval
}

// addSteps reads a month at a time, which bounds the outlines in memory.
func (f *folder) addSteps(ctx context.Context, s *selection) error {
	steps := &stepFolder{folder: f, byKey: map[string]*aggregate.PausedFold{}}
	s.exhaustive = true
	if err := steps.findOutlinedPieces(ctx, s); err != nil {
		return err
	}
	inRange, inMilliseconds := s.within, f.query.TakesCounters() && !f.query.NeedsExactTimes()
	if err := f.prefetching(func(files *prefetcher) error {
		for _, days := range archive.ByMonth(f.view.Versions) {
			s.within = inRange.Intersect(spanOf(days[0].Day).Hull(spanOf(days[len(days)-1].Day)))
			if s.within.IsEmpty() {
				continue
			}
			w := outlineWalk{prefetcher: files, selected: s, consumer: steps}
			w.usesMonths = inMilliseconds && f.countWholeDays(s, days) > 0
			if err := w.run(ctx); err != nil {
				return err
			}
		}
		return nil
	}); err != nil {
		return err
	}
	for _, paused := range steps.inOrder {
		if _, err := f.builder.Resume(paused); err != nil {
			return err
		}
	}
	return nil
}

// countWholeDays returns how many days lie in the range, and each in one window.
func (f *folder) countWholeDays(s *selection, days month) int {
	return bits.OnesCount64(uint64(days.where(func(day archive.Day) bool {
		return s.within.Covers(spanOf(day)) && f.inOneWindow(spanOf(day))
	})))
}

// findOutlinedPieces walks over the series files, if the query is a rate of enough days.
func (f *stepFolder) findOutlinedPieces(ctx context.Context, s *selection) error {
	if !f.query.TakesCounters() || !f.query.HasTimeline() {
		return nil
	}
	wholeDays := 0
	for _, days := range archive.ByMonth(f.view.Versions) {
		wholeDays += f.countWholeDays(s, days)
	}
	if wholeDays < rateDaysMin {
		return nil
	}
	const entryBytes = 64
	f.outlinedPieces = map[string]metric.Interval{}
	return f.walk(ctx, s, forward, func(_ *part, targets []target) error {
		for i := range targets {
			t := &targets[i]
			if !f.mayUseOutline(t) {
				continue
			}
			starts, isKnown := f.outlinedPieces[t.Key]
			if !isKnown {
				starts.From = t.first
				if err := f.memory.Take(entryBytes + int64(len(t.Key))); err != nil {
					return err
				}
			}
			starts.To = t.first
			f.outlinedPieces[t.Key] = starts
		}
		return nil
	})
}

// mayUseOutline reports whether a target has an outline that is exact for the query. With stale markers, the time of
// the first finite sample is known only in milliseconds.
func (f *stepFolder) mayUseOutline(t *target) bool {
	if t.outline == "" || t.byRecord || (f.query.NeedsExactTimes() && t.hasOtherValues()) {
		return false
	}
	return f.isWhole(t, t.times()) && !t.series.Tags().IsDelta()
}

func (f *stepFolder) prepare(targets []target) []target {
	if !f.query.TakesCounters() {
		return targets
	}
	for i := range targets {
		t := &targets[i]
		starts, isKnown := f.outlinedPieces[t.Key]
		isInner := isKnown && starts.From < t.first && t.first < starts.To
		if (isInner || !f.query.HasTimeline()) && f.mayUseOutline(t) {
			t.standIn = t.parseOutline()
		}
	}
	return targets
}

func (f *stepFolder) needsSamples(t target) bool { return t.standIn == nil }

// add relies on the pieces of one series being in different parts, unless all of them are outlined.
func (f *stepFolder) add(ctx context.Context, p *part, targets []target) error {
	sampled := targets[:0]
	for _, t := range targets {
		if t.standIn == nil {
			sampled = append(sampled, t)
			continue
		}
		if err := workload.YieldUntil(ctx, workload.PerSeries); err != nil {
			return err
		}
		if err := f.resume(&t, func(fold *aggregate.Fold) error { return fold.AddCounter(counterOf(&t)) }); err != nil {
			return err
		}
	}
	if len(sampled) == 0 {
		return nil
	}
	return f.samples(ctx, p, sampled, func(t *target, times []int64, values []float64) error {
		return f.resume(t, func(fold *aggregate.Fold) error { return fold.AddAll(times, values) })
	})
}

// counterOf returns the summary of an outlined target. An outline has the millisecond of each sample, and the piece of
// a day has the exact times of its ends.
func counterOf(t *target) aggregate.CounterSummary {
	times := t.standIn.Times
	return aggregate.CounterSummary{
		First:  metric.Timestamp(max(times[0], t.first)),
		Last:   min(metric.Timestamp(times[len(times)-1]).MillisecondEnd(), metric.Timestamp(t.last)),
		Values: t.standIn.Values, Total: t.total,
	}
}

// resume calls add with the fold of a target's series.
func (f *stepFolder) resume(t *target, add func(*aggregate.Fold) error) (err error) {
	var fold *aggregate.Fold
	paused := f.byKey[t.Key]
	if paused != nil {
		fold, err = f.builder.Resume(paused)
	} else if err = f.memory.Take(seriesBytes + int64(len(t.Key))); err == nil {
		paused = &aggregate.PausedFold{}
		f.byKey[t.Key], f.inOrder = paused, append(f.inOrder, paused)
		fold, err = f.builder.Fold(t.series)
	}
	if err != nil {
		return err
	}
	err = add(fold)
	*paused = fold.Pause()
	return err
}
