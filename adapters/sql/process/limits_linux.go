package process

import (
	"fmt"
	"os"
	"runtime"
	"strconv"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/raftmetrics/raftmetrics/adapters/sql/wire"
)

// niceness gives the node priority for CPU time.
const niceness = 10

// limitProcess sets resource limits, which hold regardless of DuckDB's own accounting.
func limitProcess(setup wire.Setup) error {
	// Threads inherit the priority of the one that starts them, so DuckDB's get it from this one.
	runtime.LockOSThread()
	_ = unix.Setpriority(unix.PRIO_PROCESS, 0, niceness) // fails if the node itself has a lower priority
	data := uint64(setup.ProcessBytesMax)
	if err := unix.Setrlimit(unix.RLIMIT_DATA, &unix.Rlimit{Cur: data, Max: data}); err != nil {
		return err
	}
	if err := unix.Setrlimit(unix.RLIMIT_FSIZE, &unix.Rlimit{}); err != nil {
		return err
	}
	return unix.Setrlimit(unix.RLIMIT_CORE, &unix.Rlimit{})
}

// residentBytes returns the memory that a process uses and does not share, or 0 if that is unknown.
func residentBytes(pid int) int64 {
	text, err := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/statm")
	if err != nil {
		return 0
	}
	var size, resident, shared int64 // in pages
	if _, err := fmt.Sscan(string(text), &size, &resident, &shared); err != nil {
		return 0
	}
	return (resident - shared) * int64(os.Getpagesize())
}

// wasKilled reports whether the process was killed with SIGKILL, as the OOM killer does.
func wasKilled(state *os.ProcessState) bool {
	status, ok := state.Sys().(syscall.WaitStatus)
	return ok && status.Signaled() && status.Signal() == syscall.SIGKILL
}

// executablePath returns the path of the running program, even if an upgrade has replaced its file.
func executablePath() (string, error) {
	const running = "/proc/self/exe"
	if _, err := os.Stat(running); err == nil {
		return running, nil
	}
	return os.Executable()
}
