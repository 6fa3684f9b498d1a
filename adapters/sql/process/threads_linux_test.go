package process

import (
	"fmt"
	"os"
	"regexp"
	"testing"
)

func TestThreadsFollowMemory(t *testing.T) {
	f := func(memory int64, cpus, want int) {
		t.Helper()
		if got := New(Options{MemoryBytesMax: memory, Threads: cpus}).pool.setup.Threads; got != want {
			t.Errorf("%d threads with %d MiB and %d CPUs, want %d", got, memory>>20, cpus, want)
		}
	}
	f(16<<20, 128, 1)
	f(256<<20, 128, 8)
	f(1<<30, 128, 32)
	f(1<<30, 4, 4)
}

func TestEnvironmentHasOnlyLimits(t *testing.T) {
	pid := newPooled(t).use("caller").cmd.Process.Pid
	got, err := os.ReadFile(fmt.Sprintf("/proc/%d/environ", pid))
	want := regexp.MustCompile(`^GOMAXPROCS=2\x00SLURM_CPUS_ON_NODE=[12]\x00SLURM_MEM_PER_NODE=\d+M\x00$`)
	if err != nil || !want.Match(got) {
		t.Errorf("the environment is %q, %v, want %q", got, err, want)
	}
}
