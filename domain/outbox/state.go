// Package outbox describes the samples of a shard that wait to be sent by remote write.
//
// They are numbered in log order, so a position means the same sample on every replica. The samples are local to each
// replica, in Records. State says how far each destination has got, and is replicated. See
// application/sending/DESIGN.md.
package outbox

import (
	"encoding/binary"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/decbuf"
)

// Cursor is the progress of one destination in one shard.
type Cursor struct {
	Destination uint64 // never 0
	// Done is the position before which all samples are delivered, rejected or dropped.
	Done uint64
	// Claimed ends the batch that begins at Done, which the destination may already have. It is Done without a batch.
	Claimed uint64
	// RequestSamples is the size of the requests into which that batch is cut.
	RequestSamples uint64
	// DoneAt is the timestamp of the last sample that was sent, in Unix milliseconds, or 0.
	DoneAt int64
}

// HasClaim reports whether a batch may be on its way.
func (c Cursor) HasClaim() bool { return c.Claimed > c.Done }

// Append appends the fields of the cursor as varints.
func (c Cursor) Append(b []byte) []byte {
	for _, n := range []uint64{c.Destination, c.Done, c.Claimed, c.RequestSamples} {
		b = binary.AppendUvarint(b, n)
	}
	return binary.AppendVarint(b, c.DoneAt)
}

// ReadCursor reads what Cursor.Append wrote.
func ReadCursor(r *decbuf.Reader) Cursor {
	return Cursor{
		Destination: r.Uvarint(), Done: r.Uvarint(), Claimed: r.Uvarint(), RequestSamples: r.Uvarint(),
		DoneAt: r.Varint(),
	}
}

// Change is a compare-and-swap of a cursor. With a zero From it adds the destination of To at the end of the outbox.
// With a zero To it removes a cursor.
type Change struct{ From, To Cursor }

// State is the replicated part of a shard's outbox. Copies share Cursors, which is never modified.
type State struct {
	End     uint64 // the position of the next sample
	Cursors []Cursor
}

// IsZero reports whether the shard has no destination, and has never had a sample to send.
func (s State) IsZero() bool { return s.End == 0 && len(s.Cursors) == 0 }

// Cursor returns the cursor of a destination, or false.
func (s State) Cursor(destination uint64) (Cursor, bool) {
	for _, c := range s.Cursors {
		if c.Destination == destination {
			return c, true
		}
	}
	return Cursor{}, false
}

// Floor returns the first position that a destination still needs.
func (s State) Floor() uint64 {
	floor := s.End
	for _, c := range s.Cursors {
		floor = min(floor, c.Done)
	}
	return floor
}

// With returns the state after a change, and false if the change is outdated or invalid.
func (s State) With(c Change) (State, bool) {
	if c.From == (Cursor{}) {
		if _, exists := s.Cursor(c.To.Destination); exists || c.To.Destination == 0 {
			return s, false
		}
		s.Cursors = append(slices.Clone(s.Cursors), Cursor{Destination: c.To.Destination, Done: s.End, Claimed: s.End})
		return s, true
	}
	i := slices.Index(s.Cursors, c.From)
	switch {
	case i < 0:
		return s, false
	case c.To == Cursor{}:
		s.Cursors = slices.Delete(slices.Clone(s.Cursors), i, i+1)
	case c.To.Destination != c.From.Destination, c.To.Done < c.From.Done, c.To.Claimed < c.To.Done,
		c.To.Claimed > s.End:
		return s, false
	default:
		s.Cursors = slices.Clone(s.Cursors)
		s.Cursors[i] = c.To
	}
	return s, true
}

// Append appends End and the number of cursors as uvarints, and then the cursors.
func (s State) Append(b []byte) []byte {
	b = binary.AppendUvarint(binary.AppendUvarint(b, s.End), uint64(len(s.Cursors)))
	for _, c := range s.Cursors {
		b = c.Append(b)
	}
	return b
}

// ReadState reads what State.Append wrote.
func ReadState(r *decbuf.Reader) State {
	s := State{End: r.Uvarint()}
	for left := r.Uvarint(); left > 0 && r.Err() == nil; left-- {
		s.Cursors = append(s.Cursors, ReadCursor(r))
	}
	return s
}
