// Package frame implements the framing of all connections between nodes, except those that use HTTP/2.
//
// To send, call Begin, append the payload and call Seal. To receive, create a Reader with the kinds and sizes that the
// connection may carry, and call Next until it fails. One buffer may hold several frames, so that a single write sends
// them all.
package frame

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// A frame is a header of HeaderBytes followed by a payload. Numbers are little endian:
//
//	version 1 | kind 1 | zero 2 | payload length 4 | CRC32C of the preceding 8 bytes and the payload 4
const (
	version = 1

	// HeaderBytes is the length of a frame header.
	HeaderBytes = 12
	// retainedBytesMax bounds the buffer that a Reader retains between frames.
	retainedBytesMax = 4 << 20
	// stepBytes is the minimum increment in which a Reader allocates ahead of the bytes that have arrived.
	stepBytes = 256 << 10
)

// Kind identifies a frame's payload. The numbers are unique across all protocols, so that a frame on the wrong
// connection is rejected.
type Kind byte

// The kinds.
const (
	// Raft messages.
	RaftMessages Kind = iota + 1
	Ping
	Pong
	// Snapshots.
	SnapshotRequest
	SnapshotChunk
	SnapshotEnd
	SnapshotFailure
	// Proposals.
	Propose
	CancelProposal
	ProposalOutcome
	ProposalFailure
	Alive
	// Connection setup.
	Handshake
	Adoption
	// Snapshots that are created on request.
	SnapshotOffer
	// Claims of idempotency keys, on the connection for proposals.
	Claim
	// The test of a new link with large packets.
	Padding
)

// Limits maps the frame kinds that a connection may carry to their maximum payload size.
type Limits map[Kind]uint32

// ErrInvalid is returned for a frame that is malformed, was corrupted in transit, or is not allowed on its connection.
// The connection is unusable afterwards.
var ErrInvalid = fault.New(fault.Corrupt, "invalid_frame", "a frame from another node is not valid")

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Begin appends a frame header to b. Append the payload next, then call Seal.
func Begin(b []byte, kind Kind) []byte {
	return append(b, version, byte(kind), 0, 0, 0, 0, 0, 0, 0, 0, 0, 0)
}

// Seal fills in the length and checksum. frame must be exactly the header from Begin and the whole payload.
func Seal(frame []byte) {
	binary.LittleEndian.PutUint32(frame[4:], uint32(len(frame)-HeaderBytes))
	binary.LittleEndian.PutUint32(frame[8:], checksum(frame[:8], frame[HeaderBytes:]))
}

func checksum(header, payload []byte) uint32 {
	return crc32.Update(crc32.Checksum(header, castagnoli), castagnoli, payload)
}

// Reader reads frames into a buffer that it reuses.
type Reader struct {
	from   io.Reader
	limits Limits
	header [HeaderBytes]byte
	buf    []byte
}

// NewReader returns a reader of the frames that limits allows. It never reads beyond the frame that it returns.
func NewReader(from io.Reader, limits Limits) *Reader {
	return &Reader{from: from, limits: limits}
}

// Next returns the next frame. The payload is valid until the next call.
func (r *Reader) Next() (Kind, []byte, error) {
	if _, err := io.ReadFull(r.from, r.header[:]); err != nil {
		return 0, nil, fmt.Errorf("read frame: %w", err)
	}
	kind, n := Kind(r.header[1]), binary.LittleEndian.Uint32(r.header[4:])
	if r.header[0] != version {
		return 0, nil, fmt.Errorf("read frame: version %d: %w", r.header[0], ErrInvalid)
	}
	if bytesMax, known := r.limits[kind]; !known || n > bytesMax {
		return 0, nil, fmt.Errorf("read frame: kind %d of %d bytes: %w", kind, n, ErrInvalid)
	}
	if err := r.fill(int(n)); err != nil {
		return 0, nil, fmt.Errorf("read frame: %w", err)
	}
	if binary.LittleEndian.Uint32(r.header[8:]) != checksum(r.header[:8], r.buf) {
		return 0, nil, fmt.Errorf("read frame: checksum: %w", ErrInvalid)
	}
	return kind, r.buf, nil
}

// fill reads n bytes. The buffer grows as they arrive, so a header alone cannot cause a large allocation.
func (r *Reader) fill(n int) error {
	if cap(r.buf) > retainedBytesMax {
		r.buf = nil
	}
	r.buf = r.buf[:0]
	for len(r.buf) < n {
		step := min(n-len(r.buf), max(stepBytes, len(r.buf), cap(r.buf)-len(r.buf)))
		if need := len(r.buf) + step; need > cap(r.buf) {
			r.buf = append(make([]byte, 0, need), r.buf...)
		}
		piece := r.buf[len(r.buf) : len(r.buf)+step]
		if _, err := io.ReadFull(r.from, piece); err != nil {
			return err
		}
		r.buf = r.buf[:len(r.buf)+step]
	}
	return nil
}
