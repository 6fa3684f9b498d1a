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

// A WAL consists of records in pages. A record that does not fit into the rest of a page continues on the next. Each
// fragment has a header: one byte of kind and flags, two of length, and four with the checksum of the data.
const (
	pageBytes   = 32 << 10
	headerBytes = 7
	// recordBytesMax bounds a record. A server stays far below it.
	recordBytesMax = 1 << 30

	kindMask  = 7
	kindEmpty = 0 // the rest of the page
	kindFull  = 1
	kindFirst = 2
	kindLast  = 4

	flagSnappy = 1 << 3
	flagZstd   = 1 << 4
)

var (
	castagnoli = crc32.MakeTable(crc32.Castagnoli)
	errRecord  = errors.New("a record has a wrong checksum or length")
	// errTorn is returned for a segment that ends within a record.
	errTorn = errors.New("the last record is not complete")
)

// recordReader reads the records of one WAL segment.
type recordReader struct {
	in         *bufio.Reader
	left       int // bytes left in the page
	compressed []byte
	plain      []byte
	zstd       *zstd.Decoder
}

func newRecordReader() (*recordReader, error) {
	d, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(recordBytesMax))
	return &recordReader{in: bufio.NewReaderSize(nil, 4*pageBytes), zstd: d}, err
}

func (r *recordReader) reset(file io.Reader) {
	r.in.Reset(file)
	r.left = pageBytes
}

// next returns the next record, which is valid until the following call, or io.EOF after the last one.
func (r *recordReader) next() ([]byte, error) {
	r.compressed = r.compressed[:0]
	for begun := false; ; begun = true {
		kind, flags, err := r.readFragment()
		if errors.Is(err, io.EOF) && begun || errors.Is(err, io.ErrUnexpectedEOF) {
			return nil, errTorn
		}
		if err != nil {
			return nil, err
		}
		if begun == (kind == kindFull || kind == kindFirst) || len(r.compressed) > recordBytesMax {
			return nil, errRecord
		}
		if kind == kindFull || kind == kindLast {
			return r.decompress(flags)
		}
	}
}

// readFragment appends the next fragment to r.compressed.
func (r *recordReader) readFragment() (kind, flags byte, err error) {
	for {
		first, err := r.in.ReadByte()
		if err != nil {
			return 0, 0, err
		}
		kind, flags = first&kindMask, first&^kindMask
		if kind != kindEmpty {
			break
		}
		if _, err := r.in.Discard(r.left - 1); err != nil {
			return 0, 0, err
		}
		r.left = pageBytes
	}
	var header [headerBytes - 1]byte
	if _, err := io.ReadFull(r.in, header[:]); err != nil {
		return 0, 0, unexpectedEOF(err)
	}
	length := int(binary.BigEndian.Uint16(header[:]))
	r.left -= headerBytes + length
	if r.left < 0 || kind > kindLast {
		return 0, 0, errRecord
	}
	before := len(r.compressed)
	r.compressed = append(r.compressed, make([]byte, length)...)
	if _, err := io.ReadFull(r.in, r.compressed[before:]); err != nil {
		return 0, 0, unexpectedEOF(err)
	}
	if crc32.Checksum(r.compressed[before:], castagnoli) != binary.BigEndian.Uint32(header[2:]) {
		return 0, 0, errRecord
	}
	if r.left == 0 {
		r.left = pageBytes
	}
	return kind, flags, nil
}

// unexpectedEOF converts io.EOF to io.ErrUnexpectedEOF.
func unexpectedEOF(err error) error {
	if errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}

func (r *recordReader) decompress(flags byte) (_ []byte, err error) {
	switch {
	case flags&flagSnappy != 0:
		const ratioMax = 22 // three bytes of snappy copy at most 64
		size, err := snappy.DecodedLen(r.compressed)
		if err != nil || size > min(recordBytesMax, ratioMax*len(r.compressed)) {
			return nil, errRecord
		}
		r.plain, err = snappy.Decode(r.plain[:cap(r.plain)], r.compressed)
		return r.plain, err
	case flags&flagZstd != 0:
		r.plain, err = r.zstd.DecodeAll(r.compressed, r.plain[:0])
		return r.plain, err
	}
	return r.compressed, nil
}
