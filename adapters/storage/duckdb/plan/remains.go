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
	cutoffs       shardfile.Cutoffs
	masked        int64
	live, expired map[catalog.MetricID]int64
}

// NewTally returns an empty tally.
func NewTally(cutoffs shardfile.Cutoffs) *Tally {
	return &Tally{cutoffs: cutoffs, live: map[catalog.MetricID]int64{}, expired: map[catalog.MetricID]int64{}}
}

// Add adds a metric's day, of which masks leave unmaskedBytes.
func (t *Tally) Add(day shardfile.DayTotal, unmaskedBytes int64) {
	if int64(day.Day.Start()) < t.cutoffs.Of(day.Metric) {
		t.expired[day.Metric] += day.Bytes
		return
	}
	t.live[day.Metric] += unmaskedBytes
	t.masked += day.Bytes - unmaskedBytes
}

// Remains returns the weights.
func (t *Tally) Remains() Remains {
	remains := Remains{Masked: t.masked}
	for _, bytes := range t.live {
		remains.Live += bytes
	}
	for id, bytes := range t.expired {
		if t.live[id] == 0 {
			remains.ExpiredMetrics += bytes
		}
	}
	return remains
}
