package memtable

import (
	"context"
	"fmt"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/ports/workload"
)

// adderPoints is the number of samples that are added at once.
const adderPoints = 2 * blockPoints

// adder adds the samples of a view to a builder, series by series.
type adder struct {
	ctx     context.Context //nolint:containedctx // lives for one AddTo
	view    *View
	builder *aggregate.Builder
	work    seriesBuffer
	parts   catalog.Parts
	times   []int64
	values  []float64
}

// series adds the samples of one series. It sorts and resolves them only if that matters.
func (a *adder) series(parts []part) error {
	if err := a.yield(workload.PerSeries + len(parts)); err != nil {
		return err
	}
	fold, err := a.view.Fold(a.builder, parts[0].series, &a.parts)
	if err != nil {
		return err
	}
	if a.view.query.Ordered() || marked(parts) || len(tombstonesFrom(a.view.dead, parts[0].last)) > 0 {
		points, _ := a.view.resolve(&a.work, parts)
		return a.points(fold, points)
	}
	for _, p := range parts {
		if err := p.column.each(a.view.from, a.view.to, func(points []Point) error {
			return a.points(fold, points)
		}); err != nil {
			return err
		}
	}
	return nil
}

// points adds those of points that lie in the view's span.
func (a *adder) points(fold *aggregate.Fold, points []Point) error {
	from, to := a.view.from, a.view.to
	for len(points) > 0 {
		piece := points[:min(len(points), adderPoints)]
		points = points[len(piece):]
		n := 0
		times, values := slices.Grow(a.times[:0], len(piece))[:len(piece)],
			slices.Grow(a.values[:0], len(piece))[:len(piece)]
		a.times, a.values = times, values
		for _, p := range piece {
			times[n], values[n] = p.At, p.Value
			if p.At >= from && p.At <= to {
				n++
			}
		}
		if err := fold.AddAll(times[:n], values[:n]); err != nil {
			return err
		}
		if err := a.yield(len(piece)); err != nil {
			return err
		}
	}
	return nil
}

func (a *adder) yield(work int) error {
	if err := workload.YieldUntil(a.ctx, work); err != nil {
		return fmt.Errorf("add samples in memory: %w", err)
	}
	return nil
}
