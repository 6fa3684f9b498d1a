package admission

import (
	"encoding/binary"
	"errors"
	"io"
	"net/http"

	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// MessagePrefixBytes is the size of what precedes a gRPC message: a flag for compression, and the length.
const MessagePrefixBytes = 5

var errFraming = fault.New(fault.Invalid, "invalid_grpc_message",
	"the body is not exactly one gRPC message, or is compressed without grpc-encoding")

// OpenMessage starts reading the only message of a gRPC request, with the limits of OpenBody. The caller must close the
// result.
func (budget *Bodies) OpenMessage(x *response.Exchange, r *http.Request) (*Body, error) {
	encoding := r.Header.Get("Grpc-Encoding")
	if encoding != "" && encoding != "identity" && encoding != "gzip" {
		return nil, fault.Newf(fault.Unsupported, "unsupported_encoding",
			"cannot read grpc-encoding %.100q; send gzip or none", encoding)
	}
	b, plain, err := budget.openRaw(x, r)
	if err != nil {
		return nil, err
	}
	var prefix [MessagePrefixBytes]byte
	_, err = io.ReadFull(plain, prefix[:])
	m := &messageReader{r: plain, left: int64(binary.BigEndian.Uint32(prefix[1:]))}
	b.Reader = m
	switch limit, errTooLarge := bodyBytesMax(x.Dialect); {
	case err != nil:
	case m.left > limit:
		err = errTooLarge
	case prefix[0] == 0:
		plain.reservation = b.Reservation
	case prefix[0] == 1 && encoding == "gzip":
		err = b.decompress(limit, errTooLarge)
	default:
		err = errFraming
	}
	if err != nil {
		b.Close()
		return nil, ReadFault(err)
	}
	return b, nil
}

// messageReader fails unless r ends after exactly left bytes.
type messageReader struct {
	r    io.Reader
	left int64
}

func (m *messageReader) Read(b []byte) (int, error) {
	n, err := m.r.Read(b)
	m.left -= int64(n)
	if m.left < 0 || m.left > 0 && errors.Is(err, io.EOF) {
		return 0, errFraming
	}
	return n, err
}
