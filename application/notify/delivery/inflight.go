package delivery

import (
	"slices"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/ownership"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	// InFlightMax is the age at which a delivery counts as hanging, and how long a new owner waits at most for those of
	// the previous one.
	InFlightMax = 30 * time.Second
	// reportedMax bounds the deliveries in a node's report.
	reportedMax = 4096
)

// Owners knows the reports of all nodes.
type Owners interface {
	// View returns them without blocking.
	View() *ownership.View
}

// InFlight tracks the notifications that were sent and are not recorded yet, so that the next owner of their task does
// not repeat what a slow receiver is processing. It is safe for concurrent use, and never blocks.
type InFlight struct {
	Self   cluster.NodeID
	Owners Owners
	Clock  outbound.Clock

	began sync.Map // the monotonic time, by ID
}

// Begin notes a delivery until end is called.
func (f *InFlight) Begin(key string) (end func()) {
	id := ownership.ID(key)
	now := f.Clock.Monotonic()
	f.began.Store(id, now)
	return func() { f.began.CompareAndDelete(id, now) }
}

// IDs returns ownership.Status.InFlight.
func (f *InFlight) IDs() (ids []uint64) {
	f.began.Range(func(key, began any) bool {
		if id, ok := key.(uint64); ok && f.isRecent(began) {
			ids = append(ids, id)
		}
		return len(ids) < reportedMax
	})
	return ids
}

// Has reports whether a live node has a delivery with this key in flight.
func (f *InFlight) Has(key string) bool {
	id := ownership.ID(key)
	began, _ := f.began.Load(id)
	return f.isRecent(began) || slices.ContainsFunc(f.Owners.View().Live, func(r ownership.Report) bool {
		return r.Node != f.Self && slices.Contains(r.InFlight, id)
	})
}

func (f *InFlight) isRecent(began any) bool {
	at, found := began.(time.Duration)
	return found && f.Clock.Monotonic()-at < InFlightMax
}
