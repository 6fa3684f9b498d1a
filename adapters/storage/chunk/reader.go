package chunk

import (
	"encoding/binary"

	"github.com/raftmetrics/raftmetrics/domain/decbuf"
)

// reader consumes the fields of a chunk. After an error it returns zeros.
type reader struct {
	decbuf.Reader
	slack int // bytes after the end that may be read, and ignored
}

func newReader(data []byte) reader { return reader{Reader: decbuf.Reader{Rest: data}} }

func (r *reader) fail() { r.Fail(ErrMalformed) }

// err returns ErrMalformed after any failure.
func (r *reader) err() error {
	if r.Err() != nil {
		return ErrMalformed
	}
	return nil
}

// bytes returns the next n bytes, or n zeros after a failure.
func (r *reader) bytes(n int) []byte {
	if n > len(r.Rest) {
		r.fail()
		return make([]byte, n)
	}
	return r.Take(n)
}

func (r *reader) fixed() int64 { return int64(binary.LittleEndian.Uint64(r.bytes(8))) }

// nested returns a reader of the bytes that follow their length.
func (r *reader) nested() reader { return newReader(r.Take(int(r.Uvarint()))) }

// skipTag consumes the next byte if it is tag, and reports whether it was.
func (r *reader) skipTag(tag byte) bool {
	found := len(r.Rest) > 0 && r.Rest[0] == tag
	if found {
		r.Byte()
	}
	return found
}

var thousands = [4]int64{1, 1e3, 1e6, 1e9}

func (r *reader) duration() int64 {
	v := r.Varint()
	return v >> 2 * thousands[v&3]
}

// appendDuration appends a duration below 2^61 microseconds, which is seven times the range of metric.Timestamp.
func appendDuration(b []byte, micros int64) []byte {
	e := int64(0)
	for ; e < 3 && micros%1000 == 0; e++ {
		micros /= 1000
	}
	return binary.AppendVarint(b, micros<<2|e)
}
