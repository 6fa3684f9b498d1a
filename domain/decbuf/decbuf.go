// Package decbuf reads the fields of binary formats from a byte slice. Errors are sticky, so a decoder reads all
// fields and checks once.
package decbuf

import (
	"encoding/binary"
	"errors"
)

// ErrTruncated is the error of a Reader whose input ends within a field, or holds a varint of more than 64 bits.
var ErrTruncated = errors.New("truncated input")

// Reader consumes Rest from the front. After the first failure Rest is empty and every method returns a zero value.
type Reader struct {
	Rest []byte
	err  error
}

// Err returns the first failure, or nil.
func (r *Reader) Err() error { return r.err }

// Fail records err unless there was an earlier failure. Decoders call it for values that their format forbids.
func (r *Reader) Fail(err error) {
	if r.err == nil {
		r.err = err
	}
	r.Rest = nil
}

// Take returns the next n bytes, which alias the input, or nil.
func (r *Reader) Take(n int) []byte {
	if uint(n) > uint(len(r.Rest)) {
		r.Fail(ErrTruncated)
		return nil
	}
	taken := r.Rest[:n:n]
	r.Rest = r.Rest[n:]
	return taken
}

// Byte reads one byte.
func (r *Reader) Byte() byte {
	if len(r.Rest) == 0 {
		r.Fail(ErrTruncated)
		return 0
	}
	b := r.Rest[0]
	r.Rest = r.Rest[1:]
	return b
}

// Uint16 reads a big-endian number.
func (r *Reader) Uint16() uint16 { return uint16(r.bigEndian(2)) }

// Uint32 reads a big-endian number.
func (r *Reader) Uint32() uint32 { return uint32(r.bigEndian(4)) }

// Uint64 reads a big-endian number.
func (r *Reader) Uint64() uint64 { return r.bigEndian(8) }

func (r *Reader) bigEndian(size int) (n uint64) {
	for _, b := range r.Take(size) {
		n = n<<8 | uint64(b)
	}
	return n
}

// Uvarint reads what binary.AppendUvarint wrote.
func (r *Reader) Uvarint() uint64 {
	v, n := binary.Uvarint(r.Rest)
	if n <= 0 {
		r.Fail(ErrTruncated)
		return 0
	}
	r.Rest = r.Rest[n:]
	return v
}

// Varint reads what binary.AppendVarint wrote.
func (r *Reader) Varint() int64 {
	zigzag := r.Uvarint()
	return int64(zigzag>>1) ^ -int64(zigzag&1)
}
