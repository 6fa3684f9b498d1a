// Package frame puts what nodes say to each other into frames: every connection between nodes carries them,
// except those of HTTP/2.
//
// To send, call Begin, append the payload, and call Seal. To receive, make a Reader with the kinds and sizes
// that the connection may carry, and call Next until it fails. Several frames may stand in one buffer, so that
// one write sends them all.
package frame

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// A frame is a head of HeadBytes and a payload; numbers are little endian:
//
//	version 1 | kind 1 | zero 2 | payload length 4 | CRC32C of the 8 bytes before and the payload 4
const (
	version = 1

	// HeadBytes is the length of a frame's head.
	HeadBytes = 12
	// keptBytes bounds the buffer that a Reader keeps between frames.
	keptBytes = 4 << 20
	// stepBytes is how much memory a Reader takes at least before the bytes for it have arrived.
	stepBytes = 256 << 10
)

// Kind says what a frame's payload is. The numbers are unique over all protocols, so that a frame on the wrong
// connection is refused.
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
	// The start of a connection.
	Handshake
	Adoption
	// Snapshots that are made on request.
	SnapshotOffer
	// Claims of idempotency keys, next to proposals.
	Claim
)

// Limits are the kinds of frames that a connection may carry, each with the size of its largest payload.
type Limits map[Kind]uint32

// ErrInvalid is the error of a frame that breaks the format, was changed on its way, or has no business on its
// connection. The connection is of no further use.
var ErrInvalid = fault.New(fault.Corrupt, "invalid_frame", "a frame from another node is not valid")

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Begin appends the head of a frame to b. The payload follows, then Seal.
func Begin(b []byte, kind Kind) []byte {
	return append(b, version, byte(kind), 0, 0, 0, 0, 0, 0, 0, 0, 0, 0)
}

// Seal completes a frame: its head from Begin and its whole payload, nothing else.
func Seal(frame []byte) {
	binary.LittleEndian.PutUint32(frame[4:], uint32(len(frame)-HeadBytes))
	binary.LittleEndian.PutUint32(frame[8:], checksum(frame[:8], frame[HeadBytes:]))
}

func checksum(head, payload []byte) uint32 {
	return crc32.Update(crc32.Checksum(head, castagnoli), castagnoli, payload)
}

// Reader reads frames into a buffer that it reuses.
type Reader struct {
	from   io.Reader
	limits Limits
	head   [HeadBytes]byte
	buf    []byte
}

// NewReader returns a reader of the frames that limits allow. It takes no byte from the source beyond the frame
// that it returns.
func NewReader(from io.Reader, limits Limits) *Reader {
	return &Reader{from: from, limits: limits}
}

// Next returns the next frame. The payload is valid until the next call.
func (r *Reader) Next() (Kind, []byte, error) {
	if _, err := io.ReadFull(r.from, r.head[:]); err != nil {
		return 0, nil, fmt.Errorf("read frame: %w", err)
	}
	kind, n := Kind(r.head[1]), binary.LittleEndian.Uint32(r.head[4:])
	if r.head[0] != version {
		return 0, nil, fmt.Errorf("read frame: version %d: %w", r.head[0], ErrInvalid)
	}
	if bytesMax, known := r.limits[kind]; !known || n > bytesMax {
		return 0, nil, fmt.Errorf("read frame: kind %d of %d bytes: %w", kind, n, ErrInvalid)
	}
	if err := r.fill(int(n)); err != nil {
		return 0, nil, fmt.Errorf("read frame: %w", err)
	}
	if binary.LittleEndian.Uint32(r.head[8:]) != checksum(r.head[:8], r.buf) {
		return 0, nil, fmt.Errorf("read frame: checksum: %w", ErrInvalid)
	}
	return kind, r.buf, nil
}

// fill reads n bytes. Memory grows as they arrive: the head alone cannot make this end allocate much.
func (r *Reader) fill(n int) error {
	if cap(r.buf) > keptBytes {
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
