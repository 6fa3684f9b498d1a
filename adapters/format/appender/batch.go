// Package appender records what clients send in protocols of Prometheus' kind: numbers, native histograms, exemplars and
// metadata of metrics.
//
// A decoder finds the series of some labels with Batch.Series (series.go), and adds readings to the Batch, which records
// them. What can never be stored is refused by itself, and the rest is stored all the same: such clients drop a whole
// request for one bad sample. Storing a reading again replaces it, so clients may repeat requests.
package appender

import (
	"math"
	"time"

	"github.com/prometheus/prometheus/prompb"
	writev2 "github.com/prometheus/prometheus/prompb/io/prometheus/write/v2"

	"github.com/raftmetrics/raftmetrics/adapters/format/payload"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// Kind is what a reading is.
type Kind uint8

// The kinds of readings.
const (
	Number Kind = iota
	Histogram
	Exemplar
	Metadata
	kindCount
)

// Counts has a number of readings by kind.
type Counts [kindCount]int

const (
	microsPerMilli = 1000
	// observationsKeptMax bounds the memory that Reset keeps, in samples: targets answer with tens of thousands, again and again.
	observationsKeptMax = metric.BatchSamplesMax
	// A write may have 16 MiB of series keys. A batch has no room from keyBytesFull on, and is recorded at keyBytesMax.
	// The difference leaves room for the metadata of the last sample.
	keyBytesFull = 14 << 20
	keyBytesMax  = 15 << 20
)

// Batch collects readings and records them, in parts if they are many. It is for one goroutine, and can be used again
// after Reset.
type Batch struct {
	known  *Known
	record func(inbound.RecordRequest) (inbound.RecordReply, error)
	now    time.Time
	part   metric.Part // that the caller may store

	observations []metric.Observation
	owners       []int32 // by observation: the index in kinds of its reading
	kinds        []Kind
	units        []int32 // by reading: what Of said
	unit         int32
	special      bool
	keyBytes     int // of the series, counted once for adjacent observations
	lastExemplar place
	announced    map[string]struct{} // metadata in the batch, as known.metadata has it
	spelled      *spelling           // the last one that Spelled has found

	values []float64 // scratch
	text   []byte    // scratch

	stored    Counts
	rejected  Counts
	lost      map[int32]int // refused numbers and histograms, by unit
	rejection error
}

// place is where the next exemplar of a series goes if it has the same time as the last one.
type place struct {
	series metric.Series
	at     int64
	next   int // microseconds of that millisecond that are taken
}

// NewBatch returns an empty batch. Batches share known.
func NewBatch(known *Known) *Batch { return &Batch{known: known} }

// Begin makes the batch ready for a request that is received now, from a caller who may store part. record stores readings.
func (b *Batch) Begin(now time.Time, part metric.Part, record func(inbound.RecordRequest) (inbound.RecordReply, error)) {
	b.now, b.part, b.record = now, part, record
}

// Reset drops everything. It keeps some buffers.
func (b *Batch) Reset() {
	*b = Batch{
		known: b.known, observations: b.observations, owners: b.owners, kinds: b.kinds, units: b.units, values: b.values[:0], text: b.text[:0],
	}
	b.empty()
	if cap(b.observations) > observationsKeptMax {
		b.observations, b.owners, b.kinds, b.units = nil, nil, nil, nil
	}
}

func (b *Batch) empty() {
	clear(b.observations)
	b.observations, b.owners, b.kinds, b.units = b.observations[:0], b.owners[:0], b.kinds[:0], b.units[:0]
	b.special, b.announced, b.keyBytes = false, nil, 0
}

// Room returns how many values fit into the batch before it is recorded.
func (b *Batch) Room() int {
	if b.keyBytes >= keyBytesFull {
		return 0
	}
	return metric.BatchSamplesMax - len(b.observations)
}

// Stored returns the number of readings that were stored.
func (b *Batch) Stored() Counts { return b.stored }

// Rejected returns the number of readings that can never be stored, and why the first of them cannot.
func (b *Batch) Rejected() (Counts, error) { return b.rejected, b.rejection }

// Of says that the readings that follow are parts of one thing, which has a number above 0.
func (b *Batch) Of(unit int32) { b.unit = unit }

// Lost returns how many of the things that Of named lack a number or a histogram, since it was refused.
func (b *Batch) Lost() int { return len(b.lost) }

// Reject counts a reading that can never be stored.
func (b *Batch) Reject(kind Kind, why error) { b.reject(kind, b.unit, why) }

func (b *Batch) reject(kind Kind, unit int32, why error) {
	b.rejected[kind]++
	if unit > 0 && (kind == Number || kind == Histogram) {
		if b.lost == nil {
			b.lost = map[int32]int{}
		}
		b.lost[unit]++
	}
	if b.rejection == nil {
		b.rejection = why
	}
}

// The methods that add readings take times in milliseconds since 1970. They return an error only if earlier readings
// could not be stored for the moment; then the request must be abandoned.

// Number adds a number, which may be a NaN or infinite. start is when its counter began, 0 if unknown.
func (b *Batch) Number(series metric.Series, at int64, value float64, start int64) error {
	b.values = payload.AppendValue(b.values[:0], value, start)
	return b.add(Number, series, at, 0)
}

// Histogram adds a native histogram with its own time.
func (b *Batch) Histogram(series metric.Series, h *writev2.Histogram) (err error) {
	if b.values, err = payload.AppendHistogram(b.values[:0], h); err != nil {
		b.Reject(Histogram, err)
		return nil
	}
	return b.add(Histogram, series, h.Timestamp, 0)
}

// Exemplar adds an exemplar of a series, with its own time.
func (b *Batch) Exemplar(series metric.Series, e prompb.Exemplar) error {
	of, err := b.exemplars(series)
	if err == nil {
		b.values, err = payload.AppendExemplar(b.values[:0], e)
	}
	if err != nil {
		b.Reject(Exemplar, err)
		return nil
	}
	last := &b.lastExemplar
	if last.series != of || last.at != e.Timestamp {
		*last = place{series: of, at: e.Timestamp}
	}
	beyond := last.next
	last.next += len(b.values)
	return b.add(Exemplar, of, e.Timestamp, beyond)
}

// errCrowded refuses what does not fit into its millisecond.
var errCrowded = fault.New(fault.Invalid, "too_many_exemplars", "a series has too many exemplars at the same time")

// add adds the reading that b.values has, from beyond microseconds after the millisecond at on.
func (b *Batch) add(kind Kind, series metric.Series, at int64, beyond int) error {
	if beyond+len(b.values) > microsPerMilli {
		b.Reject(kind, errCrowded)
		return nil
	}
	if len(b.observations)+len(b.values) > metric.BatchSamplesMax || b.keyBytes >= keyBytesMax {
		if err := b.Flush(); err != nil {
			return err
		}
	}
	first := int64(math.MaxInt64) // is refused as a time
	if at >= int64(metric.TimestampMin)/microsPerMilli && at <= int64(metric.TimestampMax)/microsPerMilli {
		first = at*microsPerMilli + int64(beyond)
	}
	before := len(b.observations)
	if before == 0 || b.observations[before-1].Series() != series {
		b.keyBytes += len(series.Key())
	}
	for i, value := range b.values {
		o, err := metric.NewReadingAt(series, metric.Timestamp(first+int64(i)), value)
		if err != nil {
			b.observations, b.owners = b.observations[:before], b.owners[:before]
			b.Reject(kind, err)
			return nil
		}
		b.observations, b.owners = append(b.observations, o), append(b.owners, int32(len(b.kinds)))
		b.special = b.special || !metric.IsFinite(value)
	}
	b.kinds, b.units = append(b.kinds, kind), append(b.units, b.unit)
	return nil
}

// Flush records the readings that were added. An error says that some may not be stored for the moment.
func (b *Batch) Flush() error {
	if len(b.observations) == 0 {
		return nil
	}
	var rejections inbound.Rejections
	_, err := b.record(inbound.RecordRequest{Observations: b.observations, Replace: true, Special: b.special, Rejections: &rejections})
	if err != nil {
		return err
	}
	for _, kind := range b.kinds {
		b.stored[kind]++
	}
	lost := map[int32]struct{}{}
	for _, i := range rejections.Observations {
		lost[b.owners[i]] = struct{}{}
	}
	for i := range lost {
		b.stored[b.kinds[i]]--
		b.reject(b.kinds[i], b.units[i], rejections.First)
	}
	b.known.announce(b.announced, b.now)
	b.empty()
	return nil
}
