package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/bench/scrape"
	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

const (
	// generationAge is the time between two replacements of all pods.
	generationAge = 12 * time.Hour
	// endingWaitMax covers a few rounds in which a node ends idle series.
	endingWaitMax = 4 * time.Minute
	// endedTogetherMin is the number of idle series from which a shard ends them.
	endedTogetherMin = 1024
	// activeScrapes is how often the active pods are scraped.
	activeScrapes = 2
)

// The rows of the shape churn, besides those of restart.
const (
	rowRejected = "requests with rejected series"
	rowInMemory = "series in memory"
	rowFirstNew = "first new series after the start, ms"
	relative    = ", relative to none ended"
)

// measureChurn compares systems that have only active series with systems in which -ended series have ended before.
func measureChurn(ctx context.Context, o options, folder string, out io.Writer) error {
	for _, size := range o.sizes {
		var without []figures
		for _, ended := range []int{0, o.ended} {
			if err := o.withSystems(ctx, folder, o.singleNodes(), func(t *trial) error {
				all, err := t.measureChurn(ctx, size, ended)
				if err != nil {
					return err
				}
				rows := []string{
					rowRejected, rowInMemory, rowStartCPU, rowStartTime, rowStartMemory, rowFirstNew, rowDiskMiB,
				}
				if without != nil {
					rows = append(rows, t.addRatios(all, without, rowStartCPU, rowStartTime, rowStartMemory)...)
				}
				t.printFigures(out, fmt.Sprintf("%d active and %d ended series", size, ended), rows, all)
				without = all
				return nil
			}); err != nil {
				return fmt.Errorf("%d active and %d ended series: %w", size, ended, err)
			}
		}
	}
	return nil
}

// addRatios adds rows that divide figures by those without ended series, and returns their headings.
func (t *trial) addRatios(all, without []figures, rows ...string) (added []string) {
	for _, row := range rows {
		for i, s := range t.systems {
			if !s.peer {
				all[i][row+relative] = all[i][row] / without[i][row]
			}
		}
		added = append(added, row+relative)
	}
	return added
}

// measureChurn sends generations of pods with one sample a series, oldest first, and then the active pods.
func (t *trial) measureChurn(ctx context.Context, active, ended int) ([]figures, error) {
	all, now := t.newFigures(), time.Now()
	count, endedPods := active/scrape.SeriesPerPod, ended/scrape.SeriesPerPod
	for _, s := range t.systems {
		s.allowsRejections = true
	}
	var oldest *scrape.Pods
	for first := 0; first < endedPods; first += count {
		generationsLeft := (endedPods - first + count - 1) / count
		pods := scrape.NewPods(t.seed, first, min(count, endedPods-first), 1,
			now.Add(-time.Duration(generationsLeft)*generationAge))
		if _, err := t.sendPods(ctx, pods.Scrapes(1)); err != nil {
			return nil, err
		}
		if oldest == nil {
			oldest = pods
		}
		progress("%d of %d ended series are sent", min(first+count, endedPods)*scrape.SeriesPerPod, ended)
	}
	pods := scrape.NewPods(t.seed, endedPods, count, activeScrapes, now)
	if _, err := t.sendPods(ctx, pods.Scrapes(activeScrapes)); err != nil {
		return nil, err
	}
	complete := make([]bool, len(t.systems))
	for i, s := range t.systems {
		all[i][rowRejected], complete[i] = float64(s.rejected.Load()), s.rejected.Load() == 0
	}
	// A node ends idle series once an hour, and soon after a start. The restart stands for that hour, in which it would
	// also flush.
	if err := onAll(t.systems, func(_ int, s *system) error { return s.settle(ctx) }); err != nil {
		return nil, err
	}
	if err := errors.Join(t.stopSystems(), t.start(ctx)); err != nil {
		return nil, err
	}
	if err := onAll(t.systems, func(i int, s *system) error {
		if !s.peer && !s.before {
			all[i][rowInMemory] = s.awaitEnded(ctx, active)
		}
		if err := s.settle(ctx); err != nil {
			return err
		}
		data, _, err := s.disk()
		all[i][rowDiskMiB] = float64(data) / float64(mebi)
		return err
	}); err != nil {
		return nil, err
	}
	if err := t.restart(ctx, all); err != nil {
		return nil, err
	}
	for i, s := range t.systems {
		client := node.NewClient(s.urls[0], 1)
		sent := time.Now()
		err := writeOne(ctx, client, sent, 1)
		all[i][rowFirstNew] = float64(time.Since(sent)) / milliseconds
		client.Close()
		if err != nil {
			return nil, err
		}
	}
	checks := pods.Checks()
	if oldest != nil {
		checks = append(checks, oldest.Checks()...)
	}
	return all, onAll(t.systems, func(i int, s *system) error {
		if !complete[i] {
			return nil
		}
		return s.check(ctx, checks)
	})
}

// awaitEnded waits until a node has only about so many series in memory, or for endingWaitMax. It returns their number.
func (s *system) awaitEnded(ctx context.Context, active int) (inMemory float64) {
	for began := time.Now(); ; {
		text, err := s.get(ctx, "/metrics")
		inMemory = 0
		for line := range strings.Lines(text) {
			if strings.HasPrefix(line, "raftmetrics_shard_series{") {
				count, _ := strconv.ParseFloat(strings.Fields(line)[1], 64) // The node formats it.
				inMemory += count
			}
		}
		if err == nil && inMemory <= 1.05*float64(active) || time.Since(began) > endingWaitMax ||
			fleet.Pause(ctx, time.Second) != nil {
			return inMemory
		}
	}
}
