package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"github.com/raftmetrics/raftmetrics/tests/bench/month"
)

// firstYearShape has the first views of the counters of refresh-year.
const firstYearShape = "first-year"

// firstYearPanels are each loaded after a restart without cached files.
var firstYearPanels = []month.Dashboard{month.YearIncrease, month.YearByDays, month.YearChart}

// measureFirstYear prints a table in which each version reads what it has archived. With -before, this version then
// takes over the other one's data, for a second table.
func measureFirstYear(ctx context.Context, o options, folder string, out io.Writer) (err error) {
	t := &refreshTrial{
		trial: trial{options: o, folder: filepath.Join(folder, firstYearShape), starters: o.singleNodes()},
	}
	if len(t.starters) == 0 || t.starters[0].name != "one" {
		return fmt.Errorf("-systems is %q, but the shape %s needs one", o.systems, firstYearShape)
	}
	archiving, err := t.chooseData(yearShape)
	if err != nil {
		return err
	}
	defer func() { //nolint:contextcheck // What was started ends in any case.
		t.closeBrowsers()
		err = errors.Join(err, t.wrong, t.stop(), os.RemoveAll(t.folder))
	}()
	if err := t.start(ctx); err != nil {
		return err
	}
	t.beginTable("archived-by-this-version")
	for _, p := range []phase{{"ingest", t.ingest}, archiving} {
		if err := t.runPhase(ctx, p); err != nil {
			return err
		}
	}
	if err := t.measureFirstViews(ctx, out); err != nil {
		return err
	}
	before := slices.IndexFunc(t.systems, func(s *system) bool { return s.before })
	if before < 0 {
		return nil
	}
	if err := t.systems[0].stop(); err != nil {
		return err
	}
	t.systems = slices.Delete(t.systems, 0, before) // The first starter now restarts the other version's node.
	t.starters = slices.Delete(t.starters, before, before+1)
	t.beginTable("archived-before")
	return t.measureFirstViews(ctx, out)
}

func (t *refreshTrial) beginTable(name string) {
	t.name, t.rows, t.measured = firstYearShape+"."+name, nil, map[string][][]float64{}
}

// measureFirstViews loads each panel -loads times, and compares it with Prometheus' engine.
func (t *refreshTrial) measureFirstViews(ctx context.Context, out io.Writer) error {
	defer t.printRatios(out)
	for i, d := range firstYearPanels {
		load := func(ctx context.Context) error {
			t.turn++
			return t.loadDashboard(ctx, d, t.incoming.End(), unvaried, "new query")
		}
		for range t.loads {
			if err := t.restartCold(ctx); err != nil {
				return err
			}
			name := fmt.Sprintf("%s.panel-%d.%d", t.name, i+1, t.turn)
			if err := t.profiled(ctx, name, t.systems, func() error { return load(ctx) }); err != nil {
				return err
			}
		}
		if err := t.checkTrue(ctx, d); err != nil {
			return err
		}
	}
	return nil
}
