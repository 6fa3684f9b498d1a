// Package remotewrite decodes requests of the Prometheus Remote Write protocol, versions 1.0 and 2.0.
//
// A Decoder adds the contents of a request to an appender.Batch. version1.go and version2.go differ in how a series
// carries its labels; message.go reads the protobuf wire format.
package remotewrite

import (
	"mime"

	"github.com/prometheus/prometheus/prompb"
	writev2 "github.com/prometheus/prometheus/prompb/io/prometheus/write/v2"

	"github.com/raftmetrics/raftmetrics/adapters/format/appender"
	"github.com/raftmetrics/raftmetrics/adapters/format/payload"
	"github.com/raftmetrics/raftmetrics/adapters/format/seriescache"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// payloadBytesMax bounds a histogram or an exemplar before it is decoded. It is far above payload.BytesMax, because a
// histogram shrinks when its resolution is reduced.
const payloadBytesMax = 256 << 10

// Version is a version of the protocol.
type Version uint8

// The versions.
const (
	Version1 Version = 1 + iota
	Version2
)

// VersionOf returns the version of a request with this Content-Type. Without one it is Version1.
func VersionOf(contentType string) (Version, error) {
	if contentType == "" {
		return Version1, nil
	}
	if media, params, err := mime.ParseMediaType(contentType); err == nil && media == "application/x-protobuf" {
		switch params["proto"] {
		case "", "prometheus.WriteRequest":
			return Version1, nil
		case "io.prometheus.write.v2.Request":
			return Version2, nil
		}
	}
	return 0, fault.Newf(fault.Unsupported, "unsupported_media_type",
		"cannot read Content-Type %.100q; send application/x-protobuf, with proto=io.prometheus.write.v2.Request "+
			"for version 2.0", contentType)
}

// Decoder decodes requests. It is reusable, but not safe for concurrent use.
type Decoder struct {
	batch    *appender.Batch
	resolver *seriescache.Resolver // of version 1, whose labels need not even be decoded
	pending  pending               // of version 1
	labels   []byte                // scratch: of the current series
	symbols  [][]byte              // of a request of version 2
	refs     []uint32              // scratch
	name     string                // the last result of nameOf, which adjacent series often share
}

// NewDecoder returns a decoder that adds to batch.
func NewDecoder(batch *appender.Batch) *Decoder {
	known := batch.Cache()
	return &Decoder{batch: batch, resolver: known.Index().NewResolver(format1, &parser1{known: known})}
}

// Decode adds the contents of body to the batch and flushes it. An error of kind Invalid means that the body is
// malformed; the data before the defect may be stored. Other errors come from Batch.Flush.
func (d *Decoder) Decode(version Version, body []byte) error {
	decode := d.decode1
	if version == Version2 {
		decode = d.decode2
	}
	if err := decode(body); err != nil {
		return err
	}
	return d.batch.Flush()
}

// Reset drops references to what was decoded. Call it after each Decode, before the body changes.
func (d *Decoder) Reset() {
	d.resolver.Reset()
	clear(d.symbols)
	d.symbols = d.symbols[:0]
	if cap(d.symbols) > symbolsKeptMax {
		d.symbols = nil
	}
}

// sample adds a Sample message, which is the same in both versions.
func (d *Decoder) sample(series metric.Series, data []byte) error {
	m := message{rest: data}
	var value float64
	var at, start int64
	for m.next() {
		switch m.number {
		case 1:
			value = m.double()
		case 2:
			at = m.integer()
		case 3:
			start = m.integer()
		}
	}
	if m.failed {
		return errMalformed
	}
	return d.batch.Number(series, at, value, start)
}

// histogram adds a Histogram message. Version 2 only adds a field to that of version 1.
func (d *Decoder) histogram(series metric.Series, data []byte) error {
	if len(data) > payloadBytesMax {
		d.batch.Reject(appender.Histogram, payload.ErrTooLarge)
		return nil
	}
	var h writev2.Histogram
	if err := h.Unmarshal(data); err != nil {
		return errMalformed.WithCause(err)
	}
	return d.batch.Histogram(series, &h)
}

// rejectSeries rejects all samples of a series for the given reason. numbers are the field numbers of its samples,
// histograms and exemplars.
func (d *Decoder) rejectSeries(data []byte, numbers [3]int, reason error) error {
	m := message{rest: data}
	for m.next() {
		for i, kind := range []appender.Kind{appender.Number, appender.Histogram, appender.Exemplar} {
			if m.number == numbers[i] {
				d.batch.Reject(kind, reason)
			}
		}
	}
	return m.err()
}

// metadata adds the metadata of a metric. Without a type, help or unit there is nothing to keep.
func (d *Decoder) metadata(m prompb.MetricMetadata) error {
	if m.Type == prompb.MetricMetadata_UNKNOWN && m.Help == "" && m.Unit == "" {
		return nil
	}
	return d.batch.Metadata(m)
}
