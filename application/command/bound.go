package command

import (
	"encoding/binary"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// EncodeBound returns a Bound.
//
//	closed, dropped                 varint each: microseconds
func EncodeBound(b archive.Boundary) []byte {
	return binary.AppendVarint(binary.AppendVarint(outside(Bound), int64(b.Closed)), int64(b.Dropped))
}

// DecodeBound reads the body of a Bound.
func DecodeBound(body []byte) (archive.Boundary, error) {
	r := newReader(body)
	b := archive.Boundary{Closed: metric.Timestamp(r.Varint()), Dropped: metric.Timestamp(r.Varint())}
	if r.failed() || len(r.Rest) != 0 || !b.IsValid() {
		return archive.Boundary{}, ErrMalformed
	}
	return b, nil
}
