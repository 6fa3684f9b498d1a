package command

import (
	"encoding/binary"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// EncodeBound returns a Bound.
//
//	closed, dropped                 varint each: microseconds
//	epoch, load                     uvarint each, unless the epoch is 0; since format level 5
func EncodeBound(b archive.Boundary) []byte {
	data := binary.AppendVarint(binary.AppendVarint(outside(Bound), int64(b.Closed)), int64(b.Dropped))
	if b.Epoch > 0 {
		data = binary.AppendUvarint(binary.AppendUvarint(data, b.Epoch), b.Load)
	}
	return data
}

// DecodeBound reads the body of a Bound.
func DecodeBound(body []byte) (archive.Boundary, error) {
	r := newReader(body)
	b := archive.Boundary{Closed: metric.Timestamp(r.Varint()), Dropped: metric.Timestamp(r.Varint())}
	if len(r.Rest) > 0 {
		b.Epoch = r.Uvarint()
		b.Load = r.Uvarint()
		if b.Epoch == 0 {
			r.fail()
		}
	}
	if r.failed() || len(r.Rest) != 0 || !b.IsValid() {
		return archive.Boundary{}, ErrMalformed
	}
	return b, nil
}

// EncodeLoad returns a Load of columns, for a shard whose boundary has the Epoch and Load of at.
//
//	epoch, load                     uvarint each
//	the body of a Write
func EncodeLoad(at archive.Boundary, columns outbound.Columns) []byte {
	f := Frame{data: binary.AppendUvarint(binary.AppendUvarint(outside(Load), at.Epoch), at.Load)}
	f.data = append(f.data, flagsOf(columns))
	f.appendColumns(columns)
	return f.data
}

// Load reads the body of a Load. The columns are valid as long as those of Write.
func (d *Decoder) Load(body []byte) (at archive.Boundary, columns outbound.Columns, err error) {
	r := newReader(body)
	at.Epoch = r.Uvarint()
	at.Load = r.Uvarint()
	if r.failed() || at.Load == 0 {
		return at, columns, ErrMalformed
	}
	_, columns, err = d.Write(Header{}, r.Rest)
	return at, columns, err
}
