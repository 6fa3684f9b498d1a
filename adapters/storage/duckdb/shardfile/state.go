package shardfile

import (
	"encoding/binary"
	"errors"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// The versions of the state record. Release 301cb36 wrote version 2, which is still written as long as no series has
// been removed.
//
//	version  1 byte
//	index, term, log time in ns, generation  8 bytes each
//	next series, next metric  8 bytes each, from version 3 on
//	membership, machine, cut-offs  each a 4-byte length and the data
//	xxHash64 of the preceding bytes  8 bytes
//
// All numbers are big-endian; the cut-offs are memtable.Retention.Encode.
const (
	stateVersionDense = 2
	stateVersion      = 3
)

const (
	stateFixedBytes = 1 + 4*8 + 3*4 + stateHashBytes
	stateHashBytes  = 8
)

// ErrState means that the state record cannot be read.
var ErrState = errors.New("the state record is corrupt or of an unknown version")

// State is the applied state that a flush writes with its samples.
type State struct {
	outbound.AppliedState
	Generation uint64 // of the newest samples in the file
	Retention  []byte // the shard's cut-offs; nil for none
	// NextSeries and NextMetric are the next IDs to assign. They are 0 as long as nothing has been removed, since the
	// tables then contain every ID.
	NextSeries, NextMetric uint64
}

func (r State) encode() []byte {
	b := make([]byte, 0, stateFixedBytes+len(r.Membership)+len(r.Machine)+len(r.Retention))
	b = append(b, stateVersionDense)
	b = binary.BigEndian.AppendUint64(b, r.Index)
	b = binary.BigEndian.AppendUint64(b, r.Term)
	b = binary.BigEndian.AppendUint64(b, uint64(r.LogTime))
	b = binary.BigEndian.AppendUint64(b, r.Generation)
	if r.NextSeries > 0 {
		b[0] = stateVersion
		b = binary.BigEndian.AppendUint64(b, r.NextSeries)
		b = binary.BigEndian.AppendUint64(b, r.NextMetric)
	}
	for _, blob := range [][]byte{r.Membership, r.Machine, r.Retention} {
		b = binary.BigEndian.AppendUint32(b, uint32(len(blob)))
		b = append(b, blob...)
	}
	return binary.BigEndian.AppendUint64(b, xxhash.Sum64(b))
}

// decodeState reads what encode wrote. An empty membership, machine or retention comes back as nil.
func decodeState(b []byte) (State, error) {
	if len(b) < stateFixedBytes || b[0] < stateVersionDense || b[0] > stateVersion {
		return State{}, ErrState
	}
	body := b[:len(b)-stateHashBytes]
	if xxhash.Sum64(body) != binary.BigEndian.Uint64(b[len(body):]) {
		return State{}, ErrState
	}
	number := func() uint64 {
		if len(body) < 8 {
			body = nil
			return 0
		}
		n := binary.BigEndian.Uint64(body)
		body = body[8:]
		return n
	}
	body = body[1:]
	r := State{}
	r.Index, r.Term, r.LogTime, r.Generation = number(), number(), time.Duration(number()), number()
	if b[0] > stateVersionDense {
		r.NextSeries, r.NextMetric = number(), number()
	}
	for _, blob := range []*[]byte{&r.Membership, &r.Machine, &r.Retention} {
		if len(body) < 4 {
			return State{}, ErrState
		}
		n := binary.BigEndian.Uint32(body)
		body = body[4:]
		if uint64(n) > uint64(len(body)) {
			return State{}, ErrState
		}
		if n > 0 {
			*blob = append([]byte(nil), body[:n]...)
		}
		body = body[n:]
	}
	if len(body) > 0 {
		return State{}, ErrState
	}
	return r, nil
}
