package promql

import (
	"cmp"
	"math"
	"slices"

	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/model/value"
	writev2 "github.com/prometheus/prometheus/prompb/io/prometheus/write/v2"
	"github.com/prometheus/prometheus/tsdb/chunkenc"

	"github.com/raftmetrics/raftmetrics/adapters/format/payload"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// decode reads the payload of the current sample.
func (it *iterator) decode(data []byte) {
	if start, ok := payload.DecodeStart(data, it.value); ok {
		it.start = start
		return
	}
	if length, ok := payload.DecodeInterval(data); ok {
		it.start = min(cmp.Or(it.start, it.at), it.at-length)
		return
	}
	stored, ok := payload.DecodeHistogram(data)
	if !ok {
		return
	}
	// Earlier releases stored such histograms. The engine cannot add them, and takes each for a counter reset.
	if math.IsNaN(stored.ZeroThreshold) {
		it.continueWith(nil, nil, fault.Newf(fault.Unprocessable, "execution",
			"the series %.300s has a histogram whose zero threshold is NaN; exclude or delete that series",
			it.series.labels.String()))
		return
	}
	if it.kind != chunkenc.ValNone {
		if it.addHistogram(&stored) {
			return
		}
		if it.kind != chunkenc.ValFloat || !value.IsStaleNaN(it.value) {
			it.warnDropped()
		}
	}
	it.setHistogram(&stored)
	if it.series.isDelta { // A smaller delta is no reset, of which a sum would warn.
		it.hint = histogram.NotCounterReset
		return
	}
	it.hint = it.histogram.CounterResetHint
	if from, _ := it.series.source.selector.Windows.Next(it.at * microsPerMilli); it.previousAt*microsPerMilli < from {
		it.previous = nil // the samples between two windows may be missing
	}
	// Prometheus' own storage never reports a reset, only the absence of one.
	if before := it.previous; it.hint == histogram.UnknownCounterReset && before != nil &&
		before.CounterResetHint != histogram.GaugeType &&
		!value.IsStaleNaN(it.histogram.Sum) && !isReset(it.histogram, before) {
		it.hint = histogram.NotCounterReset
	}
	it.previous, it.previousAt = it.histogram, it.at
}

// setHistogram makes a histogram the current sample, and keeps the previous one intact.
func (it *iterator) setHistogram(stored *writev2.Histogram) {
	it.start = stored.StartTimestamp
	if stored.IsFloatHistogram() {
		it.kind = chunkenc.ValFloatHistogram
		it.histogram = stored.ToFloatHistogram()
		return
	}
	buffer := &it.buffers[0]
	if buffer == it.previous {
		buffer = &it.buffers[1]
	}
	it.kind = chunkenc.ValHistogram
	it.intHistogram = stored.ToIntHistogram()
	it.histogram = it.intHistogram.ToFloat(buffer)
}

// isReset is h.DetectReset, with a shortcut for the usual case: the same buckets, of which none has fallen.
func isReset(h, before *histogram.FloatHistogram) bool {
	notLess := func(a, b float64) bool { return a >= b }
	hasGrown := h.Schema == before.Schema && h.ZeroThreshold == before.ZeroThreshold &&
		h.Count >= before.Count && h.ZeroCount >= before.ZeroCount && slices.Equal(h.CustomValues, before.CustomValues) &&
		slices.Equal(h.PositiveSpans, before.PositiveSpans) && slices.Equal(h.NegativeSpans, before.NegativeSpans) &&
		slices.EqualFunc(h.PositiveBuckets, before.PositiveBuckets, notLess) &&
		slices.EqualFunc(h.NegativeBuckets, before.NegativeBuckets, notLess)
	return !hasGrown && h.DetectReset(before)
}

// addHistogram adds a delta to the one before it in its millisecond, and reports whether that is possible.
func (it *iterator) addHistogram(delta *writev2.Histogram) bool {
	if !it.series.isDelta || it.kind == chunkenc.ValFloat {
		return false
	}
	_, _, _, err := it.histogram.Add(delta.ToFloatHistogram())
	it.kind = chunkenc.ValFloatHistogram
	it.start = min(cmp.Or(it.start, it.at), cmp.Or(delta.StartTimestamp, it.at))
	return err == nil
}

// AtHistogram implements chunkenc.Iterator.
func (it *iterator) AtHistogram(h *histogram.Histogram) (millis, *histogram.Histogram) {
	if h == nil {
		h = it.intHistogram.Copy()
	} else {
		it.intHistogram.CopyTo(h)
	}
	h.CounterResetHint = it.hint
	return it.at, h
}

// AtFloatHistogram implements chunkenc.Iterator.
func (it *iterator) AtFloatHistogram(h *histogram.FloatHistogram) (millis, *histogram.FloatHistogram) {
	if h == nil {
		h = it.histogram.Copy()
	} else {
		it.histogram.CopyTo(h)
	}
	h.CounterResetHint = it.hint
	return it.at, h
}
