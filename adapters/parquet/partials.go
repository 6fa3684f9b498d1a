package parquet

import (
	"context"
	"errors"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// ArchivePartials implements outbound.ArchiveReader.
func (a *Archive) ArchivePartials(ctx context.Context, view archive.View, q aggregate.Query) (aggregate.Table, error) {
	f := &folder{
		reader: a.newReader(view), query: q, builder: aggregate.NewBuilder(q),
		memory: outbound.NewMemoryScope(q.MemoryBudget()), window: metric.NoTime,
	}
	defer f.memory.Release()
	var err error
	switch s := f.selection(q.Metric(), q.Matchers(), q.Range().Interval()); {
	case q.NeedsLead():
		err = errLead
	case q.OnlyNewest():
		err = f.addNewest(ctx, s)
	case q.HasSteps():
		err = f.addSteps(ctx, s)
	default:
		if err = f.addWholeDays(ctx, s); err == nil {
			err = f.addParts(ctx, s)
		}
	}
	if err != nil {
		return aggregate.Table{}, err
	}
	table := f.builder.Table()
	table.SeriesKnown = len(table.Groups) > 0
	return table, nil
}

var errLead = errors.New("the archive was asked for the step that leads into a range")

// folder adds what a query selects to a table.
type folder struct {
	*reader
	query   aggregate.Query
	builder *aggregate.Builder
	memory  *outbound.MemoryScope // for the state of each series
	window  metric.Interval       // the last one that inOneWindow looked up
}

// addParts walks over the days. Hours and samples are queued separately, because the hours of a part decide whether its
// samples are needed.
func (f *folder) addParts(ctx context.Context, s *selection) error {
	s.exhaustive = true
	return f.prefetching(func(samples *prefetcher) error {
		return f.prefetching(func(hours *prefetcher) error {
			return f.walk(ctx, s, forward, func(p *part, targets []target) error {
				return f.addPart(ctx, p, targets, queues{hours: hours, samples: samples})
			})
		})
	})
}

type queues struct{ hours, samples *prefetcher }

// addPart adds each target from the coarsest data that is exact: its total, its hours, or its samples.
func (f *folder) addPart(ctx context.Context, p *part, targets []target, q queues) (err error) {
	if f.query.Ordered() || len(f.query.Detail().Measures()) > 0 {
		return q.samples.delaySamples(ctx, p, targets, f.addSamples)
	}
	if targets, err = f.addTotals(targets); err != nil {
		return err
	}
	if w := f.query.Window(); !w.IsZero() && w.Width() < hourMicros {
		return q.samples.delaySamples(ctx, p, targets, f.addSamples)
	}
	return q.hours.delay(ctx, p.Hours, targets, func(targets []target) error {
		rest, err := f.addHours(ctx, p, targets)
		if err != nil {
			return err
		}
		return q.samples.delaySamples(ctx, p, rest, f.addSamples)
	})
}

func (f *folder) addSamples(t *target, times []int64, values []float64) error {
	fold, err := f.builder.Fold(t.series)
	if err != nil {
		return err
	}
	return fold.AddAll(times, values)
}

// addTotals returns the targets for which the total is not enough.
func (f *folder) addTotals(targets []target) ([]target, error) {
	rest := targets[:0]
	for _, t := range targets {
		enough := t.total.Count() == 0
		if !enough && f.isWhole(&t, t.times()) {
			fold, err := f.builder.Fold(t.series)
			if err == nil {
				enough, err = fold.AddBucket(metric.Timestamp(t.first), t.total)
			}
			if err != nil {
				return nil, err
			}
		}
		if !enough {
			rest = append(rest, t)
		}
	}
	return rest, nil
}

// addHours returns the targets with those of their spans for which the hours are not enough.
func (f *folder) addHours(ctx context.Context, p *part, targets []target) (rest []target, err error) {
	err = f.hours(ctx, p, targets, func(t *target, hours []rollup) error {
		fold, err := f.builder.Fold(t.series)
		if err != nil {
			return err
		}
		for i := range hours {
			extent := t.times().Intersect(metric.Interval{From: hours[i].start, To: hours[i].start + hourMicros - 1})
			if f.isWhole(t, extent) {
				if enough, err := fold.AddBucket(extent.First(), hours[i].partial); err != nil {
					return err
				} else if enough {
					continue
				}
			}
			open := t.spans.Intersect(extent)
			if n := len(rest); n > 0 && rest[n-1].piece == t.piece {
				rest[n-1].spans = append(rest[n-1].spans, open...)
			} else if len(open) > 0 {
				rest = append(rest, target{piece: t.piece, candidate: t.candidate, spans: open, deleted: t.deleted})
			}
		}
		return nil
	})
	return rest, err
}

// isWhole reports whether all samples of a target in extent count, and lie in one window.
func (f *folder) isWhole(t *target, extent metric.Interval) bool {
	return f.inOneWindow(extent) && t.spans.Covers(extent) && len(t.deleted.in(extent)) == 0
}

func (f *folder) inOneWindow(extent metric.Interval) bool {
	if !f.window.Contains(extent.From) {
		f.window = metric.AllTime
		if w := f.query.Window(); !w.IsZero() {
			start := w.Start(extent.First())
			f.window = metric.Between(start, w.End(start)-1)
		}
	}
	return f.window.Covers(extent)
}

func (f *folder) addNewest(ctx context.Context, s *selection) error {
	const keyBytes = 48 // in a map
	added := map[string]bool{}
	wanted := func(key string) bool { return !added[key] }
	return f.eachNewest(ctx, s, f.query, wanted, func(t *target, newest point) error {
		added[t.Key] = true
		if err := f.memory.Take(int64(len(t.Key)) + keyBytes); err != nil {
			return err
		}
		fold, err := f.builder.Fold(t.series)
		if err != nil {
			return err
		}
		return fold.Add(metric.Timestamp(newest.at), newest.value)
	})
}
