package merge

import "github.com/raftmetrics/raftmetrics/domain/metric"

// Untimed is the time of an appended InputRow that gets the time of its arrival. It is not metric.TimestampMax, which
// tables use for "never".
const Untimed = metric.TimestampMax - 1

// StoredSource is the InputRow.Source of a stored sample.
const StoredSource = ^uint32(0)

// WindowOf numbers the windows of 18 minutes, within which an import keeps the rows of a series together.
func WindowOf(at metric.Timestamp) int64 { return int64(at >> 30) }

// InputRow is a row of an import on its way to the server.
type InputRow struct {
	Identity

	Series metric.Series
	At     metric.Timestamp
	Value  float64
	// Source numbers the database of a point, the record of a native export, or the file of any other row.
	Source uint32
	Line   uint32 // in that file; only rows with an ID keep it
	Nanos  uint16 // of a point, after At
	// IsPoint marks line protocol, in which the last row of a series and nanosecond wins.
	IsPoint bool
	// BeginsPart has the rows before this one stored, because they come from a pipe that may never end.
	BeginsPart bool
	Mode       Mode
}

// IsTied reports whether two rows have the same series and timestamp.
func (r InputRow) IsTied(o InputRow) bool { return r.At == o.At && r.Series.Key() == o.Series.Key() }
