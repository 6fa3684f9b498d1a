package promtsdb

import (
	"bufio"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"

	"github.com/klauspost/compress/snappy"
	"github.com/klauspost/compress/zstd"
)

// A log consists of records in pages. A record that does not fit into the rest of a page goes on in the next one. Each piece has a
// header: a byte with its kind and flags, two with its length, four with the checksum of what follows.
const (
	pageBytes   = 32 << 10
	headerBytes = 7
	// recordBytesMax bounds a record, which a server keeps far below.
	recordBytesMax = 1 << 30

	kindMask  = 7
	kindEmpty = 0 // the rest of the page
	kindWhole = 1
	kindFirst = 2
	kindLast  = 4

	flagSnappy = 1 << 3
	flagZstd   = 1 << 4
)

var (
	castagnoli = crc32.MakeTable(crc32.Castagnoli)
	errRecord  = errors.New("a record has a wrong checksum or length")
	// errTorn is the error of a log that ends within a record.
	errTorn = errors.New("the last record is not complete")
)

// records reads the records of one file of a log.
type records struct {
	in     *bufio.Reader
	left   int // bytes of the page
	packed []byte
	plain  []byte
	zstd   *zstd.Decoder
}

func newRecords() (*records, error) {
	d, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(recordBytesMax))
	return &records{in: bufio.NewReaderSize(nil, 4*pageBytes), zstd: d}, err
}

func (r *records) restart(file io.Reader) {
	r.in.Reset(file)
	r.left = pageBytes
}

// next returns the next record, which is valid until the following call, and io.EOF behind the last one.
func (r *records) next() ([]byte, error) {
	r.packed = r.packed[:0]
	for begun := false; ; begun = true {
		kind, flags, err := r.piece()
		if errors.Is(err, io.EOF) && begun || errors.Is(err, io.ErrUnexpectedEOF) {
			return nil, errTorn
		}
		if err != nil {
			return nil, err
		}
		if begun == (kind == kindWhole || kind == kindFirst) || len(r.packed) > recordBytesMax {
			return nil, errRecord
		}
		if kind == kindWhole || kind == kindLast {
			return r.unpacked(flags)
		}
	}
}

// piece adds the next piece to r.packed.
func (r *records) piece() (kind, flags byte, err error) {
	for {
		first, err := r.in.ReadByte()
		if err != nil {
			return 0, 0, err
		}
		if kind, flags = first&kindMask, first&^kindMask; kind != kindEmpty {
			break
		}
		if _, err := r.in.Discard(r.left - 1); err != nil {
			return 0, 0, err
		}
		r.left = pageBytes
	}
	var header [headerBytes - 1]byte
	if _, err := io.ReadFull(r.in, header[:]); err != nil {
		return 0, 0, torn(err)
	}
	length := int(binary.BigEndian.Uint16(header[:]))
	if r.left -= headerBytes + length; r.left < 0 || kind > kindLast {
		return 0, 0, errRecord
	}
	before := len(r.packed)
	r.packed = append(r.packed, make([]byte, length)...)
	if _, err := io.ReadFull(r.in, r.packed[before:]); err != nil {
		return 0, 0, torn(err)
	}
	if crc32.Checksum(r.packed[before:], castagnoli) != binary.BigEndian.Uint32(header[2:]) {
		return 0, 0, errRecord
	}
	if r.left == 0 {
		r.left = pageBytes
	}
	return kind, flags, nil
}

// torn returns the error of a file that ends too early.
func torn(err error) error {
	if errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}

func (r *records) unpacked(flags byte) (_ []byte, err error) {
	switch {
	case flags&flagSnappy != 0:
		size, err := snappy.DecodedLen(r.packed)
		if err != nil || size > recordBytesMax {
			return nil, errRecord
		}
		r.plain, err = snappy.Decode(r.plain[:cap(r.plain)], r.packed)
		return r.plain, err
	case flags&flagZstd != 0:
		r.plain, err = r.zstd.DecodeAll(r.packed, r.plain[:0])
		return r.plain, err
	}
	return r.packed, nil
}
