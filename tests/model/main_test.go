// Package model drives real nodes with random operations and faults, and compares them with a model. See DESIGN.md.
package model

import (
	"cmp"
	"flag"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

var (
	durationFlag = flag.Duration("duration", 0, "the seeds begin no step after this time; 0: 150 s, times CASES")
	clustersFlag = flag.Int("clusters", 3, "seeds that run side by side")
	stepsFlag    = flag.Int("steps", 300, "steps that a seed draws")
	withFlag     = flag.String("with", "", "features and steps that every seed has, separated by commas")
	withoutFlag  = flag.String("without", "", "features and steps that no seed has")
	oftenFlag    = flag.String("often", "", "steps that every seed has, five times as often as usual")
	scriptFlag   = flag.String("script", "testdata/*.txt", "the files that TestScripts replays")
	shortenFlag  = flag.Bool("shorten", false, "remove the steps that the finding of a script does not need")
	continueFlag = flag.Bool("continue", false, "after a finding, go on without that step, or with the next seed")
	releaseFlag  = flag.String("release", "", "the server of the last release, from which some seeds upgrade")
	patienceFlag = flag.Duration("patience", 3*time.Minute, "how long anything that must happen may take")
	logsFlag     = flag.String("logs", "", "a directory for the script and the nodes' logs of each finding")
)

const (
	usualDuration = 150 * time.Second
	// scriptsAtOnce bounds the load of the machine. Beside many more clusters, a SQL sandbox, which has a lower priority
	// than the nodes, gets too little CPU time to start.
	scriptsAtOnce = 4
)

func TestMain(m *testing.M) {
	if tier.SlowSuite() {
		runtime.GOMAXPROCS(runtime.NumCPU() + 4**clustersFlag) // Each node's disk blocks a thread in a system call.
		os.Exit(nodetest.Run(m))
	}
}

// TestModel runs the scripts that SEED and the following seeds draw.
func TestModel(t *testing.T) {
	t.Parallel()
	total := newTally(cmp.Or(*durationFlag, testseed.Cases(t, usualDuration)))
	defer func() { t.Log(total) }()
	testseed.SideBySide(testseed.Range(t, *clustersFlag), *clustersFlag, func(seed uint64) {
		if !total.isOver() && (*continueFlag || !t.Failed()) {
			runSeed(t, seed, total)
		}
	})
}

// TestScripts replays the scripts of past findings, and of faults that would take too much of a seed's time.
func TestScripts(t *testing.T) {
	t.Parallel()
	files, err := filepath.Glob(*scriptFlag)
	if len(files) == 0 {
		t.Fatalf("no script %s: %v", *scriptFlag, err)
	}
	total := newTally(*durationFlag)
	defer func() { t.Log(total) }()
	testseed.SideBySide(files, scriptsAtOnce, func(file string) {
		t.Run(filepath.Base(file), func(t *testing.T) { replay(t, file, total) })
	})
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
