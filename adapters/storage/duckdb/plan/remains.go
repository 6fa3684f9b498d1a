package plan

import (
	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
)

// Remains is how much of a sealed file is still needed, by weight. It is the result of a review.
type Remains struct {
	Live           int64 // neither masked nor expired
	Masked         int64 // and not expired
	ExpiredMetrics int64 // expired, of the metrics that have nothing live in the file
	HasDeleted     bool  // a mask hides samples of users' metrics
	HasFailed      bool  // it could not be rewritten, because it is damaged
}

// LiveBytes estimates the size of a rewritten file.
func (r Remains) LiveBytes(f *shardfile.Sealed) int64 {
	return int64(float64(f.Bytes) * float64(r.Live) / float64(max(1, f.Weight, r.Live)))
}

// Tally adds up the days of a sealed file to its Remains.
type Tally struct {
	cutoffs shardfile.Cutoffs
	masked  int64
	metrics map[catalog.MetricID]*metricTally
}

type metricTally struct {
	live, expired int64
	lastDay       int64 // its start
}

// NewTally returns an empty tally.
func NewTally(cutoffs shardfile.Cutoffs) *Tally {
	return &Tally{cutoffs: cutoffs, metrics: map[catalog.MetricID]*metricTally{}}
}

// Add adds a metric's day, of which masks leave unmaskedBytes.
func (t *Tally) Add(day shardfile.DayTotal, unmaskedBytes int64) {
	start, m := int64(day.Day.Start()), t.metrics[day.Metric]
	if m == nil {
		m = &metricTally{lastDay: start}
		t.metrics[day.Metric] = m
	}
	m.lastDay = max(m.lastDay, start)
	if start < t.cutoffs.Of(day.Metric) {
		m.expired += day.Bytes
		return
	}
	m.live += unmaskedBytes
	t.masked += day.Bytes - unmaskedBytes
}

// Remains returns the weights.
func (t *Tally) Remains() Remains {
	remains := Remains{Masked: t.masked}
	liveByCutoff := map[int64]int64{}
	for id, m := range t.metrics {
		remains.Live += m.live
		liveByCutoff[t.cutoffs.Of(id)] += m.live
	}
	for _, m := range t.metrics {
		// A cut-off may have passed this metric only because it ended early. If that cut-off has much more to expire in
		// the file, the metric leaves with the rest.
		following := int64(0)
		for cutoff, live := range liveByCutoff {
			if cutoff > m.lastDay {
				following += live
			}
		}
		if m.live == 0 && following*100 <= remains.Live*expiredPercentMin {
			remains.ExpiredMetrics += m.expired
		}
	}
	return remains
}
