package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/bench/scrape"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// The rows of the shape series.
const (
	rowNew      = "a new series, CPU µs"
	rowKnown    = "a known sample, CPU µs"
	rowFlat     = "the same, relative to the first size"
	rowCores    = "cores at a scrape interval of 15 s"
	rowPeak     = "peak MiB"
	rowLabels   = "label names, CPU ms"
	rowValues   = "a label's values, CPU ms"
	rowDisk     = "bytes a sample on disk, with the index"
	rowDiskMiB  = "MiB on disk"
	listedLabel = "namespace"
)

// measureSeries scrapes so many active series in turn, lists their labels, and restarts the systems after a kill.
func measureSeries(ctx context.Context, o options, folder string, out io.Writer) error {
	var first []figures
	for _, size := range o.sizes {
		if err := o.withSystems(ctx, folder, o.singleNodes(), func(t *trial) error {
			all, err := t.measureSeries(ctx, size)
			if err != nil {
				return err
			}
			if first == nil {
				first = all
			}
			for i, s := range t.systems {
				if !s.peer {
					all[i][rowFlat] = all[i][rowKnown] / first[i][rowKnown]
				}
			}
			t.printFigures(out, fmt.Sprintf("%d active series, %d scrapes", size, 1+warmUpScrapes+o.knownScrapes(size)),
				[]string{
					rowNew, rowKnown, rowFlat, rowCores, rowPeak, rowLabels, rowValues, rowStartCPU, rowStartTime,
					rowStartMemory, rowDisk, rowDiskMiB,
				}, all)
			return nil
		}); err != nil {
			return fmt.Errorf("%d series: %w", size, err)
		}
	}
	return nil
}

func (t *trial) measureSeries(ctx context.Context, size int) ([]figures, error) {
	all, known := t.newFigures(), t.knownScrapes(size)
	scrapes := 1 + warmUpScrapes + known
	pods := scrape.NewPods(t.seed, 0, size/scrape.SeriesPerPod, scrapes, time.Now())
	for _, phase := range []struct {
		name, row string
		scrapes   int
	}{{"new", rowNew, 1}, {"warm-up", "", warmUpScrapes}, {"known", rowKnown, known}} {
		if err := t.profiled(ctx, fmt.Sprint("series-", size, "-", phase.name), t.systems, func() error {
			costs, err := t.sendPods(ctx, pods.Scrapes(phase.scrapes))
			for i, s := range t.systems {
				all[i][phase.row] = costs[i]
				progress("%d series, %s, %s: %.2f µs of CPU time a sample", size, phase.name, s.name, costs[i])
			}
			return err
		}); err != nil {
			return nil, err
		}
	}
	for i, s := range t.systems {
		memory, err := node.MemoryOf(s.pids...)
		if err != nil {
			return nil, err
		}
		all[i][rowPeak], all[i][rowCores] = float64(memory.Peak/mebi), all[i][rowKnown]*float64(size)/scrapeSeconds/1e6
	}
	if err := t.checkPods(ctx, pods); err != nil {
		return nil, err
	}
	if err := t.measureListings(ctx, all); err != nil {
		return nil, err
	}
	if err := t.restart(ctx, all); err != nil {
		return nil, err
	}
	if err := t.check(ctx, pods.Checks()); err != nil {
		return nil, fmt.Errorf("after a kill: %w", err)
	}
	return all, onAll(t.systems, func(i int, s *system) error {
		if err := s.settle(ctx); err != nil {
			return err
		}
		data, _, err := s.disk()
		all[i][rowDisk], all[i][rowDiskMiB] = float64(data)/float64(size*scrapes), float64(data)/float64(mebi)
		return err
	})
}

// measureListings measures the median CPU time of listing all label names, and all values of one label.
func (t *trial) measureListings(ctx context.Context, all []figures) error {
	paths := map[string]string{rowLabels: "/api/v1/labels", rowValues: "/api/v1/label/" + listedLabel + "/values"}
	for row, path := range paths {
		for i, s := range t.systems {
			costs := make([]time.Duration, t.rounds)
			for round := range costs {
				before := s.cpu()
				if _, err := s.get(ctx, path); err != nil {
					return fmt.Errorf("%s: %w", s.name, err)
				}
				costs[round] = s.cpu() - before
			}
			slices.Sort(costs)
			all[i][row] = float64(costs[len(costs)/2]) / milliseconds
		}
	}
	return nil
}
