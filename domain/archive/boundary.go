package archive

import (
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// ErrClosed rejects samples of closed days.
var ErrClosed = fault.New(fault.Unprocessable, "timestamp_archived",
	"some samples belong to days that are closed for the archive; raftmetrics archive reopen DAY opens them")

// ClosedError is ErrClosed for a known boundary. subject says what lies before it, from the time oldest on.
func ClosedError(subject string, oldest, closed metric.Timestamp) *fault.Error {
	return fault.Newf(ErrClosed.Kind(), ErrClosed.Code(),
		"%s before %s, in days that are closed for the archive; raftmetrics archive reopen %s opens them",
		subject, closed, DayOf(oldest)).WithDetail("closed_before", closed.String())
}

// Unbounded returns the Boundary of a cluster without an archive.
func Unbounded() Boundary { return Boundary{Closed: metric.TimestampMin, Dropped: metric.TimestampMin} }

// Max returns the greater of each field.
func (b Boundary) Max(o Boundary) Boundary {
	return Boundary{
		Closed: max(b.Closed, o.Closed), Dropped: max(b.Dropped, o.Dropped),
		Epoch: max(b.Epoch, o.Epoch), Load: max(b.Load, o.Load),
	}
}

// With returns the boundary of a shard that was given both, in any order.
func (b Boundary) With(o Boundary) Boundary {
	switch {
	case o.Epoch > b.Epoch:
		return o
	case o.Epoch < b.Epoch:
		return b
	}
	return b.Max(o)
}

// Cutoff returns the time before which a shard holds no samples.
func (b Boundary) Cutoff() metric.Timestamp {
	if b.Load > 0 {
		return max(DayOf(b.Dropped)-1, DayMin).Start()
	}
	return b.Dropped
}

// IsValid reports whether both times are timestamps, in the right order.
func (b Boundary) IsValid() bool {
	return metric.TimestampMin <= b.Dropped && b.Dropped <= b.Closed && b.Closed <= metric.TimestampMax
}

// Of returns the boundary of a metric. The cluster's own state is never closed or dropped.
func (b Boundary) Of(name metric.Metric) Boundary {
	if name.IsClusterState() {
		return Unbounded()
	}
	return b
}
