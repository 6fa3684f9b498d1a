package rule

import "github.com/raftmetrics/raftmetrics/domain/metric"

// Sample is the result of a recording rule for one series.
type Sample struct {
	Series metric.Series
	Values []float64 // as stored: one microsecond apart, starting at the timestamp of the evaluation
}

// Internal metrics, which only evaluations read.
const (
	// JournalName has a sample for each finished evaluation of a group. Its value is the duration in seconds.
	JournalName = metric.JournalName
	// StateName has the state that another node needs to continue an alert.
	StateName = metric.AlertStateName
)
