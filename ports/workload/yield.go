package workload

import (
	"math/rand/v2"
	"runtime"
)

// Work is counted in samples. Decoding and aggregating one takes about 10 ns.
const (
	// PerMatch is the work of matching the tags of a series.
	PerMatch = 8
	// PerSeries is the work of finding a series and its group, apart from its samples.
	PerSeries = 64
	// Turn is the average work between two yields. Shorter turns cost CPU time, and longer ones delay writes.
	Turn = 1 << 14
)

// Yield accounts for a step of long work, and lets waiting goroutines run after each Turn. Go itself preempts only
// after 10 to 20 ms, and a write passes the run queue several times: it would wait that long for every running scan at
// each pass. Do not call Yield under a lock that writes need.
//
// The turns end at random, so that callers need no counter, and the steps of nested loops add up.
func Yield(work int) {
	if int(rand.Uint32()%Turn) < work { //nolint:gosec // not a secret
		runtime.Gosched()
	}
}
