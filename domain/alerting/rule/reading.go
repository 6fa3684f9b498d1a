package rule

import "github.com/raftmetrics/raftmetrics/domain/metric"

// Reading is what a recording rule says of one series.
type Reading struct {
	Series metric.Series
	Values []float64 // as they are stored, from the time of the evaluation on, one microsecond apart
}

// Metrics that only evaluations read.
const (
	// JournalName has a sample for each evaluation of a group that is done: its value is how many seconds it took.
	JournalName = metric.JournalName
	// StateName has what a node needs to know of an alert to go on with it.
	StateName = metric.AlertStateName
)
