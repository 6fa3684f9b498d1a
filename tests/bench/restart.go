package main

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/bench/scrape"
)

// measureRestart sends the samples of the shape series, and measures only the start after a kill.
func measureRestart(ctx context.Context, o options, folder string, out io.Writer) error {
	chosen := o.singleNodes()
	if o.prometheus != "" {
		chosen = append(chosen, starter{"prometheus", startPrometheus})
	}
	for _, size := range o.sizes {
		scrapes := 1 + warmUpScrapes + o.knownScrapes(size)
		if err := o.withSystems(ctx, folder, chosen, func(t *trial) error {
			pods := scrape.NewPods(t.seed, 0, size/scrape.SeriesPerPod, scrapes, time.Now())
			if _, err := t.sendPods(ctx, pods.Scrapes(scrapes)); err != nil {
				return err
			}
			if err := t.checkPods(ctx, pods); err != nil {
				return err
			}
			all := t.newFigures()
			if err := t.restart(ctx, all); err != nil {
				return err
			}
			t.printFigures(out, fmt.Sprintf("%d active series, %d scrapes", size, scrapes),
				[]string{rowStartCPU, rowStartTime, rowStartMemory}, all)
			return t.check(ctx, pods.Checks())
		}); err != nil {
			return fmt.Errorf("%d series: %w", size, err)
		}
	}
	return nil
}
