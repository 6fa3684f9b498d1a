package command

import (
	"encoding/binary"
	"errors"
	"math"

	"github.com/raftmetrics/raftmetrics/domain/decbuf"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// ErrMalformed means that bytes are not a valid command or outcome.
var ErrMalformed = errors.New("malformed command")

// DecodeHeader splits a command into its header and its body.
func DecodeHeader(data []byte) (Header, []byte, error) {
	if len(data) < 2 || len(data) > BytesMax || data[0] < versionLeast || data[0] > Version {
		return Header{}, nil, ErrMalformed
	}
	r := newReader(data[2:])
	h := Header{Version: data[0], Kind: Kind(data[1]), Session: r.Uvarint(), Sequence: r.Uvarint()}
	gap := r.Uvarint()
	if r.failed() {
		return Header{}, nil, ErrMalformed
	}
	h.Lowest = h.Sequence - gap
	if !h.isValid(gap, len(r.Rest)) {
		return Header{}, nil, ErrMalformed
	}
	return h, r.Rest, nil
}

func (h Header) isValid(gap uint64, bodyBytes int) bool {
	isOutside := h == Header{Version: h.Version, Kind: h.Kind}
	switch h.Kind {
	case Register:
		skips := h.Version > 3 && h.Session <= math.MaxUint32 && h.Sequence == 0 && gap == 0
		return (isOutside || skips) && bodyBytes == 0
	case Mark:
		return isOutside && bodyBytes == markBytes
	case Retain:
		return isOutside
	case End, Bound, Load, MoveCursor:
		return isOutside && h.Version > 3
	case RemoveEmpty:
		return isOutside && bodyBytes == 0 && h.Version > 3
	case DeleteSeries:
		return h.Session != 0 && gap < h.Sequence && h.Version > 3
	case Write, Begin, Finish, Delete:
		return h.Session != 0 && gap < h.Sequence
	default:
		return false
	}
}

// markBytes is the length of a Mark's body.
const markBytes = 8

// DecodeMark reads the body of a Mark, which DecodeHeader has checked.
func DecodeMark(body []byte) uint64 { return binary.LittleEndian.Uint64(body) }

// DecodeClaim reads a claim.
func DecodeClaim(data []byte) (c Claim, err error) {
	r := newReader(data)
	copy(c.Key[:], r.Take(len(c.Key)))
	copy(c.Digest[:], r.Take(len(c.Digest)))
	if len(r.Rest) > 0 {
		copy(c.Also[:], r.Take(len(c.Also)))
	}
	if r.failed() || len(r.Rest) != 0 {
		return Claim{}, ErrMalformed
	}
	return c, nil
}

// DecodeBegin reads a Begin's body.
func DecodeBegin(body []byte) (BeginBody, error) {
	r := newReader(body)
	var b BeginBody
	copy(b.Key[:], r.Take(len(b.Key)))
	copy(b.Digest[:], r.Take(len(b.Digest)))
	b.Received = metric.Timestamp(r.Varint())
	if r.failed() || len(r.Rest) != 0 || !validTimestamp(int64(b.Received), 1) {
		return BeginBody{}, ErrMalformed
	}
	return b, nil
}

// DecodeFinish reads a Finish's body.
func DecodeFinish(body []byte) (FinishBody, error) {
	r := newReader(body)
	var b FinishBody
	copy(b.Key[:], r.Take(len(b.Key)))
	b.Number, b.Stored = r.Uvarint(), r.Uvarint()
	if r.failed() || len(r.Rest) != 0 || b.Number == 0 {
		return FinishBody{}, ErrMalformed
	}
	return b, nil
}

func resize[T any](s []T, n int) []T {
	if cap(s) < n {
		return make([]T, n)
	}
	return s[:n]
}

// reader decodes the fields of commands and outcomes.
type reader struct{ decbuf.Reader }

func newReader(data []byte) reader { return reader{decbuf.Reader{Rest: data}} }

// errField marks a field whose value the format forbids.
var errField = errors.New("invalid field")

func (r *reader) fail() { r.Fail(errField) }

func (r *reader) failed() bool { return r.Err() != nil }
