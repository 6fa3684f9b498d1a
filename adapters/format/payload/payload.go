// Package payload encodes and decodes what Prometheus clients store besides floats: native histograms, exemplars,
// metadata and start timestamps. Each is the payload of a rawdata.Record.
package payload

import (
	"bytes"
	"encoding/binary"
	"errors"
	"math"

	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/prompb"
	writev2 "github.com/prometheus/prometheus/prompb/io/prometheus/write/v2"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

// Exemplars and metadata are stored as payloads in series of their own. They are therefore replicated, backed up and
// deleted like samples, and a retention rule may name them. Only queries that request them read them.
const (
	ExemplarsMetric = metric.ExemplarsName
	MetadataMetric  = metric.MetadataName
	MetricTag       = metric.AboutTag
)

// BytesMax bounds an encoded native histogram, exemplar or metadata.
const BytesMax = metric.PayloadBytesMax - 1

// ErrTooLarge has the kind and code of the error for a payload above BytesMax.
var ErrTooLarge = fault.New(fault.Invalid, "payload_too_large", "a histogram, exemplar or metadata is too large")

// The first byte of a payload is its type.
const (
	// TypeHistogram is the Histogram message of remote write 2.0, without its timestamp.
	TypeHistogram = metric.PayloadHistogram
	// payloadStart holds the preceding value and, as a varint, the start timestamp of its counter. If the preceding
	// value differs, it was replaced by one without a start timestamp and the payload is obsolete.
	payloadStart = metric.PayloadStart
	// payloadInterval follows a delta, and holds the milliseconds that it covers as a varint.
	payloadInterval = metric.PayloadInterval
	// payloadExemplar is the Exemplar message of remote write 1.0, without its timestamp.
	payloadExemplar = 'e'
	// payloadMetadata is the MetricMetadata message of remote write 1.0, without the name.
	payloadMetadata = 'm'
)

// AppendHistogram appends the stored values of a histogram, which occupy consecutive microseconds from its timestamp.
// Its resolution is reduced if it is higher than Prometheus supports.
func AppendHistogram(values []float64, h *writev2.Histogram) ([]float64, error) {
	if metric.IsStale(h.Sum) { // As a plain marker it cannot replace the parts of another histogram.
		return append(values, metric.StaleMarker), nil
	}
	timeless := *h
	timeless.Timestamp = 0
	var err error
	if h.IsFloatHistogram() {
		exact := h.ToFloatHistogram()
		if isTooFine(h.Schema) {
			err = exact.ReduceResolution(histogram.ExponentialSchemaMax)
			timeless = writev2.FromFloatHistogram(h.StartTimestamp, 0, exact)
		}
		err = errors.Join(err, exact.Validate())
	} else {
		exact := h.ToIntHistogram()
		if isTooFine(h.Schema) {
			err = exact.ReduceResolution(histogram.ExponentialSchemaMax)
			timeless = writev2.FromIntHistogram(h.StartTimestamp, 0, exact)
		}
		err = errors.Join(err, exact.Validate())
	}
	if err != nil {
		return values, fault.Wrap(err, fault.Invalid, "invalid_histogram", "a histogram is not valid: "+err.Error())
	}
	return appendMessage(values, TypeHistogram, &timeless)
}

// isTooFine reports whether a schema has a higher resolution than Prometheus' engine supports.
func isTooFine(schema int32) bool {
	return schema > histogram.ExponentialSchemaMax && histogram.IsExponentialSchemaReserved(schema)
}

// AppendValue appends the stored values of a float whose counter started at start, in milliseconds; 0 means unknown.
func AppendValue(values []float64, number float64, start int64) []float64 {
	number = metric.Canonical(number)
	values = append(values, number)
	if start == 0 || metric.IsStale(number) {
		return values
	}
	data := append(make([]byte, 0, 1+8+binary.MaxVarintLen64), payloadStart)
	data = binary.LittleEndian.AppendUint64(data, math.Float64bits(number))
	return rawdata.AppendRecord(values, rawdata.Record{Payload: binary.AppendVarint(data, start)})
}

// DecodeStart returns the start timestamp of value from the payload that follows it, or false if data is another
// payload.
func DecodeStart(data []byte, value float64) (start int64, ok bool) {
	if len(data) <= 1+8 || data[0] != payloadStart || binary.LittleEndian.Uint64(data[1:]) != math.Float64bits(value) {
		return 0, false
	}
	start, _ = binary.Varint(data[1+8:])
	return start, true
}

// AppendDelta appends the stored values of a delta that covers length milliseconds; 0 or less means an instant.
func AppendDelta(values []float64, number float64, length int64) []float64 {
	values = append(values, metric.Canonical(number))
	if length <= 0 || metric.IsStale(number) {
		return values
	}
	data := append(make([]byte, 0, 1+binary.MaxVarintLen64), payloadInterval)
	return rawdata.AppendRecord(values, rawdata.Record{Payload: binary.AppendVarint(data, length)})
}

// DecodeInterval returns the milliseconds that the preceding delta covers, or false if data is another payload.
func DecodeInterval(data []byte) (length int64, ok bool) {
	if len(data) == 0 || data[0] != payloadInterval {
		return 0, false
	}
	length, _ = binary.Varint(data[1:])
	return length, true
}

// EndsInHistogram reports whether the last millisecond of s has a histogram, in which case usually all do.
func EndsInHistogram(s rawdata.Series) bool {
	r := rawdata.RecordsOf(s.Columns)
	for r.SkipTo(metric.Timestamp(s.Summary().Last).MillisecondStart()); r.Next(); {
		if r.IsHistogram() {
			return true
		}
	}
	return false
}

// DecodeHistogram returns the histogram in a payload, without its timestamp, or false if data is another payload.
func DecodeHistogram(data []byte) (h writev2.Histogram, ok bool) {
	return h, len(data) > 0 && data[0] == TypeHistogram && h.Unmarshal(data[1:]) == nil
}

// marshaler is a message that can be stored as a payload.
type marshaler interface{ Marshal() ([]byte, error) }

// appendMessage appends the stored values of a message, for consecutive microseconds.
func appendMessage(values []float64, kind byte, message marshaler) ([]float64, error) {
	data, err := message.Marshal()
	if err != nil {
		return values, fault.Wrap(err, fault.Invalid, "invalid_message",
			"a histogram, exemplar or metadata cannot be encoded")
	}
	if len(data) > BytesMax {
		return values, fault.Newf(fault.Invalid, ErrTooLarge.Code(),
			"a histogram, exemplar or metadata takes %d bytes; use at most %d, with fewer buckets or shorter strings",
			len(data), BytesMax)
	}
	return rawdata.AppendRecord(values, rawdata.Record{Payload: append([]byte{kind}, data...)}), nil
}

// AppendExemplar appends the stored values of an exemplar, for consecutive microseconds from its own time on.
func AppendExemplar(values []float64, e prompb.Exemplar) ([]float64, error) {
	e.Timestamp = 0
	return appendMessage(values, payloadExemplar, &e)
}

// AppendMetadata appends the stored values of a metric's metadata.
func AppendMetadata(values []float64, m prompb.MetricMetadata) ([]float64, error) {
	m.MetricFamilyName = ""
	return appendMessage(values, payloadMetadata, &m)
}

// EachExemplar calls use for each exemplar in s until it returns false. The exemplar is valid only during the call.
func EachExemplar(s rawdata.Series, use func(*prompb.Exemplar) bool) {
	var exemplar prompb.Exemplar
	for r := rawdata.RecordsOf(s.Columns); r.Next(); {
		exemplar = prompb.Exemplar{Timestamp: r.At.UnixMilli()}
		data, ok := bytes.CutPrefix(r.Payload, []byte{payloadExemplar})
		if ok && exemplar.Unmarshal(data) == nil && !use(&exemplar) {
			return
		}
	}
}

// MetadataOf returns the newest metadata in s, and whether there is any.
func MetadataOf(s rawdata.Series) (m prompb.MetricMetadata, found bool) {
	for r := rawdata.RecordsOf(s.Columns); r.Next(); {
		var next prompb.MetricMetadata
		if data, ok := bytes.CutPrefix(r.Payload, []byte{payloadMetadata}); ok && next.Unmarshal(data) == nil {
			m, found = next, true
		}
	}
	return m, found
}

// MetadataDecoder decodes metadata for those who do not know Prometheus' messages.
type MetadataDecoder struct{}

// TypeOf returns the type in the newest metadata of s.
func (MetadataDecoder) TypeOf(s rawdata.Series) metric.Type {
	switch m, _ := MetadataOf(s); m.Type {
	case prompb.MetricMetadata_UNKNOWN:
		return metric.TypeUnknown
	case prompb.MetricMetadata_COUNTER:
		return metric.TypeCounter
	case prompb.MetricMetadata_HISTOGRAM, prompb.MetricMetadata_SUMMARY:
		return metric.TypeDistribution
	default:
		return metric.TypeOther
	}
}
