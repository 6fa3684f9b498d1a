// Package model drives real nodes with random operations and faults, and compares them with a model. See DESIGN.md.
package model

import (
	"flag"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
)

var (
	seedFlag     = flag.Uint64("seed", 0, "the first of consecutive seeds, one for each cluster; 0: fresh ones")
	durationFlag = flag.Duration("duration", 0, "end the seeds after this time; until then fresh ones follow")
	clustersFlag = flag.Int("clusters", 1, "clusters that run side by side")
	stepsFlag    = flag.Int("steps", 300, "steps that a seed draws")
	withFlag     = flag.String("with", "", "features and steps that every seed has, separated by commas")
	withoutFlag  = flag.String("without", "", "features and steps that no seed has")
	oftenFlag    = flag.String("often", "", "steps that every seed has, five times as often as usual")
	scriptFlag   = flag.String("script", "", "replay the files that match this pattern")
	shortenFlag  = flag.Bool("shorten", false, "remove the steps that the finding of -script does not need")
	continueFlag = flag.Bool("continue", false, "after a finding, go on without that step, or with the next seed")
	releaseFlag  = flag.String("release", "", "the server of the last release, from which some seeds upgrade")
	patienceFlag = flag.Duration("patience", 3*time.Minute, "how long anything that must happen may take")
	logsFlag     = flag.String("logs", "", "a directory for the script and the nodes' logs of each finding")
)

func isRequested() bool { return *seedFlag != 0 || *durationFlag != 0 || *scriptFlag != "" }

func TestMain(m *testing.M) {
	flag.Parse()
	if !isRequested() {
		os.Exit(m.Run())
	}
	runtime.GOMAXPROCS(runtime.NumCPU() + 4**clustersFlag) // Each node's disk blocks a thread in a system call.
	os.Exit(nodetest.Run(m))
}

func TestModel(t *testing.T) {
	if !isRequested() {
		t.Skip("needs -seed, -duration or -script: run make test-model or make soak")
	}
	total := newTally()
	defer func() { t.Log(total) }()
	var clusters sync.WaitGroup
	defer clusters.Wait()
	if *scriptFlag != "" {
		files, err := filepath.Glob(*scriptFlag)
		if len(files) == 0 {
			t.Fatalf("no script %s: %v", *scriptFlag, err)
		}
		for _, file := range files {
			clusters.Go(func() { t.Run(filepath.Base(file), func(t *testing.T) { replay(t, file, total) }) })
		}
		if *seedFlag == 0 {
			return
		}
	}
	for i := range uint64(*clustersFlag) {
		clusters.Go(func() {
			if *seedFlag != 0 {
				runSeed(t, *seedFlag+i, total)
				return
			}
			for !total.isOver() && (*continueFlag || !t.Failed()) {
				runSeed(t, 1+rand.Uint64N(1e9), total)
			}
		})
	}
}

func runSeed(t *testing.T, seed uint64, total *tally) {
	t.Helper()
	t.Run("seed="+strconv.FormatUint(seed, 10), func(t *testing.T) { run(t, generate(seed), total) })
}

func replay(t *testing.T, file string, total *tally) {
	t.Helper()
	text, err := os.ReadFile(file)
	must(t, err)
	s, err := parseScript(string(text))
	must(t, err)
	try := func(steps []step) (found string) {
		t.Run("replay", func(t *testing.T) { found = run(t, script{features: s.features, steps: steps}, total) })
		return found
	}
	if want := try(s.steps); want != "" && *shortenFlag {
		s.steps = shorten(s.steps, func(steps []step) bool { return !total.isOver() && try(steps) == want })
		t.Logf("the shortest script with the finding %q:\n%s", want, s)
	}
}

func TestScriptSurvivesPrinting(t *testing.T) {
	want := generate(7)
	printed := generate(7)
	printed.steps[0].note = "a note # on\ntwo lines"
	got, err := parseScript(printed.String())
	if err != nil || !slices.Equal(got.steps, want.steps) || !slices.Equal(got.features, want.features) {
		t.Errorf("got %v, %v, want %v", got, err, want)
	}
	for _, text := range []string{"features\nunknown 1", "features unknown", "features\nheal", "heal x"} {
		if _, err := parseScript(text); err == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}

func TestShortenKeepsWhatFails(t *testing.T) {
	steps := generate(7).steps
	want := []step{steps[3], steps[4], steps[77]}
	got := shorten(steps, func(steps []step) bool {
		return !slices.ContainsFunc(want, func(s step) bool { return !slices.Contains(steps, s) })
	})
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
