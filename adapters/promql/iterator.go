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

	// The rest is of stored series, not of computed ones.
	source        *source
	deferred      *deferral // nil if the series came with its columns
	points        int64     // that the engine makes of it
	hasHistograms bool
}

// samples returns about how many samples a deferred series has, and else 0.
func (s *series) samples() int {
	if s.deferred == nil {
		return 0
	}
	return s.deferred.Samples
}

// Labels implements storage.Series.
func (s *series) Labels() labels.Labels { return s.labels }

// Iterator implements storage.Series. It ends the iterators of the deferred series before it, unless the set reads at once.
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
		it.turnTo(s.open())
	}
	// Samples before the range only serve to see resets of histograms.
	for at, _, ok := it.peek(); ok && metric.Timestamp(at).UnixMilli() < s.source.set.from; at, _, ok = it.peek() {
		it.Next()
	}
	it.at = noTime // nothing has been read as far as the caller knows
	return it
}

// iterator implements chunkenc.Iterator over the columns of a series. Times are exact to microseconds here and to
// milliseconds in Prometheus: the last sample of a millisecond counts.
type iterator struct {
	payload.Position
	series *series
	pages  []span // that follow the columns
	err    error

	at      millis
	value   float64
	kind    chunkenc.ValueType
	start   millis // when the counter began, 0 if unknown
	payload []byte

	histogram *histogram.FloatHistogram // of the sample, if it is one
	exact     *histogram.Histogram      // the same with whole numbers, nil if it has others
	before    *histogram.FloatHistogram
	beforeAt  millis
	hint      histogram.CounterResetHint
}

// peek is Peek, which reads the next page when the columns have ended.
func (it *iterator) peek() (at int64, value float64, ok bool) {
	at, value, ok = it.Peek()
	for !ok && len(it.pages) > 0 {
		page := it.pages[0]
		it.pages = it.pages[1:]
		it.turnTo(it.series.readPage(page))
		at, value, ok = it.Peek()
	}
	return at, value, ok
}

// turnTo continues with columns, then with pages, and then with the pages that were left. An error ends the iterator.
func (it *iterator) turnTo(columns []rawdata.Column, pages []span, err error) {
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
	for it.kind == chunkenc.ValNone { // again after the rest of a payload that was replaced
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
				it.special(value)
			}
			at, value, ok = it.Peek()
		}
	}
	return it.kind
}

// special reads a NaN: a value, or the beginning of a payload, which is read whole.
func (it *iterator) special(value float64) {
	part, first := metric.IsPayload(value)
	switch {
	case !part:
		it.value, it.kind = value, chunkenc.ValFloat
		return
	case !first:
		return
	}
	var ok bool
	if it.payload, ok = it.Read(it.payload[:0], value, it.at); ok {
		it.decode()
	}
}

// Seek implements chunkenc.Iterator.
func (it *iterator) Seek(at millis) chunkenc.ValueType {
	if it.at != noTime && it.at >= at {
		return it.kind
	}
	if it.before == nil { // else every histogram must be read, to see resets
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
func (it *iterator) AtST() millis { return it.start }

// Err implements chunkenc.Iterator.
func (it *iterator) Err() error { return it.err }
