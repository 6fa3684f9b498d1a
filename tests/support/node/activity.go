package node

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// Activity counts what processes have done since their start.
type Activity struct {
	WakeUps      int64 // voluntary context switches of the threads that still exist
	WrittenBytes int64 // the page cache that they have dirtied, which can be several times what a device is sent
	OutputBytes  int64 // all that they have written to sockets and files
}

// ActivityOf returns the sum of the activity of running processes (Linux only).
func ActivityOf(pids ...int) (a Activity) {
	for _, pid := range pids {
		a.WakeUps += sumField(fmt.Sprintf("/proc/%d/task/*/status", pid), "voluntary_ctxt_switches")
		a.WrittenBytes += sumField(fmt.Sprintf("/proc/%d/io", pid), "write_bytes")
		a.OutputBytes += sumField(fmt.Sprintf("/proc/%d/io", pid), "wchar")
	}
	return a
}

// sumField adds up a field of the files that match a pattern.
func sumField(pattern, name string) (sum int64) {
	paths, _ := filepath.Glob(pattern) // fails only for an invalid pattern
	for _, path := range paths {
		content, _ := os.ReadFile(path) // The thread may have ended.
		_, rest, _ := strings.Cut(string(content), "\n"+name+":")
		var value int64
		if _, err := fmt.Sscan(rest, &value); err == nil {
			sum += value
		}
	}
	return sum
}
