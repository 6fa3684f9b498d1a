package commands

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/adapters/format/samplefile"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

const (
	// batchBytesMax bounds one request of an import.
	batchBytesMax = 4 << 20
	// attemptsMax bounds the attempts to send a batch while the server is busy or has no leader.
	attemptsMax = 20
	// retryDefault is the delay before a retry if the server sends no Retry-After.
	retryDefault = time.Second
)

// roundsMax bounds how often an import checks for missing samples.
const roundsMax = 4

// importMode is how a file's rows are compared with the stored samples.
type importMode int

const (
	importMissing   importMode = iota // add the rows that are not stored
	importAll                         // add all rows, without a comparison
	importReplacing                   // the rows of a series and timestamp replace its samples
	importLastWins                    // the last of those rows does, as in line protocol
)

func (o *importOptions) modeOf(in *input) importMode {
	switch {
	case in.Format == samplefile.FormatInflux && !in.stream:
		return importLastWins
	case o.replace:
		return importReplacing
	case in.stream || o.again:
		return importAll
	}
	return importMissing
}

// replacement returns the argument of a compare that sends nothing.
func (m importMode) replacement() *replacement {
	if m == importMissing {
		return nil
	}
	return &replacement{lastWins: m == importLastWins}
}

// storeFile stores the samples of a file that the server does not have yet. It parses the whole file first, so that an
// error on the last line does not leave a partial import.
//
// It works in rounds: compare, send what is missing, and count. A second round is needed only if the server
// deduplicated a request although some of its samples have been deleted since.
func (s *session) storeFile(ctx context.Context, in *input, o *importOptions) (err error) {
	defer in.progress.End()
	in.progress.Step("import %s", in.path)
	found := newSurvey(s.cutoffs(ctx))
	if !in.stream {
		if err := in.each(func(_ int, one samplefile.Sample) error {
			found.add(one.At(0))
			return ctx.Err()
		}); err != nil {
			return err
		}
	}
	found.closed.before = s.closedBefore(ctx)
	out, first := &sender{session: s, encoding: jsonEncoding(), closed: &found.closed, stream: in.stream}, &comparison{}
	in.earlier = o.earlierRows(ctx, s, found)
	if in.Format == samplefile.FormatInflux {
		out.encoding = replacingEncoding(in.influx)
	}
	switch mode := o.modeOf(in); mode {
	case importLastWins:
		out.run = rand.Text()
		first, err = s.compare(ctx, in, found, mode.replacement())
		if err == nil && first.same+found.expired < found.samples {
			err = out.send(ctx, in, first, found)
		}
	case importReplacing:
		first, err = s.storeReplacing(ctx, in, out, found)
	case importAll:
		if o.again {
			out.run = rand.Text()
		}
		err = out.send(ctx, in, first, found)
	case importMissing:
		first, err = s.storeMissing(ctx, in, out, found)
		o.imported = append(o.imported, importedFile{path: in.path, metrics: found.metrics, series: found.series})
	}
	in.progress.End()
	if err != nil {
		if out.stored > 0 {
			s.notef("%s had been stored; run the same import again to resume", plural(out.stored, "sample"))
		}
		return err
	}
	if in.stream && !o.again {
		s.notef("identical input within an hour is stored only once, even if it was deleted since; see --again")
	}
	return cmp.Or(s.outf("stored %s", found.summary(in.Notes(), first)), found.closed.err())
}

// storeMissing stores the missing samples, and returns the comparison from before the import.
func (s *session) storeMissing(
	ctx context.Context, in *input, out *sender, found *survey,
) (first *comparison, err error) {
	for round := range roundsMax {
		known, err := s.compare(ctx, in, found, nil)
		if err != nil {
			return nil, err
		}
		if first == nil {
			first = known
		}
		if known.same+found.expired >= found.samples {
			return first, nil
		}
		found.closed.skipped = 0 // They are still missing, and so counted again.
		out.stored, out.probe = 0, &probe{
			before: known.before, spans: found.metrics, sent: map[string]int{}, always: round > 0,
		}
		err = out.send(ctx, in, known, found)
		if isSeriesLimit(err) && out.run == "" {
			// The server has stored the series that fit, or repeats the outcome of an earlier import. Only another
			// comparison tells which samples may be sent under a new key.
			out.run = rand.Text()
			continue
		}
		if err != nil {
			out.stored += known.same - first.same
			return nil, err
		}
		after, err := s.countEach(ctx, found)
		if err != nil {
			return nil, err
		}
		grown := 0
		for name, count := range after {
			grown += count - known.before[name]
		}
		if grown >= out.stored {
			return first, nil
		}
	}
	return nil, errDeleted
}

var errDeleted = fault.New(fault.Conflict, "import_deleted", "the samples are deleted while they are imported")

// probe checks whether the server stores the first request of a round. The server skips a request that it has seen
// before, even if the samples have been deleted since. In that case every request of the round is verified, and resent
// with other idempotency keys until one is new. All imports of a file try the same keys in the same order, so
// concurrent imports store it once.
type probe struct {
	before map[string]int
	spans  map[string]*span
	sent   map[string]int // samples per metric
	always bool           // also verify the requests after the first
}

// keysMax bounds how often the same file can be imported and deleted within an hour.
const keysMax = 1000

// isStored reports whether the samples of the probe are stored.
func (s *sender) isStored(ctx context.Context) (bool, error) {
	if len(s.absent) == 0 {
		return true, nil
	}
	name := s.absent[len(s.absent)-1].metric
	of := s.probe.spans[name]
	count, err := s.countSamples(ctx, name, url.Values{"from": {of.from.String()}, "to": {of.to.String()}})
	if fault.KindOf(err) == fault.NotFound {
		err = nil
	}
	return count >= s.probe.before[name]+s.probe.sent[name], err
}

// sender batches samples into requests. The same file always produces the same requests.
type sender struct {
	*session
	encoding encoding
	run      string // makes the keys differ from those of other runs
	probe    *probe // nil once the server is known to store the requests
	closed   *closedDays
	stream   bool // no later round finds what is missing
	stored   int
	position int            // index in the file of the request's first sample
	body     []byte         // all samples of the request
	missing  []byte         // those that are not stored yet
	absent   []absentSample // those in missing
	lines    []int          // line numbers of the request's samples
}

// absentSample describes a sample in a request.
type absentSample struct {
	metric string // only for a probe
	at     metric.Timestamp
	bytes  int
}

// send sends the samples of a file that are not stored yet.
func (s *sender) send(ctx context.Context, in *input, known *comparison, found *survey) error {
	s.position, s.body, s.missing, s.absent, s.lines = 0, nil, nil, nil, nil
	in.counted = true
	defer func() { in.counted = false }()
	err := in.each(func(index int, one samplefile.Sample) error {
		if in.stream {
			found.add(one.At(metric.TimestampMax))
		}
		if err := s.add(one, known.has(index) || found.isExpired(one.At(metric.TimestampMax))); err != nil {
			return err
		}
		return s.flushIfFull(ctx)
	})
	if err != nil {
		return err
	}
	return s.flush(ctx)
}

func (s *sender) add(one samplefile.Sample, stored bool) error {
	before := len(s.body)
	body, err := s.encoding.add(s.body, one.Observation)
	if err != nil {
		return fault.Newf(fault.Invalid, "invalid_file", "line %d: %v", one.Line, err)
	}
	s.body, s.lines = body, append(s.lines, one.Line)
	if !stored {
		s.missing = append(s.missing, body[before:]...)
		absent := absentSample{at: one.At(metric.TimestampMax).Timestamp(), bytes: len(body) - before}
		if s.probe != nil {
			absent.metric = one.Series().Name().String()
			s.probe.sent[absent.metric]++
		}
		s.absent = append(s.absent, absent)
	}
	return nil
}

func (s *sender) flushIfFull(ctx context.Context) error {
	if len(s.lines) >= importLimits.batch || len(s.body) >= batchBytesMax {
		return s.flush(ctx)
	}
	return nil
}

// flush sends the missing samples of the current batch.
func (s *sender) flush(ctx context.Context) error {
	if len(s.absent) > 0 {
		err := s.post(ctx, s.run)
		for keys := 1; s.probe != nil && err == nil; keys++ {
			var stored bool
			if stored, err = s.isStored(ctx); err != nil {
				return err
			}
			if stored {
				if !s.probe.always {
					s.probe = nil
				}
				break
			}
			if keys > keysMax {
				return errDeleted
			}
			s.probe.always = true
			err = s.post(ctx, strconv.Itoa(keys)+" ")
		}
		if err != nil {
			return fault.New(fault.KindOf(err), fault.From(err).Code(),
				"lines "+strconv.Itoa(s.lines[0])+" to "+strconv.Itoa(s.lines[len(s.lines)-1])+": "+err.Error())
		}
		s.stored += len(s.absent)
	}
	s.position += len(s.lines)
	s.body, s.missing, s.absent, s.lines = s.body[:0], s.missing[:0], s.absent[:0], s.lines[:0]
	return nil
}

// post sends a request. Its idempotency key is derived from the position and content of all its samples, including
// stored ones. Another import of the same file therefore uses the same key, however much was stored when it began, and
// the server stores nothing twice.
func (s *sender) post(ctx context.Context, run string) error {
	if s.skipClosed(); len(s.absent) == 0 {
		return nil
	}
	digest := sha256.Sum256(append(strconv.AppendInt([]byte(run), int64(s.position), 10), s.body...))
	r := s.encoding.Request
	r.Body, r.Key = s.missing, "import-"+hex.EncodeToString(digest[:])
	_, err := s.sendBatch(ctx, r)
	if isReused(err) && s.stream && len(s.absent) == len(s.lines) {
		return errPartlyImported
	}
	if isReused(err) && len(s.absent) < len(s.lines) { // another import has sent all of them, or is about to
		r.Body = s.body
		_, err = s.sendBatch(ctx, r)
	}
	// The server holds the key of a rejected request for that body. Another key is safe only if no later import uses
	// the first, which would store the open days again.
	if s.run != "" && s.closed.learn(err) {
		return s.post(ctx, rand.Text())
	}
	if isReused(err) { // the next round finds what is missing
		return nil
	}
	return err
}

var errPartlyImported = fault.New(fault.Conflict, "import_partial",
	"a part of this input was imported within the last hour; import it from a file, which stores only what is missing")

// skipClosed removes the samples of closed days from the request.
func (s *sender) skipClosed() {
	absent, rest := s.absent, s.missing
	s.absent, s.missing = s.absent[:0], s.missing[:0]
	for _, one := range absent {
		if !s.closed.skip(one.at) {
			s.absent = append(s.absent, one)
			s.missing = append(s.missing, rest[:one.bytes]...)
		} else if s.probe != nil {
			s.probe.sent[one.metric]--
		}
		rest = rest[one.bytes:]
	}
}

// isSeriesLimit reports whether the server rejected a series because of its limit. It also does so for a repeated
// request whose series have been deleted since.
func isSeriesLimit(err error) bool { return err != nil && fault.From(err).Code() == "series_limit" }

// isReused reports whether the server rejected an idempotency key because it has seen it with another body.
func isReused(err error) bool {
	return err != nil && fault.From(err).Code() == "idempotency_key_reused"
}

// encoding defines how samples are sent to the server.
type encoding struct {
	client.Request
	add func(body []byte, one metric.Observation) ([]byte, error)
}

// isBusy reports whether sendBatch retries after an error.
func isBusy(err error) bool {
	kind := fault.KindOf(err)
	return kind == fault.Exhausted || kind == fault.Unavailable || kind == fault.Timeout
}

// sendBatch retries a request while the server is busy. Its idempotency key makes that safe.
func (s *session) sendBatch(ctx context.Context, r client.Request) ([]byte, error) {
	for attempt := 1; ; attempt++ {
		response, err := s.Fetch(ctx, r)
		if err == nil || attempt == attemptsMax || !isBusy(err) {
			return response, err
		}
		wait := fault.From(err).RetryAfter()
		if wait == 0 {
			wait = retryDefault
		}
		if pause(ctx, wait) != nil {
			return nil, err
		}
	}
}

// jsonEncoding encodes samples for POST /metrics, which keeps all samples with the same timestamp.
func jsonEncoding() encoding {
	type ends struct{ begin, end []byte }
	cached := map[metric.Series]ends{}
	return encoding{
		client.Request{Method: http.MethodPost, Path: "/metrics", ContentType: "application/x-ndjson"},
		func(body []byte, one metric.Observation) ([]byte, error) {
			series := one.Series()
			of, known := cached[series]
			if !known {
				tags := map[string]string{}
				for _, tag := range series.Tags().All() {
					tags[tag.Key] = tag.Value
				}
				name, _ := json.Marshal(series.Name().String()) // strings always marshal
				text, _ := json.Marshal(tags)
				of = ends{append([]byte(`{"metric_name":`), name...), []byte("}\n")}
				if len(tags) > 0 {
					of.end = append(append([]byte(`,"tags":`), text...), "}\n"...)
				}
				if len(cached) >= seriesCountedMax/10 {
					clear(cached)
				}
				cached[series] = of
			}
			at := one.At(0)
			body = append(append(body, of.begin...), `,"value":`...)
			body = strconv.AppendFloat(body, at.Value(), 'g', -1, 64)
			if one.Timed() {
				body = append(body, `,"timestamp":"`...)
				body, _ = at.Timestamp().AppendText(body) // never fails
				body = append(body, '"')
			}
			return append(body, of.end...), nil
		},
	}
}

// replacingEncoding encodes samples for POST /write, where a sample replaces one with the same series and timestamp.
// decode verifies the round trip, because line protocol cannot represent some names.
func replacingEncoding(decode samplefile.Decoder) encoding {
	cached := map[metric.Series][]byte{}
	r := client.Request{Method: http.MethodPost, Path: "/write?precision=us", ContentType: "text/plain"}
	return encoding{r, func(body []byte, one metric.Observation) ([]byte, error) {
		series := one.Series()
		begin, known := cached[series]
		if !known {
			escape := strings.NewReplacer(",", `\,`, " ", `\ `, "=", `\=`)
			begin = []byte(strings.NewReplacer(",", `\,`, " ", `\ `).Replace(series.Name().String()))
			for _, tag := range series.Tags().All() {
				begin = append(begin, ","+escape.Replace(tag.Key)+"="+escape.Replace(tag.Value)...)
			}
			begin = append(begin, " value="...)
			if read, _, err := decode(append(slices.Clip(begin), "0 0"...)); err != nil || len(read) != 1 ||
				read[0].Series().Key() != series.Key() {
				return nil, fault.Newf(fault.Invalid, "invalid_file",
					"%q has characters that keep samples from being replaced; delete them first", series.Key())
			}
			if len(cached) >= seriesCountedMax/10 {
				clear(cached)
			}
			cached[series] = begin
		}
		at := one.At(0)
		body = strconv.AppendFloat(append(body, begin...), at.Value(), 'g', -1, 64)
		if one.Timed() {
			body = strconv.AppendInt(append(body, ' '), int64(at.Timestamp()), 10)
		}
		return append(body, '\n'), nil
	}}
}
