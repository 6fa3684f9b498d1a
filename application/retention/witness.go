package retention

import (
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	// nearMost is the tolerance between a new sample's timestamp and its arrival time: clients batch and retry.
	nearMost = 10 * time.Minute
	// witnessSpan is how long samples count, at least; the longest is twice that.
	witnessSpan = 5 * time.Minute
	// looksMax bounds how many samples of a write are inspected.
	looksMax = 16
)

// Witness compares the timestamps of clients' samples with the cluster time, to find out whether their clocks agree. It
// is safe for concurrent use.
type Witness struct {
	config WitnessConfig
	mu     struct {
		sync.Mutex
		since    time.Duration    // when recent began, monotonic
		offset   metric.Timestamp // of the cluster time to monotonic time, at the last write
		recent   outbound.Witness
		previous outbound.Witness // of the span before
	}
}

var _ outbound.ClockWitness = (*Witness)(nil)

// WitnessConfig configures a Witness.
type WitnessConfig struct {
	Clock   outbound.Clock
	Replies outbound.LeaderReplies
}

// NewWitness returns a witness that has seen nothing.
func NewWitness(c WitnessConfig) *Witness { return &Witness{config: c} }

// Look inspects some observations of an arriving write and extrapolates the counts to all of them.
func (w *Witness) Look(observations []metric.Observation, times outbound.Times) {
	now := times.Cluster
	if now == 0 {
		return
	}
	oldest := min(times.Retention.At, now) - micros(nearMost)
	step := max(len(observations)/looksMax, 1)
	var seen outbound.Witness
	for i := 0; i < len(observations); i += step {
		switch at := observations[i].At(now).Timestamp(); {
		case !observations[i].Timed() || at < oldest || at > now+micros(nearMost):
		case at < now-micros(nearMost):
			seen.Differ += uint64(step)
		default:
			seen.Agree += uint64(step)
		}
	}
	w.note(seen, now)
}

// Rejected records samples that were rejected as too old. In a new cluster they count as disagreeing: its retention
// time may be ahead of the true time, and nothing else would reveal that.
func (w *Witness) Rejected(samples int) {
	if times := w.config.Replies.Times(); times.Cluster != 0 && times.Retention.Young {
		w.note(outbound.Witness{Differ: uint64(samples)}, times.Cluster)
	}
}

// note counts what was seen.
func (w *Witness) note(seen outbound.Witness, now metric.Timestamp) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.turn(now)
	w.mu.recent.Agree += seen.Agree
	w.mu.recent.Differ += seen.Differ
}

// turn rotates the counters when their span ends, and resets them after the cluster time has jumped. The caller holds
// the lock.
func (w *Witness) turn(now metric.Timestamp) {
	monotonic := w.config.Clock.Monotonic()
	offset := now - micros(monotonic)
	moved := offset - w.mu.offset
	w.mu.offset = offset
	switch age := monotonic - w.mu.since; {
	case max(moved, -moved) >= micros(jumpLeast), age >= 2*witnessSpan:
		w.mu.recent, w.mu.previous, w.mu.since = outbound.Witness{}, outbound.Witness{}, monotonic
	case age >= witnessSpan:
		w.mu.recent, w.mu.previous, w.mu.since = outbound.Witness{}, w.mu.recent, monotonic
	}
}

// Seen returns how many samples of the last minutes agreed and disagreed with the cluster time.
func (w *Witness) Seen() outbound.Witness {
	now := w.config.Replies.Times().Cluster
	w.mu.Lock()
	defer w.mu.Unlock()
	if now == 0 {
		return outbound.Witness{}
	}
	w.turn(now)
	return outbound.Witness{
		Agree: w.mu.recent.Agree + w.mu.previous.Agree, Differ: w.mu.recent.Differ + w.mu.previous.Differ,
	}
}

// clockSetMax is how long after the start of a node its machine may take to set the clock.
const clockSetMax = 10 * time.Minute

// IsClockUnset implements outbound.ClockWitness. A machine without a battery for its clock starts in 1970, or at the
// time when it stopped; the latter is suspected after a restart, until a client's timestamp agrees with the clock.
func (w *Witness) IsClockUnset() bool {
	times := w.config.Replies.Times()
	restarted := !times.Retention.Young && w.config.Clock.Monotonic() < clockSetMax
	return NeverSet(times.Cluster) || restarted && w.Seen().Agree == 0
}
