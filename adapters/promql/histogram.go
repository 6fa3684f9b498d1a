package promql

import (
	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/model/value"
	"github.com/prometheus/prometheus/tsdb/chunkenc"

	"github.com/raftmetrics/raftmetrics/adapters/format/payload"
)

// decode reads the payload of the present sample.
func (it *iterator) decode() {
	if start, ok := payload.DecodeStart(it.payload, it.value); ok {
		it.start = start
		return
	}
	stored, ok := payload.DecodeHistogram(it.payload)
	if !ok {
		return
	}
	it.start, it.exact, it.kind = stored.StartTimestamp, nil, chunkenc.ValFloatHistogram
	if !stored.IsFloatHistogram() {
		it.exact, it.kind = stored.ToIntHistogram(), chunkenc.ValHistogram
	}
	it.histogram = stored.ToFloatHistogram()
	it.hint = it.histogram.CounterResetHint
	if from, _ := it.series.source.selector.Windows.Next(it.at * microsPerMilli); it.beforeAt*microsPerMilli < from {
		it.before = nil // the samples between two windows may be missing
	}
	// Prometheus' own storage never says that there was a reset, only that there was none.
	if before := it.before; it.hint == histogram.UnknownCounterReset && before != nil && before.CounterResetHint != histogram.GaugeType &&
		!value.IsStaleNaN(it.histogram.Sum) && !it.histogram.DetectReset(before) {
		it.hint = histogram.NotCounterReset
	}
	it.before, it.beforeAt = it.histogram, it.at
}

// AtHistogram implements chunkenc.Iterator.
func (it *iterator) AtHistogram(*histogram.Histogram) (millis, *histogram.Histogram) {
	h := it.exact.Copy()
	h.CounterResetHint = it.hint
	return it.at, h
}

// AtFloatHistogram implements chunkenc.Iterator.
func (it *iterator) AtFloatHistogram(*histogram.FloatHistogram) (millis, *histogram.FloatHistogram) {
	h := it.histogram.Copy()
	h.CounterResetHint = it.hint
	return it.at, h
}
