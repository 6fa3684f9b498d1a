package appender

import (
	"cmp"

	"github.com/prometheus/prometheus/model/histogram"
	writev2 "github.com/prometheus/prometheus/prompb/io/prometheus/write/v2"

	"github.com/raftmetrics/raftmetrics/adapters/format/payload"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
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
	b.values = rawdata.AppendPendingID(b.values, d.ID)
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
	r := rawdata.RecordsOf([]rawdata.Column{rawdata.NewRegularColumn(0, 1, values)})
	if r.Next() && r.HasNumber {
		length, _ := payload.DecodeInterval(r.Payload)
		return Delta{Start: at - length, At: at, Value: r.Number}, metric.IsFinite(r.Number)
	}
	h, ok := payload.DecodeHistogram(r.Payload)
	return Delta{Start: h.StartTimestamp, At: at, Histogram: &h}, ok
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
