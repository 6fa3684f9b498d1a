package chunk

import "encoding/binary"

// reader consumes the fields of a chunk. After an error it returns zeros.
type reader struct {
	rest []byte
	err  error
}

func (r *reader) fail() { r.rest, r.err = nil, ErrMalformed }

func (r *reader) bytes(n int) []byte {
	if n > len(r.rest) {
		r.fail()
		return make([]byte, n)
	}
	taken := r.rest[:n]
	r.rest = r.rest[n:]
	return taken
}

func (r *reader) byte() byte { return r.bytes(1)[0] }

func (r *reader) uvarint() uint64 {
	v, n := binary.Uvarint(r.rest)
	if n <= 0 {
		r.fail()
		return 0
	}
	r.rest = r.rest[n:]
	return v
}

func (r *reader) varint() int64 {
	v := r.uvarint()
	return int64(v>>1) ^ -int64(v&1)
}

var thousands = [4]int64{1, 1e3, 1e6, 1e9}

func (r *reader) duration() int64 {
	v := r.varint()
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
