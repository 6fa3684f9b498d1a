package archive

import (
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// ErrClosed rejects samples of closed days.
var ErrClosed = fault.New(fault.Unprocessable, "timestamp_archived",
	"some samples belong to days that are closed for the archive; "+closedAdvice)

const closedAdvice = "closed days cannot change, so send newer samples, and close days later from now on"

// ClosedError is ErrClosed for a known boundary. subject says what lies before it.
func ClosedError(subject string, closed metric.Timestamp) *fault.Error {
	return fault.Newf(ErrClosed.Kind(), ErrClosed.Code(), "%s before %s, in days that are closed for the archive; %s",
		subject, closed, closedAdvice).WithDetail("closed_before", closed.String())
}

// Unbounded returns the Boundary of a cluster without an archive.
func Unbounded() Boundary { return Boundary{Closed: metric.TimestampMin, Dropped: metric.TimestampMin} }

// Max returns the later of each time.
func (b Boundary) Max(o Boundary) Boundary {
	return Boundary{Closed: max(b.Closed, o.Closed), Dropped: max(b.Dropped, o.Dropped)}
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
