package inbound

import (
	"context"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/sender"
)

// ErrSeparationsFull rejects the points that would be mixed with those of another sender. Clients do not retry it.
var ErrSeparationsFull = fault.New(fault.Invalid, "separations_full",
	"another sender writes the same series, and the list of separated senders is full for this token; give each "+
		"OpenTelemetry process its own service.instance.id, and the senders of each database a tag of their own, "+
		"or free places with raftmetrics senders rm")

// SenderProbe is a data point of a write, by which its sender is compared with others.
type SenderProbe struct {
	sender.Probe
	Key    sender.Key
	Series metric.Series // may be lazy
}

// Comparison is the result of Senders.Compare.
type Comparison struct {
	// Separated has the entries whose labels some of the probes lack. The write must be decoded again with them.
	Separated []sender.Entry
	// Shared has the indexes of the probes whose series have several senders that cannot be separated.
	Shared []int
	// Rejected has the indexes of the probes whose senders need an entry for which the list has no space. Their data
	// points must be rejected with ErrSeparationsFull.
	Rejected []int
}

// Senders keeps apart the senders of writes that would share a series. Adapters call it before they record. Only series
// that the caller may write are evidence.
type Senders interface {
	// EntriesOf returns, without blocking, the entries and the remnants of a key. The caller must not change them.
	EntriesOf(key sender.Key) []sender.Entry
	// NoteApplied says that a write has got labels from these entries, which keeps a remnant from expiring. It may wait
	// a second for the cluster.
	NoteApplied(ctx context.Context, entries []sender.Entry)
	// Compare lists the senders that are about to write a series of another one. It returns Unavailable if it finds
	// some and the cluster cannot store that at present; the client must then retry.
	Compare(ctx context.Context, probes []SenderProbe) (Comparison, error)
	// TagDatabase does the same for a write to a database of line protocol, and adds the database's tag to the
	// observations of its listed metrics. It returns the ascending indexes of the observations that must be rejected
	// with ErrSeparationsFull.
	TagDatabase(ctx context.Context, database string, observations []metric.Observation) (rejected []int, _ error)
	// HaveSamples returns the keys of the series that have a sample in an interval, among those that the caller may
	// write. The result is only for deciding what to write.
	HaveSamples(ctx context.Context, series []metric.Series, within metric.Interval) (map[string]bool, error)
}

// Separations is the administration of the senders that Senders has separated.
type Separations interface {
	// Separations returns all entries, oldest first, or Unavailable (no_leader).
	Separations(ctx context.Context) ([]sender.Entry, error)
	// RemoveSeparation gives the senders of an entry their original series, until they collide again. Cumulative
	// data points that started before keep their labels. It returns NotFound (separation_not_found) if no entry has the
	// ID, and Conflict (upgrade_needed) for an entry of OpenTelemetry below cluster.SendersLevel.
	RemoveSeparation(ctx context.Context, id string) error
}
