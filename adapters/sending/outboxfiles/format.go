package outboxfiles

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"iter"
	"slices"
	"time"

	"github.com/klauspost/compress/s2"

	"github.com/raftmetrics/raftmetrics/domain/outbox"
)

// A segment is a file of frames, one for each of consecutive records. Numbers are little endian.
//
//	 0  CRC-32C of the rest    4 bytes
//	 4  length of the frame    4 bytes
//	 8  from, until            8 bytes each
//	24  log time               8 bytes, nanoseconds
//	32  data                   a Snappy block; releases up to 7f282547 wrote its superset S2
const headerBytes = 32

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// frame has at least headerBytes.
type frame []byte

// encodeFrame reuses the memory of buffer.
func encodeFrame(buffer []byte, r outbox.Record) frame {
	f := slices.Grow(buffer[:0], headerBytes+s2.MaxEncodedLen(len(r.Data)))
	f = f[:headerBytes+len(s2.EncodeSnappy(f[headerBytes:cap(f)], r.Data))]
	binary.LittleEndian.PutUint32(f[4:], uint32(len(f)))
	binary.LittleEndian.PutUint64(f[8:], r.From)
	binary.LittleEndian.PutUint64(f[16:], r.Until)
	binary.LittleEndian.PutUint64(f[24:], uint64(r.LogTime))
	binary.LittleEndian.PutUint32(f, crc32.Checksum(f[4:], castagnoli))
	return f
}

func (f frame) positions() outbox.Range {
	return outbox.Range{From: binary.LittleEndian.Uint64(f[8:]), Until: binary.LittleEndian.Uint64(f[16:])}
}

func (f frame) record() (outbox.Record, error) {
	data, err := s2.Decode(nil, f[headerBytes:])
	if err != nil {
		return outbox.Record{}, fmt.Errorf("decompress a record: %w", err)
	}
	logTime := time.Duration(binary.LittleEndian.Uint64(f[24:]))
	return outbox.Record{Range: f.positions(), LogTime: logTime, Data: data}, nil
}

// frames iterates over the content of a segment that begins at a position, up to the first torn or damaged frame.
func frames(content []byte, from uint64) iter.Seq[frame] {
	return func(yield func(frame) bool) {
		for len(content) >= headerBytes {
			length := int(binary.LittleEndian.Uint32(content[4:]))
			if length < headerBytes || length > len(content) {
				return
			}
			f := frame(content[:length])
			isIntact := binary.LittleEndian.Uint32(f) == crc32.Checksum(f[4:], castagnoli) && f.positions().From == from
			if !isIntact || !yield(f) {
				return
			}
			content = content[length:]
			from = f.positions().Until
		}
	}
}
