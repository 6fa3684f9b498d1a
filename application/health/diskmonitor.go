package health

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/beat"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/ownership"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	// probeAfter is how long the log may be idle before it is probed.
	probeAfter = 750 * time.Millisecond
	// slowProbeAfter replaces it on a slow disk that still serves clients, whose writes would wait for the probes.
	slowProbeAfter = 3 * time.Second
	// latencyMaxAge is how long the latency of the last write stays valid without a probe.
	latencyMaxAge = 5 * time.Second
)

// LogMeter measures the writes of this node's Raft log. Its methods do not block.
type LogMeter interface {
	// LogLatency returns the latency of the last write, or of the unfinished one if that is higher, and for how long
	// the log has been idle. The latency is 0 before the first write.
	LogLatency() (latency, idle time.Duration)
	// ProbeLog requests a write that changes nothing.
	ProbeLog()
}

// NodeReports has what all nodes report about themselves.
type NodeReports interface {
	// View returns the newest reports without blocking.
	View() *ownership.View
}

// DiskMonitor samples the latency of this node's log for an ownership.DiskDetector, and makes the node unready while
// its disk has failed. It never waits for the disk.
type DiskMonitor struct {
	Self     cluster.NodeID
	Log      LogMeter
	Space    *Disk
	Reports  NodeReports
	Reporter *Reporter
	Clock    outbound.Clock
	Timer    outbound.Timer // must not round: its lateness is taken for a lack of CPU time

	status atomic.Value // ownership.Disk
}

// Status returns what the node reports about its disk. It is safe for concurrent use.
func (m *DiskMonitor) Status() ownership.Disk {
	disk, _ := m.status.Load().(ownership.Disk)
	return disk
}

// Run takes samples until ctx ends.
func (m *DiskMonitor) Run(ctx context.Context) error {
	detector := ownership.DiskDetector{Self: m.Self}
	for {
		wait := beat.Until(m.Clock.Now(), ownership.DiskSampleInterval)
		due := m.Clock.Monotonic() + wait
		select {
		case <-ctx.Done():
			return nil
		case <-m.Timer.After(wait):
		}
		latency, idle := m.Log.LogLatency()
		if idle > latencyMaxAge {
			latency = 0
		}
		now := m.Clock.Monotonic()
		reports := m.Reports.View().Reports
		disk := detector.Observe(ownership.DiskSample{At: now, Latency: latency, SchedulingDelay: now - due}, reports)
		m.status.Store(disk)
		m.Reporter.diskFailed.Store(disk.State == ownership.DiskFailed)

		idleMax := probeAfter
		if disk.State == ownership.DiskSlow {
			idleMax = slowProbeAfter
		}
		// A single node has no peer that needs its latency. On a full disk a probe could fail, which ends the process.
		needed := reports.Members() > 1 || latency >= ownership.DiskSlowLatency
		if needed && idle >= idleMax && !m.Space.IsFull() {
			m.Log.ProbeLog()
		}
	}
}

func (m *Member) findFailedDisks() string {
	nodes := m.describeDisks(ownership.DiskFailed)
	if nodes == "" {
		return ""
	}
	return fmt.Sprintf("the disk has stalled or is much slower than the others on %s; such a node is not ready, and "+
		"leaves leadership, monitoring and reads to the others until its disk has been fast for %v; "+
		"check the disk or replace the node, and do not stop other nodes meanwhile", nodes, ownership.DiskHoldDown)
}

func (m *Member) findSlowDisks() string {
	nodes := m.describeDisks(ownership.DiskSlow)
	if nodes == "" {
		return ""
	}
	return "the disk is slow on " + nodes + "; no majority of faster nodes can take over, so writes are slow and " +
		"may time out; check the disks and what else uses them"
}

// describeDisks lists the live nodes whose disk is in a state, with their latencies.
func (m *Member) describeDisks(state ownership.DiskState) string {
	var nodes []string
	for _, r := range m.Reports.View().Live {
		if r.Disk.State == state {
			peak := max(r.Disk.Peak.Round(time.Millisecond), time.Millisecond)
			nodes = append(nodes, fmt.Sprintf("%s (log writes now take up to %v)", r.Node, peak))
		}
	}
	slices.Sort(nodes)
	return strings.Join(nodes, ", ")
}
