package parquet

import (
	"context"
	"math"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/archive"
)

// outlineConsumer is a query for which outlines may stand for samples.
type outlineConsumer interface {
	// prepare returns the targets that the query needs, and sets their standIn.
	prepare(targets []target) []target
	// needsSamples reports whether a prepared target has to be read from its samples file.
	needsSamples(t target) bool
	// add adds prepared targets of one day. Those that need samples are of p. The days ascend.
	add(ctx context.Context, p *part, targets []target) error
}

// outlineWalk is a walk forward that fetches no samples file in vain. It takes a day from monthly files if no target
// needs samples there.
type outlineWalk struct {
	*prefetcher
	selected   *selection // of one metric
	consumer   outlineConsumer
	usesMonths bool

	outlined [][]target // of the days that monthly files serve, ascending, until they are added
}

func (w *outlineWalk) run(ctx context.Context) (err error) {
	w.selected.exhaustive = true
	days := w.view.Versions
	if w.usesMonths {
		take := func(m monthly) (daySet, error) { return w.takeMonth(ctx, m) }
		if days, err = w.eachMonthly(ctx, &w.selected.within, take); err != nil {
			return err
		}
	}
	if err := w.withDays(days).walk(ctx, w.selected, forward, func(p *part, targets []target) error {
		if err := w.addOutlinedBefore(ctx, targets[0].day()); err != nil {
			return err
		}
		targets = w.consumer.prepare(targets)
		add := func(targets []target) error { return w.consumer.add(ctx, p, targets) }
		if !slices.ContainsFunc(targets, w.consumer.needsSamples) {
			return w.delayWithoutFile(targets, add)
		}
		return w.delayReading(ctx, p, targets, add)
	}); err != nil {
		return err
	}
	return w.addOutlinedBefore(ctx, math.MaxInt32)
}

// takeMonth puts the days of a month on which no target needs samples before those of later ones, and returns them.
func (w *outlineWalk) takeMonth(ctx context.Context, m monthly) (taken daySet, _ error) {
	present := m.metric(w.selected.only()).Days & m.covered
	if present == 0 {
		return m.covered, nil
	}
	files, err := w.monthPieces(ctx, m, w.selected.mask.name)
	if files == nil {
		return ^present, err
	}
	var outlined [][]target
	for _, v := range m.days.only(present) {
		var targets []target
		for _, pieces := range files {
			if targets, err = w.selected.appendTargets(targets, pieces[v.Day]); err != nil {
				return 0, monthObject(m.version).damaged(err)
			}
		}
		targets = w.consumer.prepare(targets)
		if slices.ContainsFunc(targets, w.consumer.needsSamples) {
			continue
		}
		taken |= 1 << (v.Day - m.days.first())
		if len(targets) > 0 {
			outlined = append(outlined, targets)
		}
	}
	w.outlined = append(outlined, w.outlined...)
	return taken | ^present, nil
}

// addOutlinedBefore adds the days of monthly files that come before a day.
func (w *outlineWalk) addOutlinedBefore(ctx context.Context, day archive.Day) error {
	add := func(targets []target) error { return w.consumer.add(ctx, nil, targets) }
	for ; len(w.outlined) > 0 && w.outlined[0][0].day() < day; w.outlined = w.outlined[1:] {
		if err := w.delayWithoutFile(w.outlined[0], add); err != nil {
			return err
		}
	}
	return nil
}
