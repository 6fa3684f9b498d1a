package rawdata

import (
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// Run has consecutive stored values of one series, ascending by time.
type Run struct {
	Series metric.Series
	Times  []int64
	Values []float64
}

// Run returns a copy of the series' columns.
func (s *Series) Run() Run {
	r := Run{Series: s.Series, Times: make([]int64, 0, s.Len()), Values: make([]float64, 0, s.Len())}
	for _, c := range s.Columns {
		for i := range c.Len() {
			r.Times = append(r.Times, c.At(i))
		}
		r.Values = append(r.Values, c.Values()...)
	}
	return r
}

// Cut returns the values before a time, and the others.
func (r Run) Cut(at metric.Timestamp) (before, rest Run) {
	i, _ := slices.BinarySearch(r.Times, int64(at))
	return Run{r.Series, r.Times[:i], r.Values[:i]}, Run{r.Series, r.Times[i:], r.Values[i:]}
}

// Samples counts the samples as users do: a histogram is one, and a stale marker none.
func (r Run) Samples() int {
	marked := CountMarked([]Series{{Columns: []Column{ColumnOf(r.Times, r.Values)}}})
	n := marked.Samples()
	for _, value := range r.Values {
		if metric.IsFinite(value) {
			n++
		}
	}
	return n
}
