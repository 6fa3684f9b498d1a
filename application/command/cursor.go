package command

import "github.com/raftmetrics/raftmetrics/domain/outbox"

// outgoingPrefix precedes the flags of a Write whose rule is outgoing, from format level 7 on. It would be invalid as
// flags.
const outgoingPrefix = 0xFE

// skipOutgoing reads outgoingPrefix, and reports whether it is there.
func (r *reader) skipOutgoing() bool {
	if len(r.Rest) == 0 || r.Rest[0] != outgoingPrefix {
		return false
	}
	r.Byte()
	return true
}

// EncodeMoveCursor returns a MoveCursor, whose body is the old and the new cursor.
func EncodeMoveCursor(c outbox.Change) []byte { return c.To.Append(c.From.Append(outside(MoveCursor))) }

// DecodeMoveCursor reads the body of a MoveCursor.
func DecodeMoveCursor(body []byte) (outbox.Change, error) {
	r := newReader(body)
	c := outbox.Change{From: outbox.ReadCursor(&r.Reader), To: outbox.ReadCursor(&r.Reader)}
	if r.failed() || len(r.Rest) != 0 {
		return outbox.Change{}, ErrMalformed
	}
	return c, nil
}
