// Package turns counts how often work lets another goroutine run.
package turns

import (
	"runtime"
	"sync"
	"sync/atomic"
)

// During runs work on a single core, and returns how often a goroutine that is always ready ran meanwhile. It changes
// GOMAXPROCS, so the test must not be parallel.
func During(work func()) int {
	turns := 0
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	var isOver atomic.Bool
	var other sync.WaitGroup
	other.Go(func() {
		for !isOver.Load() {
			turns++
			runtime.Gosched()
		}
	})
	work()
	isOver.Store(true)
	other.Wait()
	return turns
}
