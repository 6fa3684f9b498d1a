package ownership_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/ownership"
)

// disk returns a node's sample at a time. A nil disk belongs to a node that is down.
type disk func(at time.Duration) ownership.DiskSample

// slow has a latency in milliseconds between two times in seconds, and is otherwise fast.
func slow(millis, from, to int) disk {
	return func(at time.Duration) ownership.DiskSample {
		began := time.Duration(from) * time.Second
		if at <= began || at > time.Duration(to)*time.Second {
			return ownership.DiskSample{Latency: time.Millisecond}
		}
		return ownership.DiskSample{Latency: min(at-began, time.Duration(millis)*time.Millisecond)}
	}
}

// transitions runs a detector for each disk, with reports that take 2 s to arrive, and returns the changes of state.
func transitions(disks ...disk) string {
	const lag = 4
	var changes []string
	detectors := make([]ownership.DiskDetector, len(disks))
	history := make([]ownership.Reports, lag)
	states := make([]ownership.DiskState, len(disks))
	for step := range 240 {
		var reports ownership.Reports
		for i, measure := range disks {
			if measure == nil {
				reports.Unknown++
				continue
			}
			at := time.Duration(step) * ownership.DiskSampleInterval
			sample := measure(at)
			sample.At = at
			r := ownership.Report{Node: id(string(rune('a' + i)))}
			detectors[i].Self = r.Node
			r.Disk = detectors[i].Observe(sample, history[step])
			reports.Live = append(reports.Live, r)
			if r.Disk.State != states[i] {
				states[i] = r.Disk.State
				name := []string{"healthy", "slow", "failed"}[r.Disk.State]
				changes = append(changes, fmt.Sprintf("%s %s %v", r.Node, name, at.Seconds()))
			}
		}
		history = append(history, reports)
	}
	return strings.Join(changes, ", ")
}

func TestDiskDetector(t *testing.T) {
	f := func(want string, disks ...disk) {
		t.Helper()
		if got := transitions(disks...); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	const forever = 1_000_000
	fast := slow(0, 0, 0)
	stalled := slow(forever, 10, forever)
	f("a failed 13.5", stalled, fast, fast)
	f("a failed 13.5, a healthy 52.5", slow(500, 10, 20), fast, fast)
	f("a failed 13.5, b failed 13.5", stalled, stalled, fast, fast, fast)
	f("", slow(forever, 10, 12), fast, fast)
	f("", slow(200, 10, forever), fast, fast)

	// A disk that relapses during the hold-down moves nothing.
	flapping := func(at time.Duration) ownership.DiskSample { return slow(2000, 10, 20)(at % (25 * time.Second)) }
	f("a failed 13.5", flapping, fast, fast)
	// A node in its hold-down returns when it is needed.
	f("a failed 13.5, b failed 33.5, a healthy 35.5", slow(500, 10, 20), slow(500, 30, forever), fast)

	// No majority is known to be much faster.
	f("a slow 13.5, a healthy 23", slow(500, 10, 20))
	f("a slow 13.5", stalled, fast)
	f("a slow 13.5", stalled, fast, nil)
	f("a slow 13.5", stalled, fast, slow(0, 0, forever))
	f("a slow 13.5, b slow 13.5", stalled, stalled, fast)
	f("a slow 13.5, b slow 14.5, c slow 14.5", stalled, slow(forever, 11, forever), slow(forever, 11, forever))
	f("a slow 13.5, b slow 13.5, c slow 13.5, b healthy 23, c healthy 23, a healthy 26",
		slow(300, 10, 23), slow(300, 10, 20), slow(300, 10, 20))
	f("b slow 3.5, c slow 3.5, a slow 13.5, a failed 14.5", stalled, slow(300, 0, forever), slow(300, 0, forever))

	starved := func(time.Duration) ownership.DiskSample {
		return ownership.DiskSample{Latency: 600 * time.Millisecond, SchedulingDelay: 200 * time.Millisecond}
	}
	f("", starved, fast, fast)
}
