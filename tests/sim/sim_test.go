package sim

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"
	"testing/cryptotest"

	"go.uber.org/goleak"

	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// run runs one seed with all randomness under its control.
func run(t *testing.T, seed uint64, mutant Mutant) Result {
	t.Helper()
	return runWith(t, seed, func() Result { return Run(seed, mutant) })
}

func runWith(t *testing.T, seed uint64, do func() Result) Result {
	t.Helper()
	var result Result
	t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
		cryptotest.SetGlobalRandom(t, seed)
		result = do()
		t.Logf("trace %x", result.Trace)
	})
	return result
}

// shortened returns how many of some seeds to run: under -short a quarter.
func shortened(seeds int) int {
	if testing.Short() {
		return (seeds + 3) / 4
	}
	return seeds
}

func report(t *testing.T, seed uint64, err error) {
	t.Helper()
	t.Errorf("seed=%d: %v\nthis seed alone: %s", seed, err, testseed.Command(seed, fmt.Sprintf("^TestSim$/=%d$", seed)))
}

// TestSim runs the seeds that failed in the past, and then those from SEED on.
func TestSim(t *testing.T) {
	seeds := append(pastSeeds(t), testseed.Range(t, shortened(200))...)
	var counts Counts
	failures := 0
	for _, seed := range seeds {
		result := run(t, seed, None)
		counts.add(result.Counts)
		if result.Err != nil {
			report(t, seed, result.Err)
			failures++
			if failures == 5 {
				t.Fatalf("stopping after %d failing seeds", failures)
			}
		}
	}
	t.Logf("%d seeds: %+v", len(seeds), counts)
}

// pastSeeds reads the seeds that failed once.
func pastSeeds(t *testing.T) []uint64 {
	t.Helper()
	text, err := os.ReadFile("testdata/seeds.txt")
	if err != nil {
		t.Fatalf("read past seeds: %v", err)
	}
	var seeds []uint64
	for line := range strings.Lines(string(text)) {
		number, _, _ := strings.Cut(strings.TrimSpace(line), " ")
		if number == "" || number == "#" {
			continue
		}
		seed, err := strconv.ParseUint(number, 10, 64)
		if err != nil {
			t.Fatalf("past seeds: %v", err)
		}
		seeds = append(seeds, seed)
	}
	return seeds
}

// seedsThatLookDuringAWrite look at a log while it has a write that is not synced yet, before or after a lost tail.
var seedsThatLookDuringAWrite = []uint64{849527632, 727861264}

// TestPebble runs a few seeds over the real log store instead of a model of one. Both must come to the
// same, but for what recovery reads.
func TestPebble(t *testing.T) {
	for _, seed := range append(testseed.Range(t, shortened(20)), seedsThatLookDuringAWrite...) {
		var disks []*pebbleDisk
		result := runWith(t, seed, func() Result {
			return runOn(seed, None, func(n *node) disk {
				d, err := newPebbleDisk()
				n.must(err, "open the log")
				disks = append(disks, d)
				return d
			})
		})
		for _, d := range disks {
			if err := d.Close(); err != nil {
				t.Errorf("close: %v", err)
			}
		}
		if result.Err != nil {
			t.Errorf("seed=%d: %v", seed, result.Err)
		}
		if model := run(t, seed, None); result.Trace != model.Trace {
			t.Errorf("seed=%d: trace %x %+v over the real log, %x %+v over its model, want equal",
				seed, result.Trace, result.Counts, model.Trace, model.Counts)
		}
	}
}

// TestDeterminism: a seed is the whole of a run.
func TestDeterminism(t *testing.T) {
	for _, seed := range testseed.Range(t, 6) {
		first, second := run(t, seed, None), run(t, seed, None)
		if first.Trace != second.Trace || first.Counts != second.Counts {
			t.Errorf("seed=%d: traces %x %+v and %x %+v, want equal", seed, first.Trace, first.Counts, second.Trace,
				second.Counts)
		}
	}
}

// TestMutants gives the runs a defect, which some seed must find.
func TestMutants(t *testing.T) {
	tier.Slow(t)
	for mutant, seedsMax := range map[Mutant]uint64{
		AckBeforeSync: 100, NoDedup: 100, CommitBehindApplied: 300, AckOnPropose: 100,
		MachineNotCut: 200, TruncateUnflushed: 200, StaleReads: 200, ReusedID: 200,
		CutoffsOnlyRise: 100, MovesNotReplanned: 200, CutoffsFollowClocks: 100,
	} {
		t.Run(mutant.String(), func(t *testing.T) {
			for seed := uint64(1); seed <= seedsMax; seed++ {
				if result := run(t, seed, mutant); result.Err != nil {
					t.Logf("seed %d: %.300v", seed, result.Err)
					return
				}
			}
			t.Errorf("%d seeds, and none found it", seedsMax)
		})
	}
}
