package appender

import (
	"cmp"

	"github.com/prometheus/prometheus/model/histogram"
	writev2 "github.com/prometheus/prometheus/prompb/io/prometheus/write/v2"

	"github.com/raftmetrics/raftmetrics/adapters/format/payload"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// Delta is a sample of a delta series. It is not a stale marker.
type Delta struct {
	ID        metric.DeltaID
	Start, At int64 // of its interval; Start is 0 if unknown
	Value     float64
	Histogram *writev2.Histogram // instead of Value, with the same times
}

// Delta adds a delta, which replaces no other of its millisecond.
func (b *Batch) Delta(series metric.Series, d Delta) error {
	kind := Number
	if d.Histogram != nil {
		kind = Histogram
	}
	var err error
	if b.values, err = d.appendTo(b.values[:0]); err != nil {
		b.Reject(kind, err)
		return nil
	}
	b.values = append(b.values, d.ID.PendingValue())
	return b.add(kind, series, d.At, 0)
}

func (d *Delta) appendTo(values []float64) ([]float64, error) {
	if d.Histogram != nil {
		return payload.AppendHistogram(values, d.Histogram)
	}
	return payload.AppendDelta(values, d.Value, d.At-cmp.Or(d.Start, d.At)), nil
}

// decodeDelta is the inverse of appendTo. It ignores what follows the delta.
func decodeDelta(at int64, values []float64) (d Delta, ok bool) {
	d.At = at
	isNumber := len(values) > 0 && metric.IsFinite(values[0])
	if isNumber {
		d.Value = values[0]
		values = values[1:]
	}
	var data []byte
	for i, value := range values {
		if part, first := metric.IsPayload(value); !part || first != (i == 0) {
			break
		}
		if length := metric.PayloadLen(values[0]); i > 0 && len(data) < length {
			data = metric.AppendPayloadPart(data, value, length)
		}
	}
	if isNumber {
		length, _ := payload.DecodeInterval(data)
		d.Start = at - length
		return d, true
	}
	h, ok := payload.DecodeHistogram(data)
	d.Start = h.StartTimestamp
	d.Histogram = &h
	return d, ok
}

// AddDeltas returns the sum of two deltas of the millisecond at, or false if their types or buckets do not allow one.
// All three are the values that are stored, without IDs.
func AddDeltas(at int64, a, b []float64) ([]float64, bool) {
	sum, okA := decodeDelta(at, a)
	other, okB := decodeDelta(at, b)
	if !okA || !okB || !sum.add(other) {
		return nil, false
	}
	values, err := sum.appendTo(nil)
	return values, err == nil
}

// add adds another delta of the same millisecond, and reports whether that is possible.
func (d *Delta) add(other Delta) bool {
	d.Start = min(cmp.Or(d.Start, d.At), cmp.Or(other.Start, d.At))
	d.Value += other.Value
	if d.Histogram == nil || other.Histogram == nil {
		return d.Histogram == other.Histogram
	}
	both := [2]*histogram.FloatHistogram{d.Histogram.ToFloatHistogram(), other.Histogram.ToFloatHistogram()}
	for _, h := range both {
		if h.Schema > histogram.ExponentialSchemaMax && h.ReduceResolution(histogram.ExponentialSchemaMax) != nil {
			return false
		}
	}
	sum, _, _, err := both[0].Add(both[1])
	if err == nil {
		d.Histogram = new(writev2.FromFloatHistogram(d.Start, d.At, sum.Compact(0)))
	}
	return err == nil
}
