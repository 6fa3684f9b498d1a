package objectstore

import "io"

// partWriter cuts a stream into parts. It holds one part, and flushes it when more follows.
type partWriter struct {
	partBytes int // flush may raise it
	// flush stores a part. After an error the part is not touched again, so a call that stalled may keep reading it.
	flush func(part []byte) error

	part []byte
	err  error
}

// collect calls write and returns the last part, which is not flushed. It fails if a flush did, even if write ignored
// that.
func (w *partWriter) collect(write func(io.Writer) error) (rest []byte, err error) {
	if err := write(w); err != nil {
		return nil, err
	}
	return w.part, w.err
}

// Write implements io.Writer.
func (w *partWriter) Write(b []byte) (int, error) {
	written := 0
	for w.err == nil && written < len(b) {
		if len(w.part) == w.partBytes {
			w.err = w.flush(w.part)
			w.part = w.part[:0]
			continue
		}
		n := min(len(b)-written, w.partBytes-len(w.part))
		if need := len(w.part) + n; need > cap(w.part) {
			w.part = append(make([]byte, 0, min(2*need, w.partBytes)), w.part...)
		}
		w.part = append(w.part, b[written:written+n]...)
		written += n
	}
	return written, w.err
}
