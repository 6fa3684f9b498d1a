package admission

import (
	"crypto/sha256"
	"errors"
	"hash"
	"io"
	"mime"
	"net/http"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/klauspost/compress/flate"
	"github.com/klauspost/compress/gzip"

	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/workload"
)

// HeaderIdempotencyKey identifies a write, so that it is applied once however often it is sent.
const HeaderIdempotencyKey = "Idempotency-Key"

// Limits of bodies.
const (
	// BodyBytesMax bounds a request body both before and after decompression, unless AgentBodyBytesMax applies.
	BodyBytesMax = 16 << 20
	// AgentBodyBytesMax replaces BodyBytesMax for Prometheus and OpenTelemetry clients, which drop a request that gets
	// 413 and cannot split it.
	AgentBodyBytesMax = 64 << 20
	// ReadTimeoutMax is how long a request may take to arrive.
	ReadTimeoutMax = 30 * time.Second
)

// PooledBufferBytesMax bounds the size of a write buffer that is kept for reuse.
const PooledBufferBytesMax = 4 << 20

// ErrBodyTooLarge is returned for a body of more than BodyBytesMax, and ErrAgentBodyTooLarge for one of more than
// AgentBodyBytesMax.
var (
	ErrBodyTooLarge      = tooLarge(BodyBytesMax)
	ErrAgentBodyTooLarge = tooLarge(AgentBodyBytesMax)
)

func tooLarge(limit int64) *fault.Error {
	return fault.Newf(fault.TooLarge, "body_too_large",
		"the body exceeds %d bytes, as sent or decompressed; send it in parts", limit).
		WithDetail("limit", limit)
}

// bodyBytesMax returns the size limit of a write's body, and the error for exceeding it.
func bodyBytesMax(d *response.Dialect) (limit int64, errTooLarge error) {
	if d != nil && d.LargeBodies {
		return AgentBodyBytesMax, ErrAgentBodyTooLarge
	}
	return BodyBytesMax, ErrBodyTooLarge
}

// ErrReadTimeout is returned for a body that takes longer than ReadTimeoutMax to arrive.
var ErrReadTimeout = fault.Newf(fault.Invalid, response.CodeRequestTimeout,
	"the body did not arrive within %s; send it faster or in parts", ReadTimeoutMax)

var decompressors sync.Pool // of *gzip.Reader

// IsNDJSON reports whether Content-Type declares NDJSON. Otherwise the body is JSON, which includes a missing
// Content-Type and the one that curl -d sends.
func IsNDJSON(h http.Header) (bool, error) {
	given := h.Get("Content-Type")
	if given == "" {
		return false, nil
	}
	media, _, err := mime.ParseMediaType(given)
	if err != nil && media == "" {
		media, _, _ = strings.Cut(given, ";")
	}
	switch media {
	case response.ContentTypeJSON, "application/x-www-form-urlencoded":
		return false, nil
	case "application/x-ndjson":
		return true, nil
	}
	return false, fault.Newf(fault.Unsupported, "unsupported_media_type",
		"cannot read Content-Type %.100q; send application/json or application/x-ndjson", given)
}

// IsGzip reports whether Content-Encoding says that the body is compressed.
func IsGzip(h http.Header) (bool, error) {
	switch given := h.Get("Content-Encoding"); {
	case given == "", strings.EqualFold(given, "identity"):
		return false, nil
	case strings.EqualFold(given, "gzip"):
		return true, nil
	default:
		return false, fault.Newf(fault.Unsupported, "unsupported_encoding",
			"cannot read Content-Encoding %.100q; send gzip or none", given)
	}
}

// Idempotency returns the caller's key, without the digest, or nil if there is none.
func Idempotency(x *response.Exchange, h http.Header) (*inbound.Idempotency, error) {
	keys := h.Values(HeaderIdempotencyKey)
	if len(keys) == 0 {
		return nil, nil //nolint:nilnil // requests need no key
	}
	const expected = "1 to 255 printable ASCII characters, once"
	key := keys[0]
	if len(keys) > 1 || key == "" || len(key) > inbound.IdempotencyKeyBytesMax {
		return nil, fault.Field(HeaderIdempotencyKey, "is empty, too long or given more than once", expected)
	}
	for i := range len(key) {
		if key[i] < ' ' || key[i] > '~' {
			return nil, fault.Field(HeaderIdempotencyKey, "has a character that is not printable ASCII", expected)
		}
	}
	return &inbound.Idempotency{Caller: x.Caller.Name(), Key: key}, nil
}

// Body reads a request's body. It decompresses it and enforces the limits.
type Body struct {
	io.Reader                // decompressed, with limits
	Reservation *Reservation // the memory that the body uses
	hash        hash.Hash    // of content type and raw body; nil without an idempotency key
	compressed  *gzip.Reader // nil for an uncompressed body
}

// OpenBody starts reading r's body. If hashed is set, the digest starts with hashPrefix, which holds the parameters
// that affect how the body is parsed. The caller must close the result.
func (budget *Bodies) OpenBody(x *response.Exchange, r *http.Request, hashed bool, hashPrefix string) (*Body, error) {
	compressed, err := IsGzip(r.Header)
	if err != nil {
		return nil, err
	}
	b, plain, err := budget.openRaw(x, r)
	if err != nil {
		return nil, err
	}
	if hashed {
		b.hash = sha256.New()
		// A header cannot contain the separator, so different requests hash different input.
		//nolint:errcheck // a hash takes everything
		io.WriteString(b.hash, hashPrefix+r.Header.Get("Content-Type")+"\x00")
		b.Reader = io.TeeReader(b.Reader, b.hash)
	}
	if !compressed {
		plain.reservation = b.Reservation
		return b, nil
	}
	if err := b.decompress(bodyBytesMax(x.Dialect)); err != nil {
		b.Close()
		return nil, ReadFault(err)
	}
	return b, nil
}

// OpenRaw starts reading r's body without decompressing it. The caller must close the result.
func (budget *Bodies) OpenRaw(x *response.Exchange, r *http.Request) (*Body, error) {
	b, plain, err := budget.openRaw(x, r)
	if err != nil {
		return nil, err
	}
	plain.reservation = b.Reservation
	return b, nil
}

// openRaw starts reading r's body without decompressing it. Bytes read from plain count against the budget once its
// reservation is set. The caller must close b.
func (budget *Bodies) openRaw(x *response.Exchange, r *http.Request) (b *Body, plain *limitedReader, err error) {
	limit, errTooLarge := bodyBytesMax(x.Dialect)
	if r.ContentLength > limit {
		return nil, nil, errTooLarge
	}
	// Check before reading, so that a client that waits for 100 Continue does not send the body.
	reservation, free := budget.admitRequest(r.ContentLength, x.AbortRead)
	if !free {
		return nil, nil, ErrTooManyBytes
	}
	plain = &limitedReader{r: x.OpenUpload(r), left: limit, errTooLarge: errTooLarge}
	return &Body{Reservation: reservation, Reader: plain}, plain, nil
}

// SmallBody returns r's body, limited to bytesMax bytes. The caller must call done.
func (budget *Bodies) SmallBody(x *response.Exchange, r *http.Request, bytesMax int64) (body io.Reader, done func()) {
	reservation, _ := budget.admitRequest(0, x.AbortRead)
	if r.ContentLength < 0 {
		reservation.expect(bytesMax)
	} else {
		reservation.expect(r.ContentLength)
	}
	return &limitedReader{
		r: x.OpenUpload(r), left: bytesMax, errTooLarge: ErrBodyTooLarge, reservation: reservation,
	}, reservation.Close
}

// decompress wraps the body in a decompressor that returns errTooLarge after limit bytes.
func (b *Body) decompress(limit int64, errTooLarge error) (err error) {
	if z, ok := decompressors.Get().(*gzip.Reader); ok {
		b.compressed, err = z, z.Reset(b.Reader)
	} else if b.compressed, err = gzip.NewReader(b.Reader); err != nil {
		b.compressed = nil
	}
	b.Reader = &limitedReader{r: b.compressed, left: limit, errTooLarge: errTooLarge, reservation: b.Reservation}
	return err
}

// Digest returns the SHA-256 of the content type and the whole body as sent.
func (b *Body) Digest() (digest [sha256.Size]byte) {
	copy(digest[:], b.hash.Sum(nil))
	return digest
}

// Close releases the body's memory.
func (b *Body) Close() {
	b.Reservation.Close()
	if b.compressed != nil {
		decompressors.Put(b.compressed)
	}
}

// ReadFault returns the error for a body that could not be read.
func ReadFault(err error) error {
	var known *fault.Error
	switch {
	case errors.As(err, &known):
		return known
	case errors.Is(err, os.ErrDeadlineExceeded):
		return ErrReadTimeout.WithCause(err)
	case errors.Is(err, gzip.ErrHeader), errors.Is(err, gzip.ErrChecksum), isFlateError(err):
		return fault.Wrap(err, fault.Invalid, "invalid_gzip",
			"the body is not valid gzip although Content-Encoding says so")
	}
	return fault.Wrap(err, fault.Invalid, "incomplete_body", "the body is incomplete; send all of it")
}

func isFlateError(err error) bool {
	var corrupt flate.CorruptInputError
	var internal flate.InternalError
	return errors.As(err, &corrupt) || errors.As(err, &internal)
}

// bytesPerWork is how many bytes are decompressed in the time of a unit of workload.Yield.
const bytesPerWork = 16

// limitedReader returns errTooLarge after more than left bytes, and ErrTooManyBytes if the budget is exhausted.
type limitedReader struct {
	r           io.Reader
	left        int64
	errTooLarge error
	read        int64
	reservation *Reservation // nil if the bytes read do not count against the budget
	reserved    int64        // bytes covered by the reservation
}

func (l *limitedReader) Read(b []byte) (int, error) {
	if l.left < 0 {
		return 0, l.errTooLarge
	}
	if int64(len(b)) > l.left+1 {
		b = b[:l.left+1]
	}
	n, err := l.r.Read(b)
	l.left -= int64(n)
	l.read += int64(n)
	if l.left < 0 {
		return n - 1, l.errTooLarge
	}
	if l.reservation == nil {
		return n, err
	}
	if l.read > l.reserved {
		reached, free := l.reservation.Reach(l.read)
		if !free {
			return n, ErrTooManyBytes
		}
		l.reserved = reached
		if l.read > ReserveStepBytes {
			workload.Yield(ReserveStepBytes / bytesPerWork)
		}
	}
	if err != nil && !l.reservation.End() {
		return n, ErrTooManyBytes
	}
	return n, err
}
