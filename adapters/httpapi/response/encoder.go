package response

import "github.com/raftmetrics/raftmetrics/ports/workload"

// Encoder buffers a response body and sends it in pieces. After an error it sends nothing more.
type Encoder struct {
	Buf   []byte // not sent yet
	piece int    // the size at which Buf is sent
	sent  bool   // at least one piece was sent
	send  func(piece []byte) error
	Err   error
	// finished means that the body needs no trailing newline.
	finished bool
}

// NewEncoder returns an Encoder that passes pieces to send, and uses b as its initial buffer.
func NewEncoder(b []byte, piece int, send func(piece []byte) error) *Encoder {
	return &Encoder{Buf: b[:0], piece: piece, send: send}
}

// FlushIfFull sends the buffer if it fills a piece. It returns false after an error, when the caller should stop
// encoding.
func (t *Encoder) FlushIfFull() bool {
	if len(t.Buf) >= t.piece && t.Err == nil {
		workload.Yield(len(t.Buf))
		t.Err = t.send(t.Buf)
		t.Buf, t.sent = t.Buf[:0], true
	}
	return t.Err == nil
}

// HasData reports whether anything has been written.
func (t *Encoder) HasData() bool { return len(t.Buf) > 0 || t.sent }

// Finish ends a body that was written through Write, and records the writer's error, if any.
func (t *Encoder) Finish(err error) {
	t.finished = true
	if t.Err == nil {
		t.Err = err
	}
}

// Write implements io.Writer: it appends b and sends full pieces.
func (t *Encoder) Write(b []byte) (int, error) {
	t.Buf = append(t.Buf, b...)
	if !t.FlushIfFull() {
		return 0, t.Err
	}
	return len(b), nil
}
