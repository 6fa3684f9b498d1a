// Package remoteread decodes the requests and encodes the responses of Prometheus' remote read protocol. Prometheus'
// own package for it would link the OpenTelemetry collector, and holds responses without accounting for their memory.
package remoteread

import (
	"github.com/klauspost/compress/s2"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/prompb"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// Limits of a request.
const (
	// RequestBytesMax bounds it as sent and decompressed.
	RequestBytesMax = 256 << 10
	// QueriesMax bounds its queries.
	QueriesMax = 1000
)

// The errors for requests that exceed the limits.
var (
	ErrTooLarge = fault.Newf(fault.TooLarge, "body_too_large",
		"the read request exceeds %d bytes; send shorter matchers", RequestBytesMax).
		WithDetail("limit", RequestBytesMax)
	ErrTooManyQueries = fault.Newf(fault.Unprocessable, "too_many_selectors",
		"the read request has more than %d queries; split it", QueriesMax).WithDetail("limit", QueriesMax)
)

var errMalformed = fault.New(fault.Invalid, "invalid_protobuf",
	"the body is not a prometheus.ReadRequest in the block format of snappy")

// Request is a decoded read request.
type Request struct {
	Queries []*prompb.Query
	// Streamed is set if the client prefers the response of a ChunkWriter to that of a SampleWriter.
	Streamed bool
}

// DecodedBytes returns how many bytes Decode decompresses from a body.
func DecodedBytes(body []byte) int {
	if size, err := s2.DecodedLen(body); err == nil && size <= RequestBytesMax {
		return size
	}
	return 0
}

// Decode decodes the compressed body of a request.
func Decode(body []byte) (Request, error) {
	if size, err := s2.DecodedLen(body); err == nil && size > RequestBytesMax {
		return Request{}, ErrTooLarge
	}
	var message prompb.ReadRequest
	plain, err := s2.Decode(nil, body)
	if err == nil {
		err = message.Unmarshal(plain)
	}
	switch {
	case err != nil:
		return Request{}, errMalformed.WithCause(err)
	case len(message.Queries) > QueriesMax:
		return Request{}, ErrTooManyQueries
	case len(message.AcceptedResponseTypes) == 0:
		return Request{Queries: message.Queries}, nil
	}
	for _, kind := range message.AcceptedResponseTypes {
		if streamed := kind == prompb.ReadRequest_STREAMED_XOR_CHUNKS; streamed || kind == prompb.ReadRequest_SAMPLES {
			return Request{Queries: message.Queries, Streamed: streamed}, nil
		}
	}
	return Request{}, fault.Field("accepted_response_types", "has no known type", "SAMPLES or STREAMED_XOR_CHUNKS")
}

// labelsOf returns the labels of a series, with the external labels that it lacks.
func labelsOf(own, external labels.Labels) []prompb.Label {
	b := labels.NewBuilder(external)
	own.Range(func(l labels.Label) { b.Set(l.Name, l.Value) })
	return prompb.FromLabels(b.Labels(), nil)
}

// pieceBytes is the step in which memory is reserved, and in which bytes are compressed and sent.
const pieceBytes = 64 << 10

// meter reserves memory for a buffer while it grows.
type meter struct {
	scope    *outbound.MemoryScope
	reserved int
}

func newMeter(memory aggregate.MemoryBudget) meter {
	return meter{scope: outbound.NewMemoryScope(memory)}
}

// reach reserves at least bytes in total.
func (m *meter) reach(bytes int) error {
	if bytes <= m.reserved {
		return nil
	}
	more := bytes - m.reserved + pieceBytes
	if err := m.scope.Take(int64(more)); err != nil {
		return err
	}
	m.reserved += more
	return nil
}
