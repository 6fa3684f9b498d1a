package response

import (
	"context"
	"errors"
	"io"
	"net/http"

	"github.com/klauspost/compress/gzip"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// stream sends a response body in pieces while it is being encoded.
type stream struct {
	x           *Exchange
	r           *http.Request
	contentType string
	to          io.Writer // nil until it begins
	zipped      *gzip.Writer
}

// errHeaderOnly stops the encoding of a response to a HEAD request.
var errHeaderOnly = errors.New("only the header was requested")

// StreamJSON is Stream for a JSON body.
func (x *Exchange) StreamJSON(ctx context.Context, r *http.Request, bytes int, produce func(*Encoder)) error {
	return x.Stream(ctx, r, ContentTypeJSON, bytes, produce)
}

// Stream sends the body that produce writes, with a trailing newline unless produce called Finish. A body that fits in
// one piece is sent at once; a larger one is streamed. An error after the first piece aborts the connection, so that
// the client cannot mistake a partial body for a complete one.
func (x *Exchange) Stream(
	ctx context.Context, r *http.Request, contentType string, bytes int, produce func(*Encoder),
) error {
	s := &stream{x: x, r: r, contentType: contentType}
	memory, piece, release := acquireBuffer(bytes)
	defer release()
	t := NewEncoder(memory, piece, func(piece []byte) error { return s.send(ctx, piece) })
	produce(t)
	if !t.finished {
		t.Buf = append(t.Buf, '\n')
	}
	switch {
	case errors.Is(t.Err, errHeaderOnly):
		return nil
	case t.Err != nil:
		return s.end(t.Err)
	case s.to == nil:
		if err := ctx.Err(); err != nil {
			return err
		}
		x.Send(r, http.StatusOK, contentType, t.Buf)
		return nil
	}
	return s.end(t.send(t.Buf))
}

// send sends one piece, subject to the context's deadline.
func (s *stream) send(ctx context.Context, piece []byte) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if s.to == nil {
		s.begin(ctx)
		if s.r.Method == http.MethodHead {
			return errHeaderOnly
		}
	}
	if _, err := s.to.Write(piece); err != nil {
		return ErrNotRead.WithCause(err)
	}
	return nil
}

// ErrNotRead is returned when the client went away or read too slowly.
var ErrNotRead = fault.New(fault.Canceled, "answer_not_read", "the client did not read the whole response in time")

func (s *stream) begin(ctx context.Context) {
	if deadline, ok := ctx.Deadline(); ok {
		// Only test servers do not support deadlines.
		_ = http.NewResponseController(s.x.ResponseWriter).SetWriteDeadline(deadline)
	}
	s.to = s.x
	if s.x.Begin(s.r, s.contentType, true) {
		s.zipped = compressor(s.x)
		s.to = s.zipped
	}
	if s.x.Pretty && s.contentType == ContentTypeJSON {
		s.to = &prettyWriter{to: s.to}
	}
	s.x.WriteHeader(http.StatusOK)
}

// end flushes the compressor, unless the response failed with err. It returns err.
func (s *stream) end(err error) error {
	if s.zipped == nil {
		return err
	}
	defer compressors.Put(s.zipped)
	if err != nil {
		return err
	}
	if err := s.zipped.Close(); err != nil {
		return ErrNotRead.WithCause(err)
	}
	return nil
}
