package parquet

import (
	"context"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
)

// addSteps folds the series of a query with steps, which needs one fold for each series. Files are read day by day, so
// the folds pause in between.
func (f *folder) addSteps(ctx context.Context, s *selection) error {
	s.exhaustive = true
	byKey := map[string]*aggregate.PausedFold{}
	var inOrder []*aggregate.PausedFold
	add := func(t *target, times []int64, values []float64) (err error) {
		var fold *aggregate.Fold
		paused := byKey[t.Key]
		if paused != nil {
			fold, err = f.builder.Resume(paused)
		} else if err = f.memory.Take(seriesBytes + int64(len(t.Key))); err == nil {
			paused = &aggregate.PausedFold{}
			byKey[t.Key], inOrder = paused, append(inOrder, paused)
			fold, err = f.builder.Fold(t.series)
		}
		if err != nil {
			return err
		}
		err = fold.AddAll(times, values)
		*paused = fold.Pause()
		return err
	}
	if err := f.prefetching(func(samples *prefetcher) error {
		return f.walk(ctx, s, forward, func(p *part, targets []target) error {
			return samples.delaySamples(ctx, p, targets, add)
		})
	}); err != nil {
		return err
	}
	for _, paused := range inOrder {
		if _, err := f.builder.Resume(paused); err != nil {
			return err
		}
	}
	return nil
}
