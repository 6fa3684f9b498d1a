package command

import (
	"encoding/binary"
	"slices"
)

// headerBytesMax is the greatest length of a header: an envelope, version, kind, three uvarints.
const headerBytesMax = envelopeBytes + 2 + 3*binary.MaxVarintLen64

// Frame encodes one command. The body is encoded once. The header is put before it when the command gets its
// sequence in a session. The zero Frame is ready for use. A new body replaces the previous one and reuses its
// memory. It is not safe for concurrent use.
type Frame struct {
	kind Kind
	data []byte // headerBytesMax bytes for the header, then the body

	forwarded bool // see Forward
	epoch     Epoch
}

// Seal returns the command with h's session, sequence and lowest; the kind is that of the body. The bytes belong to
// the frame and are valid until the next call of one of its methods.
func (f *Frame) Seal(h Header) []byte {
	var scratch [headerBytesMax]byte
	head := scratch[:0]
	if f.forwarded {
		head = appendEnvelope(head, f.epoch)
	}
	head = append(head, Version, byte(f.kind))
	head = binary.AppendUvarint(head, h.Session)
	head = binary.AppendUvarint(head, h.Sequence)
	head = binary.AppendUvarint(head, h.Sequence-h.Lowest)
	start := headerBytesMax - len(head)
	copy(f.data[start:], head)
	return f.data[start:]
}

func (f *Frame) begin(kind Kind) {
	f.kind, f.forwarded = kind, false
	if cap(f.data) < headerBytesMax {
		f.data = make([]byte, headerBytesMax, 2*headerBytesMax)
	}
	f.data = f.data[:headerBytesMax]
}

// EncodeRegister returns a command that opens a session after it has left so many ids unused.
func EncodeRegister(ids uint32) []byte {
	var f Frame
	f.begin(Register)
	return f.Seal(Header{Session: uint64(ids)})
}

// EncodeMark returns a Mark with a number that identifies its position in the log.
func EncodeMark(mark uint64) []byte {
	return binary.LittleEndian.AppendUint64(outside(Mark), mark)
}

// EncodeClaim returns a claim: the key, the digest, and Also unless that is zero.
func EncodeClaim(c Claim) []byte {
	data := slices.Concat(c.Key[:], c.Digest[:])
	if c.Also != (KeyID{}) {
		data = append(data, c.Also[:]...)
	}
	return data
}

// EncodeRemoveEmpty returns a command that removes the series without samples.
func EncodeRemoveEmpty() []byte { return outside(RemoveEmpty) }

// outside returns the header of a command outside sessions.
func outside(kind Kind) []byte { return []byte{Version, byte(kind), 0, 0, 0} }

// appendVarint is binary.AppendVarint with fast paths for one and two bytes, which are by far the most frequent.
func appendVarint(d []byte, v int64) []byte { return appendUvarint(d, uint64(v<<1)^uint64(v>>63)) }

func appendUvarint(d []byte, v uint64) []byte {
	switch {
	case v < 1<<7:
		return append(d, byte(v))
	case v < 1<<14:
		return append(d, byte(v)|0x80, byte(v>>7))
	}
	return binary.AppendUvarint(d, v)
}
