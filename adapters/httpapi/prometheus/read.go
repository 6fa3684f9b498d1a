package prometheus

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strconv"

	"github.com/prometheus/prometheus/promql/parser"
	"github.com/prometheus/prometheus/storage"

	"github.com/raftmetrics/raftmetrics/adapters/format/federation"
	"github.com/raftmetrics/raftmetrics/adapters/format/params"
	"github.com/raftmetrics/raftmetrics/adapters/format/remoteread"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/admission"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/adapters/promql"
	"github.com/raftmetrics/raftmetrics/domain/query/weight"
)

// withReader calls read as a query of the node, with its timeout and memory budget.
func (a *API) withReader(
	x *response.Exchange, r *http.Request, p params.Params, read func(context.Context, *promql.Reader) error,
) (err error) {
	requirement, err := p.Requirement()
	if err != nil {
		return err
	}
	ctx, end, err := a.ports.Reads.Begin(x, r, p, requirement)
	if err != nil {
		return err
	}
	defer func() { err = end(err) }()
	reader, err := a.promql.NewReader(ctx, requirement)
	if err != nil {
		return err
	}
	defer reader.Close()
	defer func() { x.SamplesRead = reader.SamplesRead }()
	return read(ctx, reader)
}

// federate serves the newest samples of the selected series to a scraper. It reads all before it sends any.
func (a *API) federate(x *response.Exchange, r *http.Request, _ map[string]string) error {
	p, err := a.formParams(x, r)
	if err != nil {
		return err
	}
	selectors, err := a.selectors(p)
	if err != nil {
		return err
	}
	return a.withReader(x, r, p, func(ctx context.Context, reader *promql.Reader) error {
		samples, err := reader.Newest(ctx, selectors, a.ports.Now())
		if err != nil {
			return err
		}
		format := federation.Negotiate(r.Header)
		return x.Stream(ctx, r, string(format), response.PieceBytes, func(t *response.Encoder) {
			t.Finish(federation.Write(t, format, samples, a.config.Process.ExternalLabels()))
		})
	})
}

// remoteRead serves Prometheus' remote read protocol.
func (a *API) remoteRead(x *response.Exchange, r *http.Request, _ map[string]string) error {
	request, err := a.admitRemoteRead(x, r)
	if err != nil {
		return err
	}
	external := a.config.Process.ExternalLabels()
	selections, err := promql.SelectionsOf(request.Queries, external)
	if err != nil {
		return err
	}
	r.Form = r.URL.Query()
	if len(selections) > 0 { // the list of running queries and the log describe a request by its form
		first := selections[0]
		r.Form.Set("match[]", (&parser.VectorSelector{LabelMatchers: first.Matchers}).String())
		r.Form.Set("start", strconv.FormatInt(first.From/1000, 10))
		r.Form.Set("end", strconv.FormatInt(first.To/1000, 10))
	}
	r.Header.Del("Accept-Encoding") // both responses are compressed already
	return a.withReader(x, r, params.FromForm(r.Form), func(ctx context.Context, reader *promql.Reader) error {
		if request.Streamed {
			return x.Stream(ctx, r, remoteread.ContentTypeChunks, response.PieceBytes, func(t *response.Encoder) {
				w := remoteread.NewChunkWriter(t, external, a.frameBytes(), reader.Memory)
				if t.Finish(scanAll(ctx, reader, selections, w.Add)); t.Err == nil {
					t.Finish(w.Close())
				}
			})
		}
		w := remoteread.NewSampleWriter(len(selections), external, reader.Memory)
		if err := scanAll(ctx, reader, selections, w.Add); err != nil {
			return err
		}
		return sendSamples(ctx, x, r, w)
	})
}

// admitRemoteRead returns the request once its patterns may be compiled.
func (a *API) admitRemoteRead(x *response.Exchange, r *http.Request) (request remoteread.Request, err error) {
	body, err := readBody(x, r, a.config.ReadBodies, remoteread.RequestBytesMax, remoteread.ErrTooLarge)
	if err != nil {
		return request, err
	}
	bytes := max(len(body), remoteread.DecodedBytes(body))
	if err := admission.AdmitText(x, bytes); err != nil {
		return request, err
	}
	if request, err = remoteread.Decode(body); err != nil {
		return request, err
	}
	x.Ticket.Keep(weight.OfText(bytes))
	return request, x.Ticket.Add(promql.WeighSelections(request.Queries))
}

// frameBytes returns the size of the frames of a streamed response, which leaves most memory to other queries.
func (a *API) frameBytes() int {
	const divisor = 16
	if memory := a.config.PromQL.MemoryBytesMax; memory > 0 {
		return int(min(memory/divisor, remoteread.FrameBytesMax))
	}
	return remoteread.FrameBytesMax
}

// scanAll passes the series of each selection to add.
func scanAll(
	ctx context.Context, reader *promql.Reader, selections []promql.Selection, add func(int, storage.Series) error,
) error {
	for i, selection := range selections {
		if err := reader.Scan(ctx, selection, func(s storage.Series) error { return add(i, s) }); err != nil {
			return err
		}
	}
	return nil
}

func sendSamples(ctx context.Context, x *response.Exchange, r *http.Request, w *remoteread.SampleWriter) error {
	x.Header().Set("Content-Encoding", "snappy")
	err := x.Stream(ctx, r, remoteread.ContentTypeSamples, response.PieceBytes, func(t *response.Encoder) {
		t.Finish(w.Send(t))
	})
	if err != nil {
		x.Header().Del("Content-Encoding") // for the error, unless the response has started
	}
	return err
}

// readBody reads a body of at most bytesMax bytes.
func readBody(
	x *response.Exchange, r *http.Request, budget *admission.Bodies, bytesMax int64, errTooLarge error,
) ([]byte, error) {
	body, done := budget.SmallBody(x, r, bytesMax)
	defer done()
	content, err := io.ReadAll(body)
	switch {
	case errors.Is(err, admission.ErrBodyTooLarge):
		return nil, errTooLarge
	case err != nil:
		return nil, admission.ReadFault(err)
	}
	return content, nil
}
