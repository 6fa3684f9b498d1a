package prometheus

import (
	"bytes"
	"net/http"
	"strconv"
	"strings"

	"github.com/klauspost/compress/s2"

	"github.com/raftmetrics/raftmetrics/adapters/format/appender"
	"github.com/raftmetrics/raftmetrics/adapters/format/otlp"
	"github.com/raftmetrics/raftmetrics/adapters/format/remotewrite"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/admission"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/writing"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// write holds the reusable buffers of one remote write or OTLP request.
type write struct {
	batch   *appender.Batch
	decoder *remotewrite.Decoder
	otlp    *otlp.Decoder
	sent    bytes.Buffer
	plain   []byte
}

func newWrite(known *appender.Cache) *write {
	batch := appender.NewBatch(known)
	return &write{batch: batch, decoder: remotewrite.NewDecoder(batch), otlp: otlp.NewDecoder(batch)}
}

// takeWrite returns buffers from the pool. Return them with putWrite.
func (a *API) takeWrite() *write {
	w, ok := a.writes.Get().(*write)
	if !ok {
		panic("the pool of remote writes holds something else")
	}
	return w
}

// postWrite stores the samples of a Prometheus remote write request.
func (a *API) postWrite(x *response.Exchange, r *http.Request, _ map[string]string) error {
	if sender := r.Header.Get(remotewrite.SenderHeader); sender != "" && sender == a.ports.SenderID {
		x.Header().Set(remotewrite.SenderHeader, sender)
		return remotewrite.ErrOwnSamples
	}
	version, err := remotewrite.VersionOf(r.Header.Get("Content-Type"))
	if err != nil {
		return err
	}
	w := a.takeWrite()
	defer a.putWrite(w)
	b, err := a.openWrite(x, r, w)
	if err != nil {
		return err
	}
	defer b.Close()
	err = a.ports.Writer.RecordBatch(x, r, w.batch, func() error { return w.decoder.Decode(version, w.plain) })
	if version == remotewrite.Version2 {
		stored := w.batch.Stored()
		x.Header().Set("X-Prometheus-Remote-Write-Samples-Written", strconv.Itoa(stored[appender.Number]))
		x.Header().Set("X-Prometheus-Remote-Write-Histograms-Written", strconv.Itoa(stored[appender.Histogram]))
		x.Header().Set("X-Prometheus-Remote-Write-Exemplars-Written", strconv.Itoa(stored[appender.Exemplar]))
	}
	if err != nil {
		return err
	}
	if rejection := rejectionOf(w.batch); rejection != nil {
		return rejection
	}
	x.WriteHeader(http.StatusNoContent)
	return nil
}

// DecodeWrite passes the samples of a remote write 1.0 request to record, in parts. It reports those that are invalid
// to reject.
func (a *API) DecodeWrite(
	x *response.Exchange, r *http.Request, record func(inbound.RecordRequest) error, reject func(int, error),
) error {
	w := a.takeWrite()
	defer a.putWrite(w)
	b, err := a.openWrite(x, r, w)
	if err != nil {
		return err
	}
	defer b.Close()
	writable := x.Caller.Permission().Writes
	w.batch.Begin(a.ports.Now(), writable, func(req inbound.RecordRequest) (inbound.RecordReply, error) {
		return inbound.RecordReply{}, record(req)
	})
	err = w.decoder.Decode(remotewrite.Version1, w.plain)
	if counts, why := w.batch.Rejected(); why != nil {
		reject(counts[appender.Number]+counts[appender.Histogram], why)
	}
	return err
}

// openWrite reads a remote write request into w. Its memory is reserved until the body is closed.
func (a *API) openWrite(x *response.Exchange, r *http.Request, w *write) (*admission.Body, error) {
	if encoding := r.Header.Get("Content-Encoding"); encoding != "" && !strings.EqualFold(encoding, "snappy") {
		return nil, fault.Newf(fault.Unsupported, "unsupported_encoding",
			"cannot read Content-Encoding %.100q; send snappy", encoding)
	}
	b, err := a.config.Bodies.OpenRaw(x, r)
	if err != nil {
		return nil, err
	}
	if err := w.read(b, r.ContentLength); err != nil {
		b.Close()
		return nil, err
	}
	return b, nil
}

// rejectionOf returns an error if some samples of a request can never be stored, and nil otherwise.
func rejectionOf(b *appender.Batch) *fault.Error {
	counts, why := b.Rejected()
	if why == nil {
		return nil
	}
	rejected := 0
	for _, count := range counts {
		rejected += count
	}
	first := fault.From(why)
	return fault.Newf(fault.Invalid, first.Code(),
		"%d samples, exemplars or metadata cannot be stored, the others are; the first: %s",
		rejected, first.Message()).WithCause(why).WithDetail("refused", rejected)
}

// read reads and decompresses a body.
func (w *write) read(b *admission.Body, length int64) error {
	if err := writing.ReadAll(&w.sent, b, length); err != nil {
		return err
	}
	size, err := s2.DecodedLen(w.sent.Bytes())
	switch {
	case err != nil:
		return errSnappy.WithCause(err)
	case size > admission.AgentBodyBytesMax:
		return admission.ErrAgentBodyTooLarge
	}
	if _, free := b.Reservation.Reach(int64(w.sent.Len()) + int64(size)); !free {
		return admission.ErrTooManyBytes
	}
	if w.plain, err = s2.Decode(w.plain[:cap(w.plain)], w.sent.Bytes()); err != nil {
		return errSnappy.WithCause(err)
	}
	return nil
}

var errSnappy = fault.New(fault.Invalid, "invalid_snappy", "the body is not in the block format of snappy")

func (a *API) putWrite(w *write) {
	w.batch.Reset()
	w.decoder.Reset()
	if w.sent.Cap()+cap(w.plain) > admission.PooledBufferBytesMax {
		w.sent, w.plain = bytes.Buffer{}, nil
	}
	w.sent.Reset()
	a.writes.Put(w)
}
