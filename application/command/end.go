package command

import (
	"encoding/binary"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// EncodeEnd returns an End.
//
//	before                          varint: microseconds
//	limit                           uvarint
func EncodeEnd(e outbound.Ending) []byte {
	return binary.AppendUvarint(binary.AppendVarint(outside(End), int64(e.Before)), uint64(e.Limit))
}

// DecodeEnd reads the body of an End.
func DecodeEnd(body []byte) (outbound.Ending, error) {
	r := newReader(body)
	e := outbound.Ending{Before: metric.Timestamp(r.Varint()), Limit: r.limit()}
	if r.failed() || len(r.Rest) != 0 || !validTimestamp(int64(e.Before), 1) {
		return outbound.Ending{}, ErrMalformed
	}
	return e, nil
}
