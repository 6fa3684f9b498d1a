// Package differential gives a real Prometheus and real nodes the same random edits, and compares what they monitor.
package differential

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"sync/atomic"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

var (
	referenceFlag = flag.String("reference", "", "the Prometheus that tests/build-prometheus.sh has built")
	clustersFlag  = flag.Int("clusters", 3, "seeds that run side by side")
	stepsFlag     = flag.Int("steps", 6, "steps of a seed")
	durationFlag  = flag.Duration("duration", 0, "begin no step after this time; 0: 100 s, times CASES")
	continueFlag  = flag.Bool("continue", false, "after a finding, go on with the next seed")
	patienceFlag  = flag.Duration("patience", 8*time.Minute, "how long anything that must happen may take")
)

func TestMain(m *testing.M) {
	flag.Parse()
	if *referenceFlag == "" {
		os.Exit(m.Run()) // The test is skipped, and needs no server.
	}
	os.Exit(nodetest.Run(m))
}

func TestEditsMatchPrometheus(t *testing.T) {
	needReference(t)
	began, limit := time.Now(), cmp.Or(*durationFlag, testseed.Cases(t, 100*time.Second))
	isOver := func() bool {
		return time.Since(began) > limit || (t.Failed() && !*continueFlag)
	}
	var seeds, steps atomic.Int64
	var comparisons tally
	run := func(seed uint64) {
		if isOver() {
			return
		}
		seeds.Add(1)
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			w := newWorld(t, seed, &comparisons)
			for w.steps < *stepsFlag && (w.steps == 0 || !isOver()) {
				steps.Add(1)
				w.step()
				w.checkHistory()
			}
		})
	}
	testseed.SideBySide(testseed.Range(t, *clustersFlag), *clustersFlag, run)
	t.Logf("%d steps of %d seeds in %v: %v",
		steps.Load(), seeds.Load(), time.Since(began).Round(time.Second), &comparisons)
	if err := comparisons.check(); err != nil && !t.Failed() { // A finding ends the run early.
		t.Error(err)
	}
}
