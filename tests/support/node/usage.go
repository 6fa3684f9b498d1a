package node

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// CPUOf returns the CPU time that a running process has used, or 0 if there is no such process (Linux only).
func CPUOf(pid int) time.Duration {
	const scheduled = 2 // the clock that clock_getcpuclockid(3) names
	var used unix.Timespec
	if unix.ClockGettime(int32(^pid<<3|scheduled), &used) != nil {
		return 0
	}
	return time.Duration(used.Nano())
}

// Memory is the resident memory of processes, in bytes.
type Memory struct {
	Resident int64 // with the pages of mapped files, which the kernel can reclaim
	Anon     int64 // the part of Resident that no file backs
	Peak     int64 // the highest Resident so far
}

// MemoryOf returns the sum of the memory of running processes (Linux only).
func MemoryOf(pids ...int) (m Memory, err error) {
	fields := map[string]*int64{"VmRSS": &m.Resident, "RssAnon": &m.Anon, "VmHWM": &m.Peak}
	for _, pid := range pids {
		content, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
		if err != nil {
			return Memory{}, err
		}
		for name, sum := range fields {
			_, rest, _ := strings.Cut(string(content), "\n"+name+":")
			var kib int64
			if _, err := fmt.Sscan(rest, &kib); err != nil {
				return Memory{}, fmt.Errorf("read %s of process %d: %w", name, pid, err)
			}
			*sum += kib << 10
		}
	}
	return m, nil
}

// CPUOfEndedChildren returns the CPU time of the children that a running process has waited for, in steps of 10 ms
// (Linux only).
func CPUOfEndedChildren(pid int) (total time.Duration) {
	const tick, cutime = 10 * time.Millisecond, 13 // the index of cutime after the name; cstime follows
	content, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	fields := strings.Fields(string(content[bytes.LastIndexByte(content, ')')+1:]))
	for i := cutime; i <= cutime+1 && i < len(fields); i++ {
		ticks, _ := strconv.Atoi(fields[i])
		total += time.Duration(ticks) * tick
	}
	return total
}

// WithChildren returns the ids of running processes and of their children (Linux only).
func WithChildren(pids []int) []int {
	all := slices.Clone(pids)
	for _, pid := range pids {
		lists, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", pid))
		for _, list := range lists {
			content, _ := os.ReadFile(list) // The thread may have ended.
			for field := range strings.FieldsSeq(string(content)) {
				if child, err := strconv.Atoi(field); err == nil {
					all = append(all, child)
				}
			}
		}
	}
	return all
}
