package httpapi

import (
	"bytes"
	"net/http"
	"strconv"

	"github.com/raftmetrics/raftmetrics/adapters/format/params"
	"github.com/raftmetrics/raftmetrics/adapters/format/samplejson"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/admission"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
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

// postMetrics stores samples from JSON: one, an array, or one per line.
func (s *Server) postMetrics(x *response.Exchange, r *http.Request, _ map[string]string) error {
	p, err := params.Parse(r, "timeout", "replace")
	if err != nil {
		return err
	}
	timeout, err := p.Timeout()
	if err != nil {
		return err
	}
	scratch, ok := s.writes.Get().(*writeScratch)
	if !ok {
		panic("the pool of writes holds something else")
	}
	defer s.putScratch(scratch)
	req, many, err := s.readWrite(x, r, p, scratch)
	if err != nil {
		return err
	}
	ctx, cancel := admission.Bounded(r, timeout, admission.RecordTimeout(len(req.Observations)))
	defer cancel()
	if req.Rule.IsMerge() {
		return s.mergeMetrics(x, r.WithContext(ctx), req, many)
	}
	reply, err := s.ports.Recorder.Record(ctx, req)
	if err != nil {
		return err
	}
	s.config.Observer.SamplesRecorded(reply.Stored)
	if many {
		response := strconv.AppendInt([]byte(`{"stored":`), int64(reply.Stored), 10)
		x.SendJSON(r, http.StatusCreated, append(response, '}'))
		return nil
	}
	x.SendJSON(r, http.StatusCreated,
		appendSample(make([]byte, 0, response.ShortBytes), req.Observations[0].At(reply.Received)))
	return nil
}

func (s *Server) putScratch(scratch *writeScratch) {
	scratch.decoder.Reset()
	if scratch.buf.Cap() > admission.PooledBufferBytesMax {
		scratch.buf = bytes.Buffer{}
	}
	scratch.buf.Reset()
	s.writes.Put(scratch)
}

// readWrite reads and decodes a write's body. The observations are valid until scratch is reset.
func (s *Server) readWrite(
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
	b, err := s.bodies.OpenBody(x, r, req.Idempotency != nil, hashPrefix)
	if err != nil {
		return req, false, err
	}
	defer b.Close()
	req.Observations, many, err = decodeBody(b, scratch, lines, r.ContentLength)
	req.Identities = scratch.decoder.Identities()
	if req.Identities != nil && !replace {
		req.Rule = write.Merge(merge.Append)
	}
	if err == nil && req.Idempotency != nil {
		req.Idempotency.Digest = b.Digest()
	}
	return req, many, err
}

// decodeBody reads b to its end.
func decodeBody(
	b *admission.Body, scratch *writeScratch, lines bool, length int64,
) (observations []metric.Observation, many bool, err error) {
	if lines {
		observations, err = scratch.decoder.DecodeLines(b)
		if err != nil {
			return nil, true, admission.ReadFault(err)
		}
		return observations, true, nil
	}
	if length > 0 {
		// ReadFrom needs spare capacity to detect EOF without growing. Memory beyond the first step is allocated only
		// as bytes arrive.
		scratch.buf.Grow(int(min(length, admission.ReserveStepBytes)) + bytes.MinRead)
	}
	if _, err := scratch.buf.ReadFrom(b); err != nil {
		return nil, false, admission.ReadFault(err)
	}
	return scratch.decoder.Decode(scratch.buf.Bytes())
}
