package sender

import (
	"time"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// BriefMax is the age below which a process is brief, such as one that serves a single request. Its points get no start
// time as a label, or there would be a series for every sample.
const BriefMax = 5 * time.Second

// Probe is a data point by which the senders of its series are compared.
type Probe struct {
	// Series and Attributes are hashes, equal on all nodes: of the series, and of the attributes of the resource that
	// can become labels.
	Series, Attributes uint64
	// ProcessID is a hash of the attribute process.pid, also if that is missing. It is 0 if the gateway has not sent it.
	ProcessID uint64
	// StartNanos is when the sender began to count, or 0 if the point does not say, as a gauge never does.
	StartNanos int64
	// ProcessStartNanos stands in for a StartNanos of 0: it is the earliest one in the resource, or 0.
	ProcessStartNanos int64
	At                metric.Timestamp
	// Value is the number or the count of the point, or NaN. IsCounter says that it never falls.
	Value     float64
	IsCounter bool
	// Applied is the separation that the labels of the series have already.
	Applied Separation
	// HasID says that the resource has a service.instance.id.
	HasID bool
	// IsProcess says that the resource counts its own events. A Collector may report what another one reports too.
	IsProcess bool
}

// Start returns the start time, or 0.
func (p Probe) Start() metric.Timestamp { return startOf(p.StartNanos) }

// IsBrief reports whether the point is from a process that is younger than BriefMax.
func (p Probe) IsBrief() bool { return p.StartNanos != 0 && p.At-p.Start() < micros(BriefMax) }

// Verdict is what a Tracker finds for a probe.
type Verdict struct {
	// IsKnown says that the tracker has seen the series before.
	IsKnown bool
	// IsShared says that another sender writes it too, since SharedFrom.
	IsShared   bool
	SharedFrom metric.Timestamp
	// Needs is the separation that they need, or None if no further one would help.
	Needs Separation
}

// Join returns what two trackers have found together.
func (v Verdict) Join(other Verdict) Verdict {
	isKnown := v.IsKnown || other.IsKnown
	if other.Needs > v.Needs || !v.IsShared {
		v = other
	}
	v.IsKnown = isKnown
	return v
}

// Resumes reports whether the counter of a probe continues from a value that the stored ones have fallen below. Then
// another process has written in between.
func (p Probe) Resumes(stored []float64) bool {
	for i := 1; i < len(stored); i++ {
		last := stored[len(stored)-1]
		if stored[i] < stored[i-1] && last < stored[i-1] && p.Value >= stored[i-1] {
			return true
		}
	}
	return false
}

func startOf(nanos int64) metric.Timestamp { return metric.Timestamp(nanos / int64(time.Microsecond)) }

func micros(d time.Duration) metric.Timestamp { return metric.Timestamp(d.Microseconds()) }
