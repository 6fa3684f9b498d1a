package engine_test

import (
	"runtime"
	"testing"

	"github.com/raftmetrics/raftmetrics/tests/support/malloc"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

func TestShrinkFreesWhatStatementsLeaveBehind(t *testing.T) {
	tier.Slow(t)
	runtime.LockOSThread() // glibc has a cache for each thread
	defer runtime.UnlockOSThread()
	c, instance := connect(t, t.TempDir())
	if malloc.InUse() == 0 {
		t.Skip("only glibc reports its heap")
	}
	var inUse [2]int
	for round := range inUse { // The queues themselves grow in the first round.
		for range 1000 {
			err := c.Exec(t.Context(), "SELECT range % 50, count(*) FROM range(100) GROUP BY 1 ORDER BY 2")
			if err != nil {
				t.Fatal(err)
			}
		}
		instance.Shrink(t.Context())
		inUse[round] = malloc.InUse()
	}
	if grown := inUse[1] - inUse[0]; grown > 400<<10 || instance.Fatal() != nil {
		t.Errorf("the C heap has grown by %d bytes; fatal error: %v", grown, instance.Fatal())
	}
}
