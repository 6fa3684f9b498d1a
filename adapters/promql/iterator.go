package promql

import (
	"cmp"

	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/tsdb/chunkenc"

	"github.com/raftmetrics/raftmetrics/adapters/format/payload"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

// series implements storage.Series.
type series struct {
	labels  labels.Labels
	columns []rawdata.Column

	// The remaining fields are set only for stored series, not for computed ones.
	source        *source
	deferred      *deferral // nil if the series came with its columns
	points        int64     // that the engine creates from it
	hasHistograms bool
	isDelta       bool
	twin          *series // the delta series with the same labels, with which it is merged
	isTwin        bool    // of another series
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
	*it = iterator{Position: payload.Position{Columns: s.columns}, series: s, at: noTime, payload: it.payload[:0]}
	if s.source == nil {
		return it
	}
	if s.deferred != nil {
		it.continueWith(s.open())
	}
	set := s.source.set
	it.hidesStart = set.querier.starts == startsOn
	if s.isDelta && set.view != viewStored {
		return newAccumulator(it, set)
	}
	// Samples before the range are only read to detect histogram resets.
	for at, _, ok := it.peek(); ok && metric.Timestamp(at).UnixMilli() < set.from; at, _, ok = it.peek() {
		it.Next()
	}
	it.at = noTime // nothing has been read as far as the caller knows
	return it
}

// iterator implements chunkenc.Iterator over the columns of a series. Timestamps have microsecond precision here and
// millisecond precision in Prometheus: the last sample of a millisecond wins.
type iterator struct {
	payload.Position
	series *series
	pages  []span // that follow the columns
	err    error
	// hidesStart keeps the result for this series from depending on whether the query also reads delta series.
	hidesStart bool

	at      millis
	value   float64
	kind    chunkenc.ValueType
	start   millis // the counter's start timestamp, or 0 if unknown
	payload []byte

	histogram    *histogram.FloatHistogram // of the sample, if it is one
	intHistogram *histogram.Histogram      // its integer form, or nil for a float histogram
	previous     *histogram.FloatHistogram
	previousAt   millis
	hint         histogram.CounterResetHint
}

// peek is like Peek, but reads the next page when the columns are exhausted.
func (it *iterator) peek() (at int64, value float64, ok bool) {
	at, value, ok = it.Peek()
	for !ok && len(it.pages) > 0 {
		page := it.pages[0]
		it.pages = it.pages[1:]
		it.continueWith(it.series.readPage(page))
		at, value, ok = it.Peek()
	}
	return at, value, ok
}

// continueWith continues with columns, then with pages, and then with the remaining pages. An error ends the iterator.
func (it *iterator) continueWith(columns []rawdata.Column, pages []span, err error) {
	it.Position, it.pages = payload.Position{Columns: columns}, append(pages, it.pages...)
	if err != nil {
		it.Position, it.pages, it.err = payload.Position{}, nil, err
		q := it.series.source.set.querier
		q.failure = cmp.Or(q.failure, err)
	}
}

// Next implements chunkenc.Iterator.
func (it *iterator) Next() chunkenc.ValueType {
	it.kind = chunkenc.ValNone
	for it.kind == chunkenc.ValNone { // repeats after the remains of a replaced payload
		at, value, ok := it.peek()
		if !ok {
			break
		}
		it.at, it.start = metric.Timestamp(at).UnixMilli(), 0
		for next := (it.at + 1) * microsPerMilli; ok && at < next; {
			it.Index++
			if value == value { // not a NaN
				it.value, it.kind = value, chunkenc.ValFloat
			} else {
				it.readNaN(value)
			}
			at, value, ok = it.Peek()
		}
	}
	return it.kind
}

// readNaN reads a NaN, which is either a value or the start of a payload. A payload is read in full.
func (it *iterator) readNaN(value float64) {
	part, first := metric.IsPayload(value)
	switch {
	case !part:
		it.value, it.kind = value, chunkenc.ValFloat
		return
	case !first:
		return
	}
	var ok bool
	it.payload, ok = it.Read(it.payload[:0], value, it.at)
	if ok {
		it.decode()
	}
}

// Seek implements chunkenc.Iterator.
func (it *iterator) Seek(at millis) chunkenc.ValueType {
	if it.at != noTime && it.at >= at {
		return it.kind
	}
	if it.previous == nil { // otherwise every histogram must be read to detect resets
		it.SkipTo(at * microsPerMilli)
	}
	for it.Next() != chunkenc.ValNone && it.at < at {
	}
	return it.kind
}

// At implements chunkenc.Iterator.
func (it *iterator) At() (at millis, value float64) { return it.at, it.value }

// AtT implements chunkenc.Iterator.
func (it *iterator) AtT() millis { return it.at }

// AtST implements chunkenc.Iterator.
func (it *iterator) AtST() millis {
	if it.hidesStart {
		return 0
	}
	return it.start
}

// Err implements chunkenc.Iterator.
func (it *iterator) Err() error { return it.err }
