// Package differential gives a real Prometheus and real nodes the same random edits, and compares what they monitor.
package differential

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
)

var (
	referenceFlag = flag.String("reference", "", "the Prometheus that tests/build-prometheus.sh has built")
	seedFlag      = flag.Uint64("seed", 0, "the first of consecutive seeds, one for each lane; 0: fresh ones")
	lanesFlag     = flag.Int("lanes", 1, "seeds that run side by side")
	stepsFlag     = flag.Int("steps", 40, "steps of a seed")
	durationFlag  = flag.Duration("duration", 0, "begin no step after this time; until then fresh seeds follow")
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
	if *referenceFlag == "" {
		t.Skip("needs -reference: run make test-prometheus")
	}
	began := time.Now()
	isOver := func() bool {
		return (*durationFlag > 0 && time.Since(began) > *durationFlag) || (t.Failed() && !*continueFlag)
	}
	var seeds, steps atomic.Int64
	var comparisons tally
	run := func(seed uint64) {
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
	var lanes sync.WaitGroup
	for lane := range uint64(*lanesFlag) {
		lanes.Go(func() {
			if *seedFlag != 0 {
				run(*seedFlag + lane)
				return
			}
			for again := true; again; again = *durationFlag > 0 && !isOver() {
				run(1 + rand.Uint64N(1e9))
			}
		})
	}
	lanes.Wait()
	t.Logf("%d steps of %d seeds in %v: %v",
		steps.Load(), seeds.Load(), time.Since(began).Round(time.Second), &comparisons)
	if err := comparisons.check(); err != nil && !t.Failed() { // A finding ends the run early.
		t.Error(err)
	}
}
