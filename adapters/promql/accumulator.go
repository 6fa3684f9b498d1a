package promql

import (
	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/tsdb/chunkenc"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// accumulator implements chunkenc.Iterator over the running total of a delta series.
type accumulator struct {
	deltas   *iterator
	from     millis // earlier samples only count towards the total
	restarts bool   // see viewCounter

	kind  chunkenc.ValueType // of the current sample
	value float64

	sum       float64
	histogram *histogram.FloatHistogram
	sumKind   chunkenc.ValueType // which of the two is the total; ValNone before the first delta
	last      millis             // the time of the latest delta
	start     millis             // of the total, if it restarts
}

func newAccumulator(deltas *iterator, of *seriesSet) *accumulator {
	return &accumulator{
		deltas: deltas, from: of.from, restarts: of.view == viewCounter, last: of.deltaOrigin().UnixMilli() - 1,
	}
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
			a.addHistogram(a.deltas.histogram)
		}
		if a.deltas.at >= a.from {
			return a.kind
		}
	}
}

// addFloat adds a delta. Stale markers and other values that are not finite are passed on, and spoil no later total.
func (a *accumulator) addFloat(delta float64) {
	a.value = delta
	if !metric.IsFinite(delta) {
		return
	}
	if !a.continues() {
		a.restart()
	}
	a.sum += delta
	a.value, a.last = a.sum, a.deltas.at
}

// addHistogram adds a delta. The total has the lowest resolution of all deltas.
func (a *accumulator) addHistogram(delta *histogram.FloatHistogram) {
	added := false
	if a.continues() {
		_, _, _, err := a.histogram.Add(delta) // fails between exponential and custom buckets
		added = err == nil
	}
	if !added {
		a.restart()
		a.histogram = delta.Copy()
	}
	a.histogram.CounterResetHint, a.last = histogram.UnknownCounterReset, a.deltas.at
}

// deltaStart returns when the interval of the current delta began: at the previous one, unless it says otherwise.
func (a *accumulator) deltaStart() millis {
	if start := a.deltas.start; start != 0 && start < a.deltas.at {
		return max(start, a.last)
	}
	return a.last
}

// continues reports whether the current delta belongs to the total so far.
func (a *accumulator) continues() bool {
	if a.kind != a.sumKind || !a.restarts {
		return a.kind == a.sumKind
	}
	// SDKs send nothing for an interval without measurements. A shorter distance is jitter.
	start := a.deltaStart()
	paused := start-a.last > (a.deltas.at-start)/2
	return !paused && periodOf(a.deltas.at) == periodOf(a.last)
}

// restart begins a new total with the current delta.
func (a *accumulator) restart() {
	a.sum, a.sumKind = 0, a.kind
	if a.restarts {
		a.start = a.deltaStart()
	}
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
func (a *accumulator) AtST() millis { return a.start }

// Err implements chunkenc.Iterator.
func (a *accumulator) Err() error { return a.deltas.err }
