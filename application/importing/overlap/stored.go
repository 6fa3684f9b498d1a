package overlap

import (
	"context"
	"math"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/merge"
)

// span is a range of milliseconds with both ends included.
type span struct{ from, to int64 }

func emptySpan() span { return span{from: math.MaxInt64, to: math.MinInt64} }

func (s *span) isEmpty() bool { return s.from > s.to }

func (s *span) include(millis int64) {
	s.from = min(s.from, millis)
	s.to = max(s.to, millis)
}

func (s *span) includeFloats(samples []merge.HistorySample) (found bool) {
	for _, one := range samples {
		if !one.IsHistogram {
			s.include(one.Millis)
			found = true
		}
	}
	return found
}

// deltaListing is a result of findDeltas. Most batches of a block have the same hours, and share one.
type deltaListing struct {
	from, to time.Time
	names    []string
}

// findDeltas returns the sorted names of the metrics that have delta series in the hours of a batch. Other times
// may be in an archive that is down.
func (r *resolver) findDeltas(ctx context.Context, batch []merge.HistorySeries) ([]string, error) {
	floats := emptySpan()
	for _, series := range batch {
		floats.includeFloats(series.Samples)
	}
	if floats.isEmpty() {
		return nil, nil
	}
	from := time.UnixMilli(floats.from).Truncate(time.Hour)
	to := time.UnixMilli(floats.to).Truncate(time.Hour).Add(time.Hour)
	if last := r.deltas.Load(); last != nil && last.from.Equal(from) && last.to.Equal(to) {
		return last.names, nil
	}
	names, err := r.target.DeltaMetrics(ctx, from, to)
	if err != nil {
		return nil, err
	}
	r.deltas.Store(&deltaListing{from: from, to: to, names: names})
	return names, nil
}

// storedSeries has stored samples by the key of their labels.
type storedSeries map[string]storedSamples

// storedSamples has the samples of a series by their timestamp.
type storedSamples map[int64]merge.HistorySample

func (s storedSeries) of(labels map[string]string) storedSamples { return s[rule.LabelsKey(labels)] }

// fetchStored reads the samples that may equal the imported floats, and the results of rules that the imported samples
// may replace.
func (r *resolver) fetchStored(ctx context.Context, overlaps []overlap) (storedSeries, error) {
	var selected []map[string]string
	times := emptySpan()
	for _, o := range overlaps {
		hasFloats := times.includeFloats(o.series.Samples)
		if hasFloats || len(o.groups) > 0 {
			selected = append(selected, o.series.Labels)
		}
		for _, g := range o.groups {
			for _, one := range o.series.Samples {
				if !one.IsStale() {
					times.include(one.Millis - g.Interval.Milliseconds())
					times.include(one.Millis + g.Interval.Milliseconds())
				}
			}
		}
	}
	if times.isEmpty() {
		return storedSeries{}, nil
	}
	found, err := r.target.Samples(ctx, selected, times.from, times.to)
	if err != nil {
		return nil, err
	}
	stored := make(storedSeries, len(found))
	for _, series := range found {
		samples := make(storedSamples, len(series.Samples))
		for _, one := range series.Samples {
			samples[one.Millis] = one
		}
		stored[rule.LabelsKey(series.Labels)] = samples
	}
	return stored, nil
}
