package rule

import (
	"time"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// SeriesResult holds the results of a recording rule for one series over consecutive evaluations.
type SeriesResult struct {
	Series metric.Series
	Points []Point // ascending
}

// Point is one result. More has the remaining values of a histogram, as in Sample.
type Point struct {
	At    metric.Timestamp
	Value float64
	More  []float64
}

// WritesAt reports whether g writes results at a timestamp. Histograms also take the microseconds after it.
func (g *Group) WritesAt(at metric.Timestamp) bool {
	evaluated := at.Time().Add(g.QueryOffset)
	return evaluated.Sub(g.Slot(evaluated)) < time.Millisecond
}
