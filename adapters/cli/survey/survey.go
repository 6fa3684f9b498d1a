// Package survey counts the samples, series and times of an input, for the summary of an import.
package survey

import (
	"fmt"

	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

// seriesCountedMax bounds the series that a survey counts.
const seriesCountedMax = 1_000_000

// Survey summarizes an input.
type Survey struct {
	Samples     int
	First, Last metric.Timestamp
	Metrics     map[string]map[string]bool // their tag keys
	Tags        map[string]bool
	Footprint   merge.Footprint
	Cutoffs     metric.Cutoffs // older samples can't be stored
	Expired     int            // number of such samples

	series  map[uint64]bool                    // by hash
	cutoffs map[metric.Metric]metric.Timestamp // of the first metrics, since rules are patterns
}

// IsExpired reports whether a row is outside the retention.
func (s *Survey) IsExpired(r merge.InputRow) bool {
	if len(s.Cutoffs.Rules) == 0 && r.At >= s.Cutoffs.Default {
		return false
	}
	name := r.Series.Name()
	cutoff, known := s.cutoffs[name]
	if !known {
		cutoff = s.Cutoffs.Of(name)
		if len(s.cutoffs) < seriesCountedMax {
			s.cutoffs[name] = cutoff
		}
	}
	return r.At < cutoff
}

// New returns an empty survey.
func New(cutoffs metric.Cutoffs) Survey {
	return Survey{
		Cutoffs: cutoffs, First: metric.TimestampMax, Last: metric.TimestampMin,
		series: map[uint64]bool{}, Metrics: map[string]map[string]bool{}, Tags: map[string]bool{},
		cutoffs: map[metric.Metric]metric.Timestamp{},
	}
}

// AddRow counts a row.
func (s *Survey) AddRow(r merge.InputRow) {
	s.addSeries(r.Series)
	s.Samples++
	if s.IsExpired(r) {
		s.Expired++
	}
	if r.At != merge.Untimed {
		s.AddTime(r.At)
	}
}

// AddRun counts a record, and returns its whole milliseconds that are inside the retention.
func (s *Survey) AddRun(r rawdata.Run) rawdata.Run {
	s.addSeries(r.Series)
	s.Samples += r.Samples()
	for i, at := range r.Times {
		s.AddTime(metric.Timestamp(rawdata.RecordTime(at, r.Values[i])))
	}
	expired, kept := r.Cut((s.Cutoffs.Of(r.Series.Name()) + metric.Millisecond - 1).MillisecondStart())
	s.Expired += expired.Samples()
	return kept
}

// AddTime extends the range of times.
func (s *Survey) AddTime(at metric.Timestamp) {
	s.First = min(s.First, at)
	s.Last = max(s.Last, at)
}

// CountSeries counts a series by a hash, and reports whether that has raised the count.
func (s *Survey) CountSeries(hash uint64) bool {
	if s.series[hash] || len(s.series) >= seriesCountedMax {
		return false
	}
	s.series[hash] = true
	return true
}

func (s *Survey) addSeries(series metric.Series) {
	if !s.CountSeries(series.KeyHash()) {
		return
	}
	s.Footprint.Add(series)
	name := series.Name().String()
	if s.Metrics[name] == nil {
		s.Metrics[name] = map[string]bool{}
	}
	for _, tag := range series.Tags().All() {
		s.Metrics[name][tag.Key] = true
		s.Tags[tag.Key] = true
	}
}

// SeriesCount returns the number of series, in words.
func (s *Survey) SeriesCount() string {
	if len(s.series) >= seriesCountedMax {
		return fmt.Sprintf("over %d series", len(s.series))
	}
	return fmt.Sprintf("%d series", len(s.series))
}
