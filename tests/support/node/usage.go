package node

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// CPUOf returns the processor time that a running process has used, 0 when there is none (Linux only).
func CPUOf(pid int) time.Duration {
	const scheduled = 2 // the clock that clock_getcpuclockid(3) names
	var used unix.Timespec
	if unix.ClockGettime(int32(^pid<<3|scheduled), &used) != nil {
		return 0
	}
	return time.Duration(used.Nano())
}

// MemoryOf returns the resident memory of a running process, now and at its most, in bytes (Linux only).
func MemoryOf(pid int) (now, peak int64, err error) {
	content, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return 0, 0, err
	}
	for line := range strings.Lines(string(content)) {
		name, rest, _ := strings.Cut(line, ":")
		into := map[string]*int64{"VmRSS": &now, "VmHWM": &peak}[name]
		if into == nil {
			continue
		}
		kib, err := strconv.ParseInt(strings.TrimSpace(strings.TrimSuffix(strings.TrimSpace(rest), "kB")), 10, 64)
		if err != nil {
			return 0, 0, err
		}
		*into = kib << 10
	}
	if peak == 0 {
		return 0, 0, errors.New("no VmHWM in the process's status")
	}
	return now, peak, nil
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
