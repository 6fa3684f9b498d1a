package ownership

import (
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
)

const (
	// DiskSampleInterval is the time between two calls of DiskDetector.Observe.
	DiskSampleInterval = 500 * time.Millisecond
	// DiskSlowLatency is the latency of log writes from which on a disk is slow.
	DiskSlowLatency = 250 * time.Millisecond
	// DiskHoldDown is how long a failed disk must be fast before its node gets work again.
	DiskHoldDown = 30 * time.Second

	// A latency is sustained if sustainedSamples of the last windowSamples reach it. That takes longer than the peers'
	// reports take to arrive, so disks that slow down together never appear to differ.
	windowSamples    = 12
	sustainedSamples = 7
	// peakSamples is the number of samples that Disk.Peak covers.
	peakSamples = 8
	// slowerFactor is how many times slower than its peers a disk must be to fail.
	slowerFactor = 4
	// wakeupsPerWrite is about how often a log write waits for a CPU.
	wakeupsPerWrite = 4
)

// DiskState is a node's verdict on the disk of its Raft log. Nodes exchange its values.
type DiskState uint8

// The states of a disk.
const (
	DiskHealthy DiskState = iota
	DiskSlow              // but the node keeps its work, because no majority of the nodes is much faster
	DiskFailed            // the node gives up leadership, tasks and reads
)

// Disk is what a node reports about the disk of its Raft log.
type Disk struct {
	State DiskState
	// Peak is the highest latency of the last seconds. It is 0 if unknown.
	Peak time.Duration
}

// IsFast reports whether the disk is so much faster than any slow one that its exact Peak decides nothing.
func (d Disk) IsFast() bool {
	return d.State == DiskHealthy && d.Peak > 0 && slowerFactor*d.Peak <= DiskSlowLatency
}

// DiskSample is one measurement of a disk.
type DiskSample struct {
	At      time.Duration // monotonic
	Latency time.Duration // of log writes; 0 if unknown
	// SchedulingDelay is how long the process had to wait for a CPU, which is not the fault of the disk.
	SchedulingDelay time.Duration
}

// diskLatency returns the part of the latency that a lack of CPU time does not explain.
func (s DiskSample) diskLatency() time.Duration { return s.Latency - wakeupsPerWrite*s.SchedulingDelay }

// DiskDetector derives the state of a node's own disk from its samples and the reports of its peers.
type DiskDetector struct {
	Self cluster.NodeID

	samples   [windowSamples]DiskSample // newest first
	heldUntil time.Duration             // monotonic
}

// Observe adds a sample and returns what the node reports from now on.
func (d *DiskDetector) Observe(sample DiskSample, reports Reports) Disk {
	copy(d.samples[1:], d.samples[:])
	d.samples[0] = sample
	sustained := d.sustained()
	slow := sustained >= DiskSlowLatency
	current := min(sustained, sample.diskLatency()) // a disk that has just recovered does not fail
	isFaster := func(peer Disk) bool { return peer.Peak > 0 && slowerFactor*peer.Peak <= current }
	canStandIn := func(peer Disk) bool { return peer.State == DiskHealthy || isFaster(peer) }

	fails := current >= DiskSlowLatency && d.isMajority(reports, isFaster)
	held := sample.At < d.heldUntil && d.isMajority(reports, canStandIn)
	if fails || (held && slow) {
		d.heldUntil = sample.At + DiskHoldDown
	}
	disk := Disk{Peak: d.peak()}
	switch {
	case fails || held:
		disk.State = DiskFailed
	case slow:
		disk.State = DiskSlow
	default:
		d.heldUntil = 0 // a node that returned early because it was needed stays
	}
	return disk
}

func (d *DiskDetector) sustained() time.Duration {
	var latencies [windowSamples]time.Duration
	for i, s := range d.samples {
		latencies[i] = s.diskLatency()
	}
	slices.Sort(latencies[:])
	return latencies[windowSamples-sustainedSamples]
}

func (d *DiskDetector) peak() (peak time.Duration) {
	for _, s := range d.samples[:peakSamples] {
		peak = max(peak, s.Latency)
	}
	return peak
}

// isMajority reports whether the live peers whose disks match are a majority of all members. A peer whose
// replication hangs cannot stand in, however fast its disk is.
func (d *DiskDetector) isMajority(reports Reports, matches func(Disk) bool) bool {
	count := 0
	for _, r := range reports.Live {
		if r.Node != d.Self && matches(r.Disk) && !hasHungReplication(r.Steps) {
			count++
		}
	}
	return 2*count > reports.Members()
}

// DiskState returns the state that a live node reports, and DiskHealthy for any other node.
func (v *View) DiskState(id cluster.NodeID) DiskState {
	if n := v.find(id); n != nil {
		return n.Disk.State
	}
	return DiskHealthy
}
