package merge

import "github.com/raftmetrics/raftmetrics/domain/metric"

// HistorySeries is a part of a series in Prometheus' data model, to be imported or already stored.
type HistorySeries struct {
	Labels map[string]string // with the name as metric.NameKey
	// Respelled has the labels with another spelling of the bounds, under which an earlier import may have stored the
	// series. It is nil if there is no such spelling.
	Respelled map[string]string
	Samples   []HistorySample
}

// HistorySample is a float or a native histogram.
type HistorySample struct {
	Millis      int64
	Value       float64 // of a histogram: its sum
	IsHistogram bool
	Index       int // by which the importer finds the whole sample again
}

// IsStale reports whether the sample is a stale marker.
func (s HistorySample) IsStale() bool { return metric.IsStale(s.Value) }
