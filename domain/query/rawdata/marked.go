package rawdata

import "github.com/raftmetrics/raftmetrics/domain/metric"

// Marked counts what series hold besides finite values, stale markers and the IDs of deltas.
type Marked struct {
	NonFinite  int // NaNs and infinities
	Histograms int
	Records    int // exemplars, metadata and other payloads that stand alone
	Starts     int // start timestamps of counters
	Intervals  int // of deltas
}

// Samples returns the number of samples that aggregations skip. Starts and intervals are parts of other samples.
func (m *Marked) Samples() int { return m.NonFinite + m.Histograms + m.Records }

// CountMarked counts the marked samples of the series that are not deferred.
func CountMarked(found []Series) (m Marked) {
	for i := range found {
		begun := false // the next part of a payload has its type
		for _, column := range found[i].Columns {
			for _, value := range column.Values() {
				if metric.IsFinite(value) || metric.IsStale(value) {
					continue
				}
				switch part, first := metric.IsPayload(value); {
				case !part:
					m.NonFinite++
				case first:
					_, isID := metric.DeltaIDOf(value)
					begun = !isID
				case begun:
					m.addPayload(metric.PayloadType(value))
					begun = false
				}
			}
		}
	}
	return m
}

func (m *Marked) addPayload(kind byte) {
	switch kind {
	case metric.PayloadHistogram:
		m.Histograms++
	case metric.PayloadStart:
		m.Starts++
	case metric.PayloadInterval:
		m.Intervals++
	default:
		m.Records++
	}
}
