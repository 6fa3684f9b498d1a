package main

import (
	"context"
	"errors"
	"fmt"
	"math"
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
}

// measureUsage returns what the system uses from now until span has passed.
func (s *system) measureUsage(ctx context.Context, span time.Duration) (usage, error) {
	syncs := make(chan float64, 1)
	go func() { syncs <- s.countSyncs(ctx, span) }()
	cpu, before := s.cpu(), node.ActivityOf(s.pids...)
	interrupted := fleet.Pause(ctx, span)
	u := usage{span: span, cpu: s.cpu() - cpu, Activity: node.ActivityOf(s.pids...)}
	u.WakeUps -= before.WakeUps
	u.WrittenBytes -= before.WrittenBytes
	u.syncs = <-syncs
	var err error
	u.memory, err = node.MemoryOf(s.pids...)
	return u, errors.Join(interrupted, err)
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
