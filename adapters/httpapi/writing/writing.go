// Package writing has what the write handlers of all protocols share: reading the body within its budget, the timeout,
// recording, and counting. A protocol adds its decoder and the form of its response.
//
// A handler that decodes a whole request calls Decode, and then Record or Import. One that decodes into an
// appender.Batch, which records in parts, calls ReadAll and RecordBatch.
package writing

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/access"
	"github.com/raftmetrics/raftmetrics/adapters/format/appender"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/admission"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// Writer stores the samples of requests. It is safe for concurrent use.
type Writer struct {
	Bodies   *admission.Bodies
	Recorder inbound.Recorder
	Importer inbound.Importer
	Now      func() time.Time
	// Recorded is called with the number of samples that a write has stored.
	Recorded func(samples int)
}

// Options describe one write. Its timeout starts after the body is read.
type Options struct {
	// Timeout is the one that the client has requested, or 0. It can only shorten the time of the write.
	Timeout time.Duration
	// ExtraTime is allowed in addition, for reading stored samples.
	ExtraTime time.Duration
}

func (o Options) bound(r *http.Request, samples int) (context.Context, context.CancelFunc) {
	return admission.Bounded(r, o.Timeout, o.ExtraTime+admission.RecordTimeout(samples))
}

// Decode passes the decompressed body to decode, and then sets the digest of key, which may be nil. hashPrefix holds
// the parameters that change the meaning of the body. Unless Decode fails, the body counts against the budget until the
// caller calls release.
func (w *Writer) Decode(
	x *response.Exchange, r *http.Request, key *inbound.Idempotency, hashPrefix string, decode func(io.Reader) error,
) (release func(), err error) {
	b, err := w.Bodies.OpenBody(x, r, key != nil, hashPrefix)
	if err != nil {
		return nil, err
	}
	defer func() {
		if release == nil { // also after a panic
			b.Close()
		}
	}()
	if err := decode(b); err != nil {
		return nil, admission.ReadFault(err)
	}
	if key != nil {
		key.Digest = b.Digest()
	}
	return b.Close, nil
}

// ReadAll appends a body to buf. length is its Content-Length, if that is known.
func ReadAll(buf *bytes.Buffer, body io.Reader, length int64) error {
	if length > 0 {
		// ReadFrom needs spare capacity to detect EOF without growing. Memory beyond the first step is allocated only
		// as bytes arrive.
		buf.Grow(int(min(length, admission.ReserveStepBytes)) + bytes.MinRead)
	}
	if _, err := buf.ReadFrom(body); err != nil {
		return admission.ReadFault(err)
	}
	return nil
}

// Record stores and counts samples. prepare, unless nil, runs first, within the same timeout, and may change the
// request.
func (w *Writer) Record(
	r *http.Request, req inbound.RecordRequest, o Options, prepare func(context.Context, *inbound.RecordRequest) error,
) (inbound.RecordReply, error) {
	ctx, cancel := o.bound(r, len(req.Observations))
	defer cancel()
	if prepare != nil {
		if err := prepare(ctx, &req); err != nil || len(req.Observations) == 0 {
			return inbound.RecordReply{}, err
		}
	}
	reply, err := w.Recorder.Record(ctx, req)
	if err == nil {
		w.Recorded(reply.Stored)
	}
	return reply, err
}

// Import is Record for samples that are compared with the stored ones. It sets req.MayRead.
func (w *Writer) Import(
	x *response.Exchange, r *http.Request, req inbound.ImportRequest, o Options,
) (inbound.ImportReply, error) {
	ctx, cancel := o.bound(r, len(req.Observations))
	defer cancel()
	req.MayRead = x.Caller.May(access.Read)
	reply, err := w.Importer.Import(ctx, req)
	if err == nil && !req.DryRun {
		w.Recorded(reply.Samples[merge.Added] + reply.Samples[merge.Replaced] + reply.Samples[merge.Unknown])
	}
	return reply, err
}

// RecordBatch stores what decode appends to batch, and counts what is stored, also after an error. Each part of a large
// request gets the full timeout.
func (w *Writer) RecordBatch(x *response.Exchange, r *http.Request, batch *appender.Batch, decode func() error) error {
	batch.Begin(w.Now(), x.Caller.Permission().Writes, func(req inbound.RecordRequest) (inbound.RecordReply, error) {
		ctx, cancel := Options{}.bound(r, len(req.Observations))
		defer cancel()
		return w.Recorder.Record(ctx, req)
	})
	err := decode()
	stored := batch.Stored()
	w.Recorded(stored[appender.Number] + stored[appender.Histogram])
	return err
}
