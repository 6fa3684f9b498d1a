// Package payloads generates the stored samples of series with histograms, deltas and other payloads.
package payloads

import (
	"fmt"
	"math/rand/v2"
	"strings"

	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/prompb"
	writev2 "github.com/prometheus/prometheus/prompb/io/prometheus/write/v2"

	"github.com/raftmetrics/raftmetrics/adapters/format/payload"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// Kind is a kind of series.
type Kind string

// The kinds.
const (
	Histograms      Kind = "histograms"       // see Latencies
	FloatHistograms Kind = "float-histograms" // the same with float counts
	Irregular       Kind = "irregular"        // histograms whose fields and buckets all vary, and stale markers
	UnknownFields   Kind = "unknown-fields"   // histograms of a future protocol
	Deltas          Kind = "deltas"           // of up to 100, at whole milliseconds
	NanoDeltas      Kind = "nano-deltas"      // the same with 2 ms of jitter, in nanoseconds
	Starts          Kind = "starts"           // a counter with its start timestamp
	Exemplars       Kind = "exemplars"
	Events          Kind = "events" // with random UUIDs
)

// Kinds lists all kinds.
var Kinds = []Kind{
	Histograms, FloatHistograms, Irregular, UnknownFields, Deltas, NanoDeltas, Starts, Exemplars, Events,
}

// Series returns the times and values of so many data points, one every 15 seconds after begin, in milliseconds.
func Series(r *rand.Rand, kind Kind, begin int64, points int) (times []int64, values []float64) {
	const milli = 1_000_000
	latencies := NewLatencies(r)
	stream := r.Uint64()
	end := begin * milli
	for i := range int64(points) {
		start := end
		end = (begin + (i+1)*15_000) * milli
		var err error
		switch kind {
		case Histograms:
			values, err = payload.AppendHistogram(values, new(writev2.FromIntHistogram(0, 0, latencies.Next())))
		case FloatHistograms:
			h := writev2.FromFloatHistogram(begin, 0, latencies.Next().ToFloat(nil))
			values, err = payload.AppendHistogram(values, &h)
		case Irregular:
			values, err = payload.AppendHistogram(values, irregular(r, start/milli))
		case UnknownFields:
			h := irregular(r, 0)
			h.XXX_unrecognized = []byte{0x80 | byte(r.IntN(16))<<3, 2, byte(r.IntN(128))}
			values, err = payload.AppendHistogram(values, h)
		case Deltas, NanoDeltas:
			if kind == NanoDeltas {
				end += r.Int64N(2 * milli)
			}
			number := float64(r.IntN(100))
			values = payload.AppendDelta(values, number, end/milli-start/milli)
			values = append(values, payload.DeltaID(stream, number, uint64(start), uint64(end)).StoredValue())
		case Starts:
			values = payload.AppendValue(values, float64(100*i+r.Int64N(100)), begin)
		case Events:
			var id metric.EventID
			text := fmt.Sprintf("%016x%016x", r.Uint64(), r.Uint64())
			id, err = metric.NewEventID([]byte(strings.Join(
				[]string{text[:8], text[8:12], text[12:16], text[16:20], text[20:]}, "-")))
			times, values = metric.AppendEvent(times, values, end/1000, id, float64(r.IntN(100)))
		case Exemplars:
			values, err = payload.AppendExemplar(values, prompb.Exemplar{Value: r.Float64()})
		}
		if err != nil {
			panic(err)
		}
		for at := end / milli * 1000; len(times) < len(values); at++ {
			times = append(times, at)
		}
	}
	return times, values
}

func irregular(r *rand.Rand, start int64) *writev2.Histogram {
	h := &histogram.Histogram{
		CounterResetHint: histogram.CounterResetHint(r.IntN(4)), Schema: r.Int32N(3) - 1,
		Sum: []float64{0, 0.25, -3, r.Float64(), metric.NaN, metric.StaleMarker}[r.IntN(6)],
	}
	side := func(first int32) (spans []histogram.Span, deltas []int64) {
		last := int64(0)
		for range r.IntN(4) {
			spans = append(spans, histogram.Span{Offset: first + r.Int32N(3), Length: r.Uint32N(6)})
			first = 0
			for range spans[len(spans)-1].Length {
				count := r.Int64N(20)
				deltas = append(deltas, count-last)
				h.Count += uint64(count)
				last = count
			}
		}
		return spans, deltas
	}
	h.PositiveSpans, h.PositiveBuckets = side(0)
	if r.IntN(5) == 0 {
		h.Schema = histogram.CustomBucketsSchema
		for i := range 21 + r.IntN(2) {
			h.CustomValues = append(h.CustomValues, float64(i)/10)
		}
	} else {
		h.NegativeSpans, h.NegativeBuckets = side(-1030 + 1024*r.Int32N(2))
		h.ZeroThreshold = float64(r.IntN(2)) * 1e-128
		h.ZeroCount = r.Uint64N(3)
		h.Count += h.ZeroCount
	}
	if r.IntN(5) == 0 {
		return new(writev2.FromFloatHistogram(start, 0, h.ToFloat(nil)))
	}
	return new(writev2.FromIntHistogram(start, 0, h))
}

// Latencies is a cumulative histogram of 40 buckets that gains ten observations a scrape.
type Latencies struct {
	random *rand.Rand
	counts [40]int64
	sum    float64
}

// NewLatencies returns a histogram that has been counting for a while.
func NewLatencies(r *rand.Rand) *Latencies {
	l := &Latencies{random: r, sum: 1000}
	for i := range l.counts {
		l.counts[i] = r.Int64N(5000)
	}
	return l
}

// Next returns the next scrape.
func (l *Latencies) Next() *histogram.Histogram {
	for range 10 {
		l.counts[l.random.IntN(20)+l.random.IntN(21)]++
	}
	l.sum += l.random.Float64()
	h := &histogram.Histogram{
		Schema: 3, Sum: l.sum, PositiveSpans: []histogram.Span{{Offset: -50, Length: uint32(len(l.counts))}},
		PositiveBuckets: make([]int64, len(l.counts)),
	}
	last := int64(0)
	for i, count := range l.counts {
		h.PositiveBuckets[i] = count - last
		h.Count += uint64(count)
		last = count
	}
	return h
}
