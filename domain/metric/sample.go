package metric

import (
	"math"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// Sample is one value of one series at one time. The value is finite, unless the sample came through a protocol that
// allows other values; see NewRawObservationAt.
type Sample struct {
	series Series
	at     Timestamp
	value  float64
}

// NewSample builds a sample; value must be finite and at in range.
func NewSample(series Series, at Timestamp, value float64) (Sample, error) {
	o, err := NewObservation(series, value)
	if err != nil {
		return Sample{}, err
	}
	if at, err = NewTimestamp(int64(at)); err != nil {
		return Sample{}, err
	}
	return o.At(at), nil
}

// Series returns which series the sample belongs to.
func (s Sample) Series() Series { return s.series }

// Timestamp returns when it was observed.
func (s Sample) Timestamp() Timestamp { return s.at }

// Value returns the observed value.
func (s Sample) Value() float64 { return s.value }

// NewerThan reports whether s is newer than o when picking the newest sample of several series: by later timestamp,
// then by greater series key. Within one series the sample that is later in the log is newer, which the caller must
// handle.
func (s Sample) NewerThan(o Sample) bool {
	if s.at != o.at {
		return s.at > o.at
	}
	return s.series.Key() > o.series.Key()
}

// Observation is a sample with an optional timestamp, which defaults to the time of receipt.
type Observation struct {
	sample Sample
	timed  bool
}

// NewObservation builds an observation without a timestamp; value must be finite.
func NewObservation(series Series, value float64) (Observation, error) {
	if series.IsZero() {
		return Observation{}, fault.Field("metric_name", "is missing", "a metric name")
	}
	if math.IsNaN(value) || math.IsInf(value, 0) {
		return Observation{}, fault.Field("value", "is not finite", "a finite number")
	}
	return Observation{sample: Sample{series: series, value: value}}, nil
}

// NewObservationAt builds an observation with its own timestamp, which must be in range.
func NewObservationAt(series Series, at Timestamp, value float64) (Observation, error) {
	// Decoders call this for every sample, so it is kept small enough to be inlined.
	if series.data != nil && math.Abs(value) <= math.MaxFloat64 && at >= TimestampMin && at <= TimestampMax {
		return Observation{sample: Sample{series: series, at: at, value: value}, timed: true}, nil
	}
	return Observation{}, rejection(series, at, value)
}

// NewRawObservationAt is NewObservationAt for protocols that allow non-finite values. The bits of value are preserved;
// Canonical determines how NaNs are stored.
func NewRawObservationAt(series Series, at Timestamp, value float64) (Observation, error) {
	if series.data != nil && at >= TimestampMin && at <= TimestampMax {
		return Observation{sample: Sample{series: series, at: at, value: value}, timed: true}, nil
	}
	return Observation{}, rejection(series, at, 0)
}

// rejection returns the error for an invalid sample.
func rejection(series Series, at Timestamp, value float64) error {
	_, err := NewSample(series, at, value)
	return err
}

// At returns the observation as a sample: with its own timestamp, or with received when it has none.
// received must be a valid Timestamp.
func (o Observation) At(received Timestamp) Sample {
	if !o.timed {
		o.sample.at = received
	}
	return o.sample
}

// Timed reports whether the observation has its own timestamp.
func (o Observation) Timed() bool { return o.timed }

// Series returns which series was observed.
func (o Observation) Series() Series { return o.sample.series }

// In returns the same observation in another series.
func (o Observation) In(series Series) Observation {
	o.sample.series = series
	return o
}
