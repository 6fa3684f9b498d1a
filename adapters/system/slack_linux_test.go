package system

import (
	"errors"
	"io/fs"
	"os"
	"runtime"
	"sync"
	"testing"

	"golang.org/x/sys/unix"
)

// TestOnlyTheMonitorHasSlack fails if a version of Go makes another thread first.
func TestOnlyTheMonitorHasSlack(t *testing.T) {
	const usual, goroutines = 50_000, 64
	slacks := make([]int, goroutines)
	var locked, done sync.WaitGroup
	locked.Add(goroutines)
	for i := range slacks {
		done.Go(func() { // Together they take all idle threads, and new ones.
			runtime.LockOSThread()
			defer runtime.UnlockOSThread()
			slacks[i], _ = unix.PrctlRetInt(unix.PR_GET_TIMERSLACK, 0, 0, 0, 0)
			locked.Done()
			locked.Wait()
		})
	}
	done.Wait()
	for _, slack := range slacks {
		if slack != slacks[0] {
			t.Fatalf("goroutines run with slacks of %v ns", slacks)
		}
	}
	threads, err := os.ReadDir("/proc/self/task")
	if err != nil {
		t.Fatal(err)
	}
	loose := 0
	for _, thread := range threads {
		text, err := os.ReadFile("/proc/" + thread.Name() + "/timerslack_ns")
		if errors.Is(err, fs.ErrPermission) || slacks[0] != usual {
			t.Skip("the monitor is not looked at: that takes CAP_SYS_NICE, and a process with the usual slack")
		}
		if string(text) == "1000000\n" {
			loose++
		}
	}
	if loose != 1 {
		t.Errorf("%d of %d threads have a slack of a millisecond, want 1", loose, len(threads))
	}
}
