package promql

import (
	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/model/value"
	"github.com/prometheus/prometheus/tsdb/chunkenc"

	"github.com/raftmetrics/raftmetrics/adapters/format/payload"
)

// decode reads the payload of the current sample.
func (it *iterator) decode() {
	if start, ok := payload.DecodeStart(it.payload, it.value); ok {
		it.start = start
		return
	}
	if length, ok := payload.DecodeInterval(it.payload); ok {
		it.start = it.at - length
		return
	}
	stored, ok := payload.DecodeHistogram(it.payload)
	if !ok {
		return
	}
	it.start, it.intHistogram, it.kind = stored.StartTimestamp, nil, chunkenc.ValFloatHistogram
	if !stored.IsFloatHistogram() {
		it.intHistogram, it.kind = stored.ToIntHistogram(), chunkenc.ValHistogram
	}
	it.histogram = stored.ToFloatHistogram()
	it.hint = it.histogram.CounterResetHint
	if from, _ := it.series.source.selector.Windows.Next(it.at * microsPerMilli); it.previousAt*microsPerMilli < from {
		it.previous = nil // the samples between two windows may be missing
	}
	// Prometheus' own storage never reports a reset, only the absence of one.
	if before := it.previous; it.hint == histogram.UnknownCounterReset && before != nil &&
		before.CounterResetHint != histogram.GaugeType &&
		!value.IsStaleNaN(it.histogram.Sum) && !it.histogram.DetectReset(before) {
		it.hint = histogram.NotCounterReset
	}
	it.previous, it.previousAt = it.histogram, it.at
}

// AtHistogram implements chunkenc.Iterator.
func (it *iterator) AtHistogram(*histogram.Histogram) (millis, *histogram.Histogram) {
	h := it.intHistogram.Copy()
	h.CounterResetHint = it.hint
	return it.at, h
}

// AtFloatHistogram implements chunkenc.Iterator.
func (it *iterator) AtFloatHistogram(*histogram.FloatHistogram) (millis, *histogram.FloatHistogram) {
	h := it.histogram.Copy()
	h.CounterResetHint = it.hint
	return it.at, h
}
