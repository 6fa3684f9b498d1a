package workload

import (
	"context"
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
	if endsTurn(work) {
		runtime.Gosched()
	}
}

// YieldUntil is Yield for work that ends with ctx. A turn may be followed by a long wait, so it checks ctx after each,
// and returns its cause.
func YieldUntil(ctx context.Context, work int) error {
	if !endsTurn(work) {
		return nil
	}
	runtime.Gosched()
	return context.Cause(ctx)
}

func endsTurn(work int) bool {
	return int(rand.Uint32()%Turn) < work //nolint:gosec // not a secret
}

// writeTurn is the number of a write's samples that take about a Turn to decode.
const writeTurn = 1 << 11

// YieldInWrite is Yield for a loop over the samples of a write, of which it has done so many. Without it, each turn of
// a query would wait for Go to preempt every large write. Small writes never yield.
func YieldInWrite(done int) {
	if done%writeTurn == 0 && done > 0 {
		runtime.Gosched()
	}
}
