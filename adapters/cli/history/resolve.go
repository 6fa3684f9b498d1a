package history

import (
	"context"
	"maps"

	"github.com/prometheus/prometheus/prompb"

	"github.com/raftmetrics/raftmetrics/adapters/format/bounds"
	"github.com/raftmetrics/raftmetrics/domain/merge"
)

// resolveOverlaps changes a batch so that none of its samples counts twice, and counts what is not sent.
func (h *directoryImport) resolveOverlaps(ctx context.Context, batch []prompb.TimeSeries) error {
	if h.isBlind() {
		return nil
	}
	resolved := make([]merge.HistorySeries, len(batch))
	for i := range batch {
		resolved[i] = h.describe(batch[i])
	}
	dropped, err := h.overlaps.Resolve(ctx, resolved)
	for i := range batch {
		keepSamples(&batch[i], resolved[i].Samples)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.mu.leftToRules += dropped.LeftToRules
	h.mu.total.Present += dropped.Present
	return err
}

// describe returns a series in the form that the OverlapResolver takes.
func (h *directoryImport) describe(series prompb.TimeSeries) merge.HistorySeries {
	described := merge.HistorySeries{
		Labels:  make(map[string]string, len(series.Labels)),
		Samples: make([]merge.HistorySample, 0, countSamples(series)),
	}
	for _, label := range series.Labels {
		described.Labels[label.Name] = label.Value
	}
	if h.relabeler.NormalizesBounds() {
		if other := maps.Clone(described.Labels); bounds.Normalize(other) {
			described.Respelled = other // An earlier import may not have known its type.
		}
	}
	for i, one := range series.Samples {
		described.Samples = append(described.Samples,
			merge.HistorySample{Millis: one.Timestamp, Value: one.Value, Index: i})
	}
	for i := range series.Histograms {
		one := &series.Histograms[i]
		described.Samples = append(described.Samples,
			merge.HistorySample{Millis: one.Timestamp, Value: one.Sum, IsHistogram: true, Index: i})
	}
	return described
}

// keepSamples reduces a series to the kept samples, with their times. They are in their original order, so no sample is
// overwritten before it is copied.
func keepSamples(series *prompb.TimeSeries, kept []merge.HistorySample) {
	floats, histograms := series.Samples[:0], series.Histograms[:0]
	for _, one := range kept {
		if one.IsHistogram {
			series.Histograms[one.Index].Timestamp = one.Millis
			histograms = append(histograms, series.Histograms[one.Index])
		} else {
			series.Samples[one.Index].Timestamp = one.Millis
			floats = append(floats, series.Samples[one.Index])
		}
	}
	series.Samples = floats
	series.Histograms = histograms
}
