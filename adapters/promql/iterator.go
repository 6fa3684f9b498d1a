package promql

import (
	"cmp"

	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/tsdb/chunkenc"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/ports/workload"
)

// series implements storage.Series.
type series struct {
	labels    labels.Labels
	columns   []rawdata.Column
	firstStep int // of a result of Pushdown

	// The remaining fields are set only for stored series, not for computed ones.
	source        *source
	deferred      *deferral // nil if the series came with its columns
	points        int64     // that the engine creates from it
	hasHistograms bool
	isDelta       bool
	history       *history // of a delta series whose total begins before its samples
	twin          *series  // the delta series with the same labels, with which it is merged
	isTwin        bool     // of another series
}

// samples returns the approximate number of samples of a deferred series, and otherwise 0.
func (s *series) samples() int {
	if s.deferred == nil {
		return 0
	}
	return s.deferred.Samples
}

// Labels implements storage.Series.
func (s *series) Labels() labels.Labels { return s.labels }

// Iterator implements storage.Series. It invalidates the iterators of earlier deferred series, unless the set has
// readsAtOnce.
func (s *series) Iterator(reuse chunkenc.Iterator) chunkenc.Iterator {
	it, ok := reuse.(*iterator)
	if !ok {
		it = &iterator{}
	}
	buffer := it.ahead.Payload
	*it = iterator{series: s, at: noTime}
	it.ahead.Payload = buffer
	it.continueWith(s.columns, nil, nil)
	if s.source == nil {
		return it
	}
	if s.deferred != nil {
		it.continueWith(s.open())
	}
	set := s.source.set
	it.hidesStart = set.querier.starts == startsOn
	if s.isDelta && set.view == viewIntervals {
		return intervals{it}
	}
	if s.isDelta && set.view != viewStored {
		return newAccumulator(it, set.from)
	}
	it.keepsTies = set.ties == tiesAll && s.twin == nil && !s.isTwin // merging twins would drop ties
	// Samples before the range are only read to detect histogram resets.
	for it.fill() && it.ahead.At.UnixMilli() < set.from {
		it.Next()
	}
	it.at = noTime // nothing has been read as far as the caller knows
	return it
}

// iterator implements chunkenc.Iterator over the columns of a series. Timestamps have microsecond precision here and
// millisecond precision in Prometheus. Unless keepsTies is set, the deltas of a millisecond are added up, and of other
// samples the last one wins.
type iterator struct {
	ahead    rawdata.Records // at the first record after the current sample, if hasAhead is set
	hasAhead bool
	series   *series
	pages    *pages // that follow the columns, or nil
	err      error
	// hidesStart keeps the result for this series from depending on whether the query also reads delta series.
	hidesStart bool
	keepsTies  bool // each float of a millisecond is a sample of its own
	tied       bool // another sample of the current millisecond follows
	warned     bool // of dropped samples

	at    millis
	value float64
	kind  chunkenc.ValueType
	start millis // the counter's start timestamp, or 0 if unknown

	histogram    *histogram.FloatHistogram   // of the sample, if it is one
	intHistogram *histogram.Histogram        // its integer form, if it has one
	buffers      [2]histogram.FloatHistogram // for histogram and previous
	previous     *histogram.FloatHistogram
	previousAt   millis
	hint         histogram.CounterResetHint
}

// fill reads further pages until there is a record ahead, and reports whether there is one.
func (it *iterator) fill() bool {
	for !it.hasAhead && it.pages != nil {
		it.continueWith(it.series.readPage(it.pages))
	}
	return it.hasAhead
}

// continueWith continues with columns, and then with the rest. An error ends the iterator.
func (it *iterator) continueWith(columns []rawdata.Column, rest *pages, err error) {
	workload.Yield(workload.PerSeries + rawdata.LenOf(columns))
	it.ahead.Reset(columns)
	it.hasAhead = err == nil && it.ahead.Next()
	it.pages = rest
	if err != nil {
		it.pages, it.err = nil, err
		q := it.series.source.set.querier
		q.failure = cmp.Or(q.failure, err)
	}
}

// Next implements chunkenc.Iterator.
func (it *iterator) Next() chunkenc.ValueType {
	it.kind = chunkenc.ValNone
	it.tied = false
	r := &it.ahead
	for it.kind == chunkenc.ValNone && (it.hasAhead || it.fill()) { // repeats after records that are no samples
		it.at, it.start = r.At.UnixMilli(), 0
		for next := (it.at + 1) * microsPerMilli; it.hasAhead && int64(r.At) < next; it.hasAhead = r.Next() {
			switch {
			case !r.HasNumber:
			case it.kind == chunkenc.ValNone:
				it.value = r.Number
				it.kind = chunkenc.ValFloat
			case it.kind == chunkenc.ValFloat && it.keepsTies:
				it.tied = true
				return it.kind
			default:
				it.mergeFloat(r.Number)
			}
			if len(r.Payload) > 0 {
				it.decode(r.Payload)
			}
		}
	}
	return it.kind
}

// mergeFloat reads a float that follows another sample in its millisecond.
func (it *iterator) mergeFloat(value float64) {
	switch {
	case it.kind == chunkenc.ValFloat && metric.IsStale(it.value):
	case it.kind == chunkenc.ValFloat && it.series.isDelta:
		value += it.value
	default:
		it.warnDropped()
	}
	it.value = value
	it.kind = chunkenc.ValFloat
}

// Seek implements chunkenc.Iterator.
func (it *iterator) Seek(at millis) chunkenc.ValueType {
	if it.at != noTime && it.at >= at {
		return it.kind
	}
	// After a histogram, each one must be read to detect resets.
	if it.previous == nil && it.hasAhead && it.ahead.At.UnixMilli() < at {
		it.ahead.SkipTo(metric.Timestamp(at * microsPerMilli))
		it.hasAhead = it.ahead.Next()
	}
	for it.Next() != chunkenc.ValNone && it.at < at {
	}
	return it.kind
}

// At implements chunkenc.Iterator.
func (it *iterator) At() (at millis, value float64) { return it.at, it.value }

// AtT implements chunkenc.Iterator. The engine stops filling a range at the first sample for which AtT reaches its end,
// but takes the time of a float from At. All but the last sample of a millisecond therefore report the previous one.
func (it *iterator) AtT() millis {
	if it.tied {
		return it.at - 1
	}
	return it.at
}

// AtST implements chunkenc.Iterator.
func (it *iterator) AtST() millis {
	if it.hidesStart {
		return 0
	}
	return it.start
}

// Err implements chunkenc.Iterator.
func (it *iterator) Err() error { return it.err }
