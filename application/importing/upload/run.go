package upload

import (
	"bufio"
	"encoding/binary"
	"io"
	"math"

	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// An entry in the spool is a header, the line and the packed ID if it has one, and the key of a series without a
// number. The header's offsets:
//
//	0 time   8 value   16 number   20 source   24 key length   28 nanos   30 mode   31 is a point   32 ID length
const headerBytes = 33

var le = binary.LittleEndian

func (e *entry) append(data []byte) []byte {
	key, isPoint := "", byte(0)
	if e.number == 0 {
		key = e.Series.Key()
	}
	if e.IsPoint {
		isPoint = 1
	}
	data = le.AppendUint64(data, uint64(e.At))
	data = le.AppendUint64(data, math.Float64bits(e.Value))
	data = le.AppendUint32(data, e.number)
	data = le.AppendUint32(data, e.Source)
	data = le.AppendUint32(data, uint32(len(key)))
	data = le.AppendUint16(data, e.Nanos)
	data = append(data, byte(e.Mode), isPoint, byte(len(e.ID.Packed())))
	if !e.ID.IsZero() {
		data = le.AppendUint32(data, e.Line)
	}
	return append(append(data, e.ID.Packed()...), key...)
}

// run reads sorted entries.
type run struct {
	entry // the current one

	in     *bufio.Reader
	header [headerBytes]byte
	line   [4]byte
}

// next returns io.EOF after the last entry.
func (r *run) next(dictionary []metric.Series) (err error) {
	h := r.header[:]
	if _, err := io.ReadFull(r.in, h); err != nil {
		return err
	}
	r.At = metric.Timestamp(le.Uint64(h))
	r.Value = math.Float64frombits(le.Uint64(h[8:]))
	r.number = le.Uint32(h[16:])
	r.Source = le.Uint32(h[20:])
	r.Nanos = le.Uint16(h[28:])
	r.Mode = merge.Mode(h[30])
	r.IsPoint = h[31] == 1
	idBytes := uint32(h[32])
	r.Line = 0
	if idBytes > 0 {
		if _, err := io.ReadFull(r.in, r.line[:]); err != nil {
			return err
		}
		r.Line = le.Uint32(r.line[:])
	}
	rest := make([]byte, idBytes+le.Uint32(h[24:]))
	if _, err := io.ReadFull(r.in, rest); err != nil {
		return err
	}
	r.ID = metric.UnpackEventID(rest[:idBytes])
	if r.number > 0 {
		r.Series = dictionary[r.number-1]
	} else {
		r.Series, err = metric.ParseSeriesKey(string(rest[idBytes:]))
	}
	return err
}
