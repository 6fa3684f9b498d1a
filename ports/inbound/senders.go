package inbound

import (
	"context"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/sender"
)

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
}

// Senders keeps apart the senders of writes that would share a series. Adapters call it before they record. Only series
// that the caller may write are evidence.
type Senders interface {
	// Separation returns, without blocking, how the senders of a key are separated, or the zero Entry.
	Separation(key sender.Key) sender.Entry
	// Compare lists the senders that are about to write a series of another one. It returns Unavailable if it finds
	// some and the cluster cannot store that at present; the client must then retry.
	Compare(ctx context.Context, probes []SenderProbe) (Comparison, error)
	// TagDatabase does the same for a write to a database of line protocol, and adds the database's tag to the
	// observations of its listed metrics.
	TagDatabase(ctx context.Context, database string, observations []metric.Observation) error
	// HaveSamples returns the keys of the series that have a sample in an interval, among those that the caller may
	// write. The result is only for deciding what to write.
	HaveSamples(ctx context.Context, series []metric.Series, within metric.Interval) (map[string]bool, error)
}

// Separations is the administration of the senders that Senders has separated.
type Separations interface {
	// Separations returns all entries, oldest first, or Unavailable (no_leader).
	Separations(ctx context.Context) ([]sender.Entry, error)
	// RemoveSeparation gives the senders of an entry their original series, until they collide again. It returns
	// NotFound (separation_not_found) if no entry has the ID.
	RemoveSeparation(ctx context.Context, id string) error
}
