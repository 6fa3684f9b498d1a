package memtable

import (
	"context"
	"fmt"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/ports/workload"
)

const (
	// pointsPerCheck is the number of samples between two checks of the context: about 0.2 ms.
	pointsPerCheck = 1 << 16
	// adderPoints is the number of samples that are added at once.
	adderPoints = 2 * blockPoints
)

// adder adds the samples of a view to a builder, series by series.
type adder struct {
	ctx       context.Context //nolint:containedctx // lives for one AddTo
	view      *View
	builder   *aggregate.Builder
	unchecked int // samples since the last check of the context
	work      seriesBuffer
	parts     catalog.Parts
	times     []int64
	values    []float64
}

// series adds the samples of one series. It sorts and resolves them only if that matters.
func (a *adder) series(parts []part) error {
	workload.Yield(workload.PerSeries)
	fold, err := a.view.Fold(a.builder, parts[0].series, &a.parts)
	if err != nil {
		return err
	}
	if a.view.query.Ordered() || marked(parts) || len(tombstonesFrom(a.view.dead, parts[0].last)) > 0 {
		points, _ := a.view.resolve(&a.work, parts)
		return a.points(fold, points)
	}
	for _, p := range parts {
		a.unchecked++ // Many empty columns take time, too.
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
		workload.Yield(len(piece))
		a.unchecked += len(piece)
		if a.unchecked >= pointsPerCheck {
			a.unchecked = 0
			if a.ctx.Err() != nil {
				return fmt.Errorf("add samples in memory: %w", context.Cause(a.ctx))
			}
		}
	}
	return nil
}
