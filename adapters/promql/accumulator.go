package promql

import (
	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/tsdb/chunkenc"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// accumulator implements chunkenc.Iterator over the running total of a delta series.
type accumulator struct {
	deltas *iterator
	from   millis // earlier samples only count towards the total

	kind  chunkenc.ValueType // of the current sample
	value float64

	// Floats and histograms have a total each. The sum is compensated, so that it does not depend on how much of it
	// comes from rollups.
	sum       aggregate.Partial
	histogram *histogram.FloatHistogram // nil before the first one
}

func newAccumulator(deltas *iterator, from millis) *accumulator {
	deltas.keepsTies = true // It would round their sum.
	a := &accumulator{deltas: deltas, from: from}
	if h := deltas.series.history; h != nil {
		a.sum = h.sum
	}
	return a
}

// Next implements chunkenc.Iterator.
func (a *accumulator) Next() chunkenc.ValueType {
	for {
		switch a.kind = a.deltas.Next(); a.kind {
		case chunkenc.ValNone:
			return a.kind
		case chunkenc.ValFloat:
			a.addFloat(a.deltas.value)
		default:
			a.kind = chunkenc.ValFloatHistogram
			if err := a.addEarlierHistograms(); err != nil {
				a.deltas.continueWith(nil, nil, err)
				continue
			}
			a.addHistogram(a.deltas.histogram)
		}
		if a.deltas.at >= a.from && !a.deltas.tied {
			return a.kind
		}
	}
}

// addFloat adds a delta. Stale markers and other values that are not finite are passed on, and spoil no later total.
func (a *accumulator) addFloat(delta float64) {
	a.value = delta
	if metric.IsFinite(delta) {
		a.sum.Add(delta)
		parts := a.sum.Parts()
		a.value = parts.Sum + parts.Compensation
	}
}

// addEarlierHistograms begins the total of a series that was not known to have histograms.
func (a *accumulator) addEarlierHistograms() error {
	if a.histogram != nil || a.deltas.series.history == nil {
		return nil
	}
	earlier, release := a.deltas.series.readHistory()
	defer release()
	for earlier.Next() != chunkenc.ValNone {
		if earlier.kind != chunkenc.ValFloat {
			a.addHistogram(earlier.histogram)
		}
	}
	return earlier.err
}

// addHistogram adds a delta. The total has the lowest resolution of all deltas.
func (a *accumulator) addHistogram(delta *histogram.FloatHistogram) {
	added := false
	if a.histogram != nil {
		_, _, _, err := a.histogram.Add(delta) // fails between exponential and custom buckets
		added = err == nil
	}
	if !added {
		a.histogram = delta.Copy()
	}
	a.histogram.CounterResetHint = histogram.UnknownCounterReset
}

// Seek implements chunkenc.Iterator. It reads every sample, since each counts.
func (a *accumulator) Seek(at millis) chunkenc.ValueType {
	if a.kind != chunkenc.ValNone && a.deltas.at >= at {
		return a.kind
	}
	for a.Next() != chunkenc.ValNone && a.deltas.at < at {
	}
	return a.kind
}

// At implements chunkenc.Iterator.
func (a *accumulator) At() (at millis, value float64) { return a.deltas.at, a.value }

// AtHistogram implements chunkenc.Iterator. It must not be called, because Next returns only float histograms.
func (a *accumulator) AtHistogram(*histogram.Histogram) (millis, *histogram.Histogram) {
	panic("the total of a delta series is no integer histogram")
}

// AtFloatHistogram implements chunkenc.Iterator.
func (a *accumulator) AtFloatHistogram(*histogram.FloatHistogram) (millis, *histogram.FloatHistogram) {
	return a.deltas.at, a.histogram.Copy().Compact(0)
}

// AtT implements chunkenc.Iterator.
func (a *accumulator) AtT() millis { return a.deltas.at }

// AtST implements chunkenc.Iterator.
func (a *accumulator) AtST() millis { return 0 }

// Err implements chunkenc.Iterator.
func (a *accumulator) Err() error { return a.deltas.err }
