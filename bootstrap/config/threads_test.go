package config

import (
	"runtime"
	"testing"
)

func TestThreadsFollowMemory(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(128))
	f := func(machine int64, option, want int) {
		t.Helper()
		c := Config{DuckDBThreads: option, Memory: MemoryPlan{Machine: machine}}
		if got := c.Threads(); got != want {
			t.Errorf("%d threads with %d MiB and DUCKDB_THREADS=%d, want %d", got, machine/mib, option, want)
		}
	}
	f(100*mib, 0, 2)
	f(2048*mib, 0, 16)
	f(65536*mib, 0, 128)
	f(2048*mib, 40, 40)
}
