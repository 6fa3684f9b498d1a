package apply

import (
	"math"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	// lateMin is how far an event must lie before the newest sample of its series to be late. The others are cheap to
	// compare, since they have few samples between them.
	lateMin = 5 * 60 * 1000 * metric.Millisecond
	// lateEventsMin is how many late events are worth building the filter, or keeping it over a cut.
	lateEventsMin = 64
	// coveredSeriesMax bounds the series of a filter, to about 4 MiB.
	coveredSeriesMax = 200_000
	// uncovered is later than any sample.
	uncovered = metric.TimestampMax + 1
)

// eventFilter proves that events are not stored, so that a backfill in any order needs no reads. It has every stored
// event of the series and times that it covers: a merge adds those that it stores, and any other command that may add
// some drops the filter. Series are identified by their numbers, as in outbound.Columns. The zero value covers nothing.
type eventFilter struct {
	since  map[uint32]metric.Timestamp // by series: the time from which it is covered
	events bloom
	missed int // late events that were not covered
	late   int // late events since the last cut
}

func (f *eventFilter) isEmpty() bool { return len(f.since) == 0 }

// coveredSince returns the time from which a series is covered, or uncovered.
func (f *eventFilter) coveredSince(number uint32) metric.Timestamp {
	if since, has := f.since[number]; has {
		return since
	}
	return uncovered
}

// canCover reports whether a series is active, and the filter has space for it.
func (f *eventFilter) canCover(number uint32) bool {
	return number != 0 && (len(f.since) < coveredSeriesMax || f.coveredSince(number) != uncovered)
}

// cover extends the filter back to a time. columns must have all samples of the series that this adds.
func (f *eventFilter) cover(number uint32, from metric.Timestamp, columns []rawdata.Column) {
	before := f.coveredSince(number)
	var id idHash
	for _, c := range columns {
		for i, value := range c.Values()[:c.From(0, int64(before))] {
			if hash, isEvent := id.read(number, c.At(i), value); isEvent {
				f.events.add(hash)
			}
		}
	}
	if f.since == nil {
		f.since = map[uint32]metric.Timestamp{}
	}
	f.since[number] = min(before, from)
}

// update adds the events that a merge has stored. numbers are those of their series.
func (f *eventFilter) update(changes outbound.Columns, numbers []uint32) {
	var id idHash
	for i, value := range changes.Values {
		number, at := numbers[changes.Series[i]], changes.Timestamps[i]
		hash, isEvent := id.read(number, at, value)
		if isEvent && at >= int64(f.coveredSince(number)) && !f.events.mayHave(hash) {
			f.events.add(hash)
		}
	}
}

// dropIfChangedBy drops the filter if a write that is no merge has events.
func (f *eventFilter) dropIfChangedBy(values []float64) {
	if !f.isEmpty() && slices.ContainsFunc(values, metric.IsEventIDPart) {
		*f = eventFilter{}
	}
}

// dropIfUnused is called at each cut.
func (f *eventFilter) dropIfUnused() {
	if f.late < lateEventsMin {
		*f = eventFilter{}
	}
	f.late = 0
}

// idHash hashes the values that carry an event's ID, without decoding them.
type idHash struct {
	sum   uint64
	hasID bool
}

// read takes the next stored value of a series. If that is the number of an event, it returns the event's hash.
func (h *idHash) read(number uint32, at int64, value float64) (hash uint64, isEvent bool) {
	if metric.IsEventIDPart(value) {
		*h = idHash{sum: mix(h.sum ^ math.Float64bits(value)), hasID: true}
		return 0, false
	}
	whole := *h
	*h = idHash{}
	return mix(mix(whole.sum^uint64(at)) ^ uint64(number)), whole.hasID
}

// rowFilter is an eventFilter for the rows of one write.
type rowFilter struct {
	filter  *eventFilter
	numbers []uint32  // by merge.Row.Series
	values  []float64 // scratch
}

var _ merge.Filter = (*rowFilter)(nil)

// Lacks implements merge.Filter.
func (f *rowFilter) Lacks(r merge.Row) bool {
	number := f.numbers[r.Series]
	if r.At < f.filter.coveredSince(number) {
		return false
	}
	f.values = append(metric.AppendEventID(f.values[:0], r.ID), r.Value)
	var id idHash
	for _, value := range f.values {
		if hash, isEvent := id.read(number, int64(r.At), value); isEvent {
			return !f.filter.events.mayHave(hash)
		}
	}
	return false
}
