package rule

import (
	"time"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// Course is what a recording rule says of one series, evaluation after evaluation.
type Course struct {
	Series metric.Series
	Points []Point // ascending
}

// Point is one result. More has what a histogram takes besides Value, as in Reading.
type Point struct {
	At    metric.Timestamp
	Value float64
	More  []float64
}

// Wrote reports whether g writes results at a time. Those of histograms take the microseconds after it, too.
func (g *Group) Wrote(at metric.Timestamp) bool {
	evaluated := at.Time().Add(g.QueryOffset)
	return evaluated.Sub(g.Slot(evaluated)) < time.Millisecond
}
