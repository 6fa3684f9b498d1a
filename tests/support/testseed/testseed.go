// Package testseed gives random tests their seed and their number of cases, from the variables SEED and CASES.
package testseed

import (
	"math"
	"math/rand/v2"
	"os"
	"strconv"
	"sync"
	"testing"
)

// Fixed is the seed of make test and .ci/run, which tests/go-test.sh sets.
const Fixed = 1

// freshMax keeps fresh seeds short, and exact in JavaScript.
const freshMax = 1_000_000_000

var fresh = sync.OnceValue(func() uint64 { return 1 + rand.Uint64N(freshMax) })

// Get returns SEED, or without it a fresh seed, which is the same for all tests of a package. It logs the seed, and
// if the test fails, the command that repeats it.
func Get(tb testing.TB) uint64 {
	tb.Helper()
	seed := fresh()
	if text := os.Getenv("SEED"); text != "" {
		var err error
		if seed, err = strconv.ParseUint(text, 10, 64); err != nil || seed == 0 {
			tb.Fatalf("SEED is %q, want a positive integer", text)
		}
	}
	tb.Logf("SEED=%d", seed)
	tb.Cleanup(func() {
		if tb.Failed() {
			tb.Log("repeat with:", Command(seed, topLevelOf(tb)))
		}
	})
	return seed
}

// Cases returns the usual number of cases, or size, or duration, multiplied by CASES. The result is at least 1.
func Cases[N ~int | ~int64 | ~uint64](tb testing.TB, usual N) N {
	tb.Helper()
	text := os.Getenv("CASES")
	if text == "" {
		return usual
	}
	factor, err := strconv.ParseFloat(text, 64)
	if err != nil || !(factor > 0) || math.IsInf(factor, 0) {
		tb.Fatalf("CASES is %q, want a positive factor, such as 10 or 0.5", text)
	}
	return max(1, N(math.Round(float64(usual)*factor)))
}

// Range returns one seed for each case: the seed of Get, and the numbers after it.
func Range(tb testing.TB, usual int) []uint64 {
	tb.Helper()
	first, seeds := Get(tb), make([]uint64, Cases(tb, usual))
	for i := range seeds {
		seeds[i] = first + uint64(i)
	}
	return seeds
}

// SideBySide calls run for each case, such as a seed, in order, with so many calls at a time.
// It returns after the last.
func SideBySide[Case any](cases []Case, atOnce int, run func(Case)) {
	queue := make(chan Case, len(cases))
	for _, c := range cases {
		queue <- c
	}
	close(queue)
	var runners sync.WaitGroup
	for range atOnce {
		runners.Go(func() {
			for c := range queue {
				run(c)
			}
		})
	}
	runners.Wait()
}
