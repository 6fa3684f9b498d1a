package influx

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/format/lineprotocol"
	"github.com/raftmetrics/raftmetrics/adapters/format/params"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/admission"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/writing"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/write"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

const (
	// HeaderSkipped reports the string fields that a write skipped. It is sent with this capitalization, not Go's
	// canonical one.
	HeaderSkipped = "X-RaftMetrics-Skipped"
	// skippedBytesMax bounds that header's value.
	skippedBytesMax = 512
)

// writeParams are the parameters of a write. Influx clients send those from org on, which have no meaning here.
var writeParams = []string{
	"precision", "strings", "timeout", "db", "rp", "bucket", "org", "orgID", "consistency", "u", "p",
}

// postLines stores samples in Influx line protocol.
func (a *API) postLines(x *response.Exchange, r *http.Request, _ map[string]string) error {
	p, err := params.Parse(r, writeParams...)
	if err != nil {
		return err
	}
	options, err := lineOptions(p)
	if err != nil {
		return err
	}
	timeout, err := p.Timeout()
	if err != nil {
		return err
	}
	decoder, ok := a.decoders.Get().(*lineprotocol.Decoder)
	if !ok {
		panic("the pool of decoders holds something else")
	}
	defer func() {
		decoder.Reset()
		a.decoders.Put(decoder)
	}()
	req, skipped, err := a.readLines(x, r, decoder, options)
	if err != nil && !errors.Is(err, lineprotocol.ErrBadLines) {
		return err
	}
	atomic := req.Idempotency != nil // the key covers the whole write
	if err != nil && (atomic || options.RejectStrings) {
		return nothingStored(fault.From(err))
	}
	var rejections inbound.Rejections
	if !atomic {
		req.Rejections = &rejections
	}
	stored, mixed := 0, 0
	separate := func(ctx context.Context, req *inbound.RecordRequest) (err error) {
		mixed, err = a.separateDatabase(ctx, databaseOf(p), req)
		return err
	}
	if len(req.Observations) > 0 {
		reply, err := a.ports.Writer.Record(r, req, writing.Options{Timeout: timeout}, separate)
		if err != nil {
			return err
		}
		stored = reply.Stored
	}
	if skipped.Fields > 0 {
		a.config.Skipped(skipped.Fields)
		x.Header()[HeaderSkipped] = []string{formatSkipped(skipped)}
	}
	if err == nil && mixed > 0 {
		err = inbound.ErrSeparationsFull
	}
	if err == nil {
		err = rejections.First
	}
	if err != nil {
		return partialWrite(fault.From(err), skipped.Lines+mixed+len(rejections.Observations), stored)
	}
	x.WriteHeader(http.StatusNoContent)
	return nil
}

func nothingStored(why *fault.Error) error {
	return why.WithKindAndMessage(why.Kind(), why.Message()+"; nothing was stored")
}

// separateDatabase tags the observations of a separated database. It drops those that would be mixed with the samples
// of another database, and returns their number.
func (a *API) separateDatabase(ctx context.Context, database string, req *inbound.RecordRequest) (int, error) {
	rejected, err := a.ports.Senders.TagDatabase(ctx, database, req.Observations)
	if err != nil || len(rejected) == 0 {
		return 0, err
	}
	if req.Idempotency != nil { // the key covers the whole write
		return 0, nothingStored(inbound.ErrSeparationsFull)
	}
	kept := req.Observations[:0]
	for i, o := range req.Observations {
		if _, isRejected := slices.BinarySearch(rejected, i); !isRejected {
			kept = append(kept, o)
		}
	}
	req.Observations = kept
	return len(rejected), nil
}

// databaseOf returns the database of a write as a bucket of InfluxDB 2.x names it, without the default policy.
func databaseOf(p params.Params) string {
	bucket, _ := p.Get("bucket")
	database, _ := p.Get("db")
	name := cmp.Or(bucket, database)
	if policy, _ := p.Get("rp"); policy != "" {
		name += "/" + policy
	}
	return strings.TrimSuffix(strings.TrimSuffix(name, "/autogen"), "/")
}

func lineOptions(p params.Params) (options lineprotocol.Options, err error) {
	precision, _ := p.Get("precision")
	options.Assumed = precision == ""
	if options.Precision, err = lineprotocol.ParsePrecision(precision); err != nil {
		return options, err
	}
	switch what, _ := p.Get("strings"); what {
	case "", "skip":
	case "error":
		options.RejectStrings = true
	default:
		return options, fault.Field("strings", "is unknown", "error or skip (the default)")
	}
	return options, nil
}

// readLines reads and decodes a write's body. The observations are valid until decoder is reset. They are also returned
// with lineprotocol.ErrBadLines.
func (a *API) readLines(
	x *response.Exchange, r *http.Request, decoder *lineprotocol.Decoder, options lineprotocol.Options,
) (
	req inbound.RecordRequest, skipped lineprotocol.Skipped, err error,
) {
	if req.Idempotency, err = admission.Idempotency(x, r.Header); err != nil {
		return req, skipped, err
	}
	hashPrefix := "line protocol\x00" + options.Precision.String() + "\x00" +
		strconv.FormatBool(options.RejectStrings) + "\x00"
	var bad error
	release, err := a.ports.Writer.Decode(x, r, req.Idempotency, hashPrefix, func(body io.Reader) error {
		req.Observations, skipped, bad = decoder.Decode(body, options)
		if errors.Is(bad, lineprotocol.ErrBadLines) {
			return nil
		}
		return bad
	})
	if err != nil {
		return req, skipped, err
	}
	defer release()
	req.Rule = write.Overwrite
	now := metric.Timestamp(a.ports.Now().UnixMicro())
	if !options.Assumed {
		if err := options.Precision.Check(req.Observations, now); err != nil {
			return req, skipped, err
		}
	}
	if skipped.Collisions > 0 {
		req.Rule = write.KeepTies
		if req.Observations, err = decoder.KeepCollisions(now); err != nil {
			return req, skipped, err
		}
	}
	return req, skipped, bad
}

// formatSkipped returns the number of skipped fields and the first of their metric names, URL-escaped so that any name
// is valid in a header.
func formatSkipped(skipped lineprotocol.Skipped) string {
	var b strings.Builder
	b.WriteString(strconv.Itoa(skipped.Fields))
	for i, name := range skipped.Names {
		escaped := url.PathEscape(name)
		if b.Len()+len(escaped) > skippedBytesMax-len("; …") {
			break
		}
		b.WriteString([]string{"; ", ", "}[min(i, 1)] + escaped)
	}
	return b.String()
}
