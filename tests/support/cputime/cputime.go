// Package cputime measures benchmarks by CPU time, since wall-clock time means little on a busy machine.
package cputime

import (
	"syscall"
	"testing"
	"time"
)

// Used returns the CPU time that this process has used.
func Used(tb testing.TB) time.Duration {
	tb.Helper()
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		tb.Fatal(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
