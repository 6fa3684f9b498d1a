package multiraft

import (
	"sync"
	"time"
)

const (
	// transferTimePerMiB is the time that a log write may take for its size without that counting as latency.
	transferTimePerMiB = 50 * time.Millisecond
	// backlogTimePerMiB replaces it for the entries that a node has missed. They arrive as fast as its disk takes them,
	// so even a sound disk is much slower then than those of its idle peers.
	backlogTimePerMiB = time.Second
)

// latencyMeter times the log's writes, which are serial. All times are monotonic.
type latencyMeter struct {
	mu struct {
		sync.Mutex
		writing bool
		due     time.Duration // when the current write would end without any latency
		ended   time.Duration // when the last write ended
		last    time.Duration // its latency
	}
}

func (m *latencyMeter) begin(now time.Duration, bytes, backlogBytes int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.mu.writing = true
	m.mu.due = now + max(time.Duration(bytes>>20)*transferTimePerMiB, time.Duration(backlogBytes)*backlogTimePerMiB>>20)
}

func (m *latencyMeter) end(now time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.mu.writing = false
	m.mu.ended = now
	m.mu.last = max(now-m.mu.due, time.Microsecond)
}

// LogLatency returns the latency of the last log write, or of the unfinished one if that is higher, and for how long
// the log has been idle. The latency is 0 before the first write. It does not block.
func (n *Node) LogLatency() (latency, idle time.Duration) {
	m := &n.log.meter
	m.mu.Lock()
	defer m.mu.Unlock()
	now := n.cfg.Clock.Monotonic()
	if m.mu.writing {
		return max(m.mu.last, now-m.mu.due), 0
	}
	return m.mu.last, now - m.mu.ended
}

// ProbeLog requests a log write that changes nothing, to update LogLatency. It does not block.
func (n *Node) ProbeLog() {
	select {
	case n.log.probes <- struct{}{}:
	default:
	}
}
