package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/bench/scrape"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// cardinalityShapes measure many series or events, most at every size of -series. They are not part of -shapes all.
var cardinalityShapes = []struct {
	name    string
	measure func(ctx context.Context, o options, folder string, out io.Writer) error
}{
	{"series", measureSeries},
	{"restart", measureRestart},
	{"churn", measureChurn},
	{"events", measureEvents},
	{"shuffled", measureShuffled},
	{"otlp", measureOTLP},
	{"quotient", measureQuotient},
	{"shop", measureShop},
	{"shares", measureShares},
	{"ended-hosts", measureEndedHosts},
	{"archived-counters", measureArchivedCounters},
	{"periods", measurePeriods},
	{"pressure", measurePressure},
	{"soak", measureSoak},
}

const (
	// warmUpScrapes follow the first one before series count as known.
	warmUpScrapes = 1
	// knownSamplesMin makes small sizes get more scrapes than -scrapes, so that their cost can be measured.
	knownSamplesMin = 1_000_000
	// scrapeSeconds is the interval at which CPU time is converted to cores.
	scrapeSeconds = 15
)

// parseSizes reads the value of -series.
func parseSizes(text string) (sizes []int, err error) {
	for field := range strings.SplitSeq(text, ",") {
		size, err := strconv.Atoi(field)
		if err != nil || size < scrape.SeriesPerPod || size%scrape.SeriesPerPod != 0 {
			return nil, fmt.Errorf("%q is not a positive multiple of %d", field, scrape.SeriesPerPod)
		}
		sizes = append(sizes, size)
	}
	return sizes, nil
}

// knownScrapes returns how many scrapes of known series are measured.
func (o options) knownScrapes(series int) int { return max(o.scrapes, knownSamplesMin/series) }

// singleNodes returns the starters of the chosen systems that are one process.
func (o options) singleNodes() []starter {
	return slices.DeleteFunc(starters(o), func(s starter) bool { return s.name == "three" })
}

// threeNodes returns the starters of the chosen systems, with three nodes of each chosen version of the server.
func (o options) threeNodes() (chosen []starter) {
	for _, s := range starters(o) {
		switch s.name {
		case "one":
			s = starter{"three", startThree}
		case "before":
			s = starter{"three-before", startThreeBefore}
		}
		if !slices.ContainsFunc(chosen, func(c starter) bool { return c.name == s.name }) {
			chosen = append(chosen, s)
		}
	}
	return chosen
}

// withSystems starts systems with default options in a new folder, calls use, and removes everything.
func (o options) withSystems(ctx context.Context, folder string, chosen []starter, use func(*trial) error) error {
	o.peerFlags = []string{"-search.latencyOffset=1ms"}
	t := &trial{options: o, folder: filepath.Join(folder, "pods"), starters: chosen}
	err := t.start(ctx)
	if err == nil {
		err = use(t)
	}
	return errors.Join(err, t.stop(), os.RemoveAll(t.folder)) //nolint:contextcheck // what was started ends in any case
}

// figures are the results of one system, by the heading of their row.
type figures map[string]float64

// newFigures returns empty figures for each system.
func (t *trial) newFigures() []figures {
	all := make([]figures, len(t.systems))
	for i := range all {
		all[i] = figures{}
	}
	return all
}

// sendPods sends requests to all systems as fast as they take them. It returns the CPU time that each has used per
// sample, in microseconds, including the work that it does afterwards until it is idle.
func (t *trial) sendPods(ctx context.Context, next func() scrape.Request) ([]float64, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	queues, costs := produce(ctx, source{next, 1}, len(t.systems)), make([]float64, len(t.systems))
	return costs, onAll(t.systems, func(i int, s *system) error {
		before := s.cpu()
		samples, err := consume(ctx, s, queues[i], t.connections)
		if err != nil {
			cancel()
			return err
		}
		err = s.awaitIdle(ctx)
		costs[i] = float64((s.cpu() - before).Microseconds()) / float64(max(samples, 1))
		return err
	})
}

// checkPods compares query results of all systems with what was sent.
func (t *trial) checkPods(ctx context.Context, pods *scrape.Pods) error {
	if peer := t.peer(); peer >= 0 { // It shows samples only after a flush.
		if err := t.systems[peer].settle(ctx); err != nil {
			return err
		}
	}
	return t.check(ctx, pods.Checks())
}

// The rows that restart measures.
const (
	rowStartCPU    = "start, CPU-seconds"
	rowStartTime   = "start, seconds until ready"
	rowStartMemory = "MiB after the start, anonymous"
)

// restart kills the systems and measures their start, one at a time.
func (t *trial) restart(ctx context.Context, all []figures) error {
	for i, s := range t.systems {
		if err := syscall.Kill(s.pids[0], syscall.SIGKILL); err != nil {
			return fmt.Errorf("kill %s: %w", s.name, err)
		}
		_ = s.stop() // It reports the kill.
		began := time.Now()
		started, err := t.starters[i].start(ctx, t.options, s.folder)
		if err != nil {
			t.systems = slices.Delete(t.systems, i, i+1)
			return err
		}
		t.systems[i], all[i][rowStartTime] = started, time.Since(began).Seconds()
		if err := started.awaitIdleAfterStart(ctx); err != nil {
			return err
		}
		memory, err := node.MemoryOf(started.pids...)
		if err != nil {
			return err
		}
		all[i][rowStartCPU], all[i][rowStartMemory] = started.cpu().Seconds(), float64(memory.Anon)/float64(mebi)
	}
	return nil
}

// printFigures prints a table with a column for each system but the peer. A cell has the ratio to the peer, if that has
// the row, and both figures behind it.
func (t *trial) printFigures(out io.Writer, title string, rows []string, all []figures) {
	peer := t.peer()
	line := func(first string, cell func(i int) string) {
		_, _ = fmt.Fprintf(out, "| %s \t", first)
		for i := range t.systems {
			if i != peer || len(t.systems) == 1 {
				_, _ = fmt.Fprintf(out, "| %s \t", cell(i))
			}
		}
		_, _ = fmt.Fprintln(out, "|")
	}
	line(title, func(i int) string { return t.systems[i].name })
	line("---", func(int) string { return "---" })
	for _, row := range rows {
		line(row, func(i int) string {
			against := peer
			if _, has := all[i][row]; !has {
				return unknown
			}
			if peer >= 0 && all[peer][row] == 0 {
				against = -1
			}
			return compared(all, i, against, func(f figures) float64 { return f[row] })
		})
	}
	_, _ = fmt.Fprintln(out)
}
