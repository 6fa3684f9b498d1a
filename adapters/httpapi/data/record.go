package data

import (
	"bytes"
	"io"
	"net/http"
	"strconv"

	"github.com/raftmetrics/raftmetrics/adapters/format/params"
	"github.com/raftmetrics/raftmetrics/adapters/format/samplejson"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/admission"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/writing"
	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/write"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// writeScratch holds the reusable memory of one write.
type writeScratch struct {
	decoder *samplejson.Decoder
	buf     bytes.Buffer
}

// PostMetrics stores samples from JSON: one, an array, or one per line. It is not in Routes, because its path
// also serves the node's own metrics.
func (a *API) PostMetrics(x *response.Exchange, r *http.Request, _ map[string]string) error {
	p, err := params.Parse(r, "timeout", "replace")
	if err != nil {
		return err
	}
	timeout, err := p.Timeout()
	if err != nil {
		return err
	}
	scratch, ok := a.writes.Get().(*writeScratch)
	if !ok {
		panic("the pool of writes holds something else")
	}
	defer a.putScratch(scratch)
	req, many, err := a.readWrite(x, r, p, scratch)
	if err != nil {
		return err
	}
	options := writing.Options{Timeout: timeout}
	if req.Rule.IsMerge() {
		return a.mergeMetrics(x, r, req, options, many)
	}
	reply, err := a.ports.Writer.Record(r, req, options, nil)
	if err != nil {
		return err
	}
	if many {
		response := strconv.AppendInt([]byte(`{"stored":`), int64(reply.Stored), 10)
		x.SendJSON(r, http.StatusCreated, append(response, '}'))
		return nil
	}
	x.SendJSON(r, http.StatusCreated,
		appendSample(make([]byte, 0, response.ShortBytes), req.Observations[0].At(reply.Received)))
	return nil
}

func (a *API) putScratch(scratch *writeScratch) {
	scratch.decoder.Reset()
	if scratch.buf.Cap() > admission.PooledBufferBytesMax {
		scratch.buf = bytes.Buffer{}
	}
	scratch.buf.Reset()
	a.writes.Put(scratch)
}

// readWrite reads and decodes a write's body. The observations are valid until scratch is reset.
func (a *API) readWrite(
	x *response.Exchange, r *http.Request, p params.Params, scratch *writeScratch,
) (req inbound.RecordRequest, many bool, err error) {
	lines, err := admission.IsNDJSON(r.Header)
	if err != nil {
		return req, false, err
	}
	if req.Idempotency, err = admission.Idempotency(x, r.Header); err != nil {
		return req, false, err
	}
	replace, err := p.Bool("replace")
	if err != nil {
		return req, false, err
	}
	hashPrefix := ""
	if replace {
		req.Rule = write.Correct
		hashPrefix = "replace"
	}
	release, err := a.ports.Writer.Decode(x, r, req.Idempotency, hashPrefix, func(body io.Reader) (err error) {
		req.Observations, many, err = scratch.decode(body, lines, r.ContentLength)
		return err
	})
	if err != nil {
		return req, false, err
	}
	release()
	req.Identities = scratch.decoder.Identities()
	if req.Identities != nil && !replace {
		req.Rule = write.Merge(merge.Append)
	}
	return req, many, nil
}

// decode reads a body to its end.
func (w *writeScratch) decode(body io.Reader, lines bool, length int64) (_ []metric.Observation, many bool, _ error) {
	if lines {
		observations, err := w.decoder.DecodeLines(body)
		return observations, true, err
	}
	if err := writing.ReadAll(&w.buf, body, length); err != nil {
		return nil, false, err
	}
	return w.decoder.Decode(w.buf.Bytes())
}
