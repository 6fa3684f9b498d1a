package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/prometheus/storage"

	"github.com/raftmetrics/raftmetrics/tests/bench/aged"
	"github.com/raftmetrics/raftmetrics/tests/bench/month"
	"github.com/raftmetrics/raftmetrics/tests/bench/scrape"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

const (
	refreshShape  = "refresh"
	podsShape     = "refresh-pods"
	yearShape     = "refresh-year"
	yearInS3Shape = "refresh-year-s3"
)

var refreshShapes = []string{refreshShape, podsShape, yearShape, yearInS3Shape}

// liveLoad is a history that continues while it is queried.
type liveLoad interface {
	Next() scrape.Request
	Extend(by time.Duration)
	End() time.Time
}

// phase is a part of a refreshTrial with its own profile and peak memory.
type phase struct {
	name string
	run  func(context.Context) error
}

// refreshTrial has dashboards (refreshpanels.go) of a history that continues until now: a month with an SLO rule
// (refreshrule.go), or replaced pods or an archived year (refreshaged.go). All systems have their default caches. They
// are measured in turn, and must have the same results.
type refreshTrial struct {
	trial
	name       string
	incoming   liveLoad
	dashboards []month.Dashboard
	truth      storage.Queryable // the samples of incoming, or nil
	stores     []*aged.Store     // by system, if the archive is in S3
	browsers   []*node.Client    // by system
	turn       int               // counts the loads of all dashboards
	rows       []string
	measured   map[string][][]float64 // by row and system
	wrong      error                  // the panels that differed; the run goes on, and then fails
}

// measureRefreshes prints a table each for one node, three nodes, and a node in a small container.
func measureRefreshes(ctx context.Context, o options, shape, folder string, out io.Writer) error {
	isPeer := func(s starter) bool { return s.name == "peer" }
	parts := []string{"one", "three", "small"}
	if o.chosen != "" {
		parts = strings.Split(o.chosen, ",")
	}
	for _, part := range parts {
		t := &refreshTrial{trial: trial{options: o}, name: shape + "." + part, measured: map[string][][]float64{}}
		t.folder = filepath.Join(folder, refreshShape)
		switch part {
		case "one":
			t.starters = o.singleNodes()
		case "three":
			t.starters = o.threeNodes()
		case "small":
			t.starters, t.memory = slices.DeleteFunc(o.singleNodes(), isPeer), "512m"
		default:
			return fmt.Errorf("-ask is %q, expected a comma list of one, three and small", o.chosen)
		}
		if len(t.starters) == 0 || isPeer(t.starters[0]) {
			return fmt.Errorf("-systems is %q, which leaves no node for the part %s", o.systems, part)
		}
		err := t.measure(ctx, shape)
		t.printRatios(out)
		//nolint:contextcheck // What was started ends in any case.
		err = errors.Join(err, t.wrong, t.stop(), os.RemoveAll(t.folder))
		for _, store := range t.stores {
			store.Close()
		}
		if err != nil {
			return fmt.Errorf("%s: %w", t.name, err)
		}
	}
	return nil
}

func (t *refreshTrial) measure(ctx context.Context, shape string) error {
	prepare, err := t.chooseData(shape)
	if err != nil {
		return err
	}
	if err := t.start(ctx); err != nil {
		return err
	}
	t.openBrowsers()
	defer t.closeBrowsers()
	err = t.runPhase(ctx, phase{"ingest", t.ingest})
	if err == nil && shape == podsShape { // A node that has ended series during the ingest would wait for an hour.
		err = t.restartCold(ctx)
	}
	if err != nil {
		return err
	}
	for _, p := range []phase{prepare, {"first-loads", t.loadFirst}, {"refreshes", t.refresh}} {
		if err := t.runPhase(ctx, p); err != nil {
			return err
		}
	}
	if err := t.checkReused(ctx); err != nil {
		return err
	}
	switch {
	case shape == yearShape || shape == yearInS3Shape:
		return t.measureStats(ctx)
	case shape == refreshShape && t.haproxy != "":
		return t.runPhase(ctx, phase{"balancer", t.measureBalancer})
	}
	return nil
}

// chooseData sets the history and the dashboards of a shape, and returns the phase that follows its ingest. The history
// leaves time for all phases, and does not end at a multiple of any step.
func (t *refreshTrial) chooseData(shape string) (phase, error) {
	end := time.Now().Add(-refreshSpan).Truncate(time.Minute).Add(-time.Second)
	if shape != refreshShape {
		return t.chooseAgedData(shape, end.Add(-time.Duration(t.rounds)*refreshInterval))
	}
	data := month.Scaled(t.seed, month.Span, end.Add(-ruleHours*time.Hour), t.scale)
	progress("loading %v", data)
	t.incoming, t.dashboards = data.Load(), month.Dashboards
	return phase{"rule", t.evaluateRule}, nil
}

func (t *refreshTrial) openBrowsers() {
	for _, s := range t.systems {
		t.browsers = append(t.browsers, node.NewClient(s.urls[0], browserConnections).WithTimeout(queryDurationMax))
	}
}

func (t *refreshTrial) closeBrowsers() {
	for _, browser := range t.browsers {
		browser.Close()
	}
	t.browsers = nil
}

func (t *refreshTrial) runPhase(ctx context.Context, p phase) error {
	began := time.Now()
	var peaks, residentPeaks []func() int64
	for _, s := range t.systems {
		peaks = append(peaks, watchHighest(ctx, 4*memoryPoll, s.anonymous))
		residentPeaks = append(residentPeaks, watchHighest(ctx, 4*memoryPoll, s.residentWithChildren))
	}
	err := t.profiled(ctx, t.name+"."+p.name, t.systems, func() error { return p.run(ctx) })
	for i, peak := range peaks {
		t.note(p.name+": peak anonymous MiB", i, float64(peak()/mebi))
		t.note(p.name+": peak RSS MiB", i, float64(residentPeaks[i]()/mebi))
	}
	if err != nil {
		return fmt.Errorf("%s: %w", p.name, err)
	}
	progress("%s: %s took %v", t.name, p.name, time.Since(began).Round(time.Second))
	return nil
}

func (t *refreshTrial) ingest(ctx context.Context) error {
	took, err := sendShape(ctx, source{t.incoming.Next, math.Inf(1)}, t.systems, t.connections)
	if err != nil {
		return err
	}
	for i := range took {
		t.note("ingest: CPU-seconds a million, settled", i, took[i].cpuSettled())
	}
	return nil
}

// advance sends the samples of some more time to all systems.
func (t *refreshTrial) advance(ctx context.Context, by time.Duration) error {
	t.incoming.Extend(by)
	queues := produce(ctx, source{t.incoming.Next, math.Inf(1)}, len(t.systems))
	return onAll(t.systems, func(i int, s *system) error {
		_, err := consume(ctx, s, queues[i], 1)
		if err == nil && s.peer { // It would show the samples seconds later, and that work could count for a query.
			_, err = s.get(ctx, "/internal/force_flush")
		}
		return err
	})
}

// flushNodes stands for the nodes' hourly flush. VictoriaMetrics is flushed with each advance.
func (t *refreshTrial) flushNodes(ctx context.Context) error {
	return onAll(t.systems, func(_ int, s *system) error {
		if s.peer {
			return nil
		}
		return s.settle(ctx)
	})
}

// note adds a measurement of a system to a row, which shows their mean.
func (t *refreshTrial) note(row string, system int, figure float64) {
	if t.measured[row] == nil {
		t.rows = append(t.rows, row)
		t.measured[row] = make([][]float64, len(t.systems))
	}
	t.measured[row][system] = append(t.measured[row][system], figure)
}

// printRatios prints the figures of the first system, and their ratios to those of each other one.
func (t *refreshTrial) printRatios(out io.Writer) {
	line := func(first string, cell func(system int) string) {
		_, _ = fmt.Fprintf(out, "| %s \t", first)
		for i := range t.systems {
			_, _ = fmt.Fprintf(out, "| %s \t", cell(i))
		}
		_, _ = fmt.Fprintln(out, "|")
	}
	line(t.name, func(i int) string {
		if i == 0 {
			return t.systems[i].name
		}
		return "ratio to " + t.systems[i].name
	})
	line("---", func(int) string { return "---" })
	for _, row := range t.rows {
		line(row, func(i int) string {
			switch all := t.measured[row]; {
			case all[i] == nil:
				return unknown
			case i == 0:
				return formatFigure(mean(all[i]))
			default:
				return compared(all, 0, i, mean)
			}
		})
	}
	_, _ = fmt.Fprintln(out)
}

func mean(figures []float64) float64 {
	var sum float64
	for _, figure := range figures {
		sum += figure
	}
	return sum / float64(len(figures))
}
