package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// usage is what the processes of a system have used in a span.
type usage struct {
	node.Activity
	span, cpu time.Duration
	syncs     float64     // NaN if unknown
	memory    node.Memory // at the end
	atDevice  bool        // WrittenBytes is what the device was sent, and not the pages that were dirtied
}

// measureUsage returns what the system uses from now until span has passed.
func (s *system) measureUsage(ctx context.Context, span time.Duration) (usage, error) {
	sent, err := s.device.flushedBytes()
	if err != nil {
		return usage{}, err
	}
	syncs := make(chan float64, 1)
	go func() { syncs <- s.countSyncs(ctx, span) }()
	cpu, before := s.cpu(), node.ActivityOf(s.pids...)
	interrupted := fleet.Pause(ctx, span)
	u := usage{span: span, cpu: s.cpu() - cpu, Activity: node.ActivityOf(s.pids...)}
	u.WakeUps -= before.WakeUps
	u.WrittenBytes -= before.WrittenBytes
	total, errDevice := s.device.flushedBytes()
	if s.device != "" {
		u.WrittenBytes, u.atDevice = total-sent, true
	}
	u.syncs = <-syncs
	u.memory, err = node.MemoryOf(s.pids...)
	return u, errors.Join(interrupted, errDevice, err)
}

// writtenAnHour returns the MB that were written in an hour, and says if these are only dirtied pages.
func (u usage) writtenAnHour() string {
	text := fmt.Sprintf("%.0f", float64(u.WrittenBytes)/1e6/u.span.Hours())
	if !u.atDevice {
		text += " (dirtied)"
	}
	return text
}

// countSyncs counts the calls of fsync and fdatasync. It returns NaN if perf is missing or may not trace system calls.
func (s *system) countSyncs(ctx context.Context, span time.Duration) (total float64) {
	var pids []string
	for _, pid := range s.pids {
		pids = append(pids, strconv.Itoa(pid))
	}
	out, err := exec.CommandContext(ctx, "perf", "stat", "-x", ",", "-p", strings.Join(pids, ","),
		"-e", "syscalls:sys_enter_fsync,syscalls:sys_enter_fdatasync",
		"--timeout", strconv.FormatInt(span.Milliseconds(), 10)).CombinedOutput()
	if err != nil {
		progress("the fsyncs of %s are not counted: %v: %s", s.name, err, out)
		return math.NaN()
	}
	for line := range strings.Lines(string(out)) {
		var count int
		if _, err := fmt.Sscanf(line, "%d,", &count); err == nil {
			total += float64(count)
		}
	}
	return total
}

// anonymous returns the anonymous memory of the node and its SQL processes.
func (s *system) anonymous() (bytes int64) {
	commandOf := func(pid int) string {
		command, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
		return string(command)
	}
	for i, pid := range node.WithChildren(s.pids) {
		if i >= len(s.pids) && commandOf(pid) == commandOf(s.pids[0]) {
			continue // Until its exec, a child reports the memory of its parent.
		}
		memory, _ := node.MemoryOf(pid) // A child may have ended.
		bytes += memory.Anon
	}
	return bytes
}
