package commands

import (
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
	// attemptsMax is how often a batch is sent when the server is busy or has no leader.
	attemptsMax = 20
	// retryDefault is the wait before the next attempt when the server names none.
	retryDefault = time.Second
)

// roundsMax is how often an import looks for what is still missing.
const roundsMax = 4

// storeFile stores the samples of a file that the server does not have yet. Before that it reads all of it, so that a mistake on
// the last line leaves nothing half done.
//
// It works in rounds: compare, send what is missing, and count. A second round is needed only if the server took a request for
// one that it had, although some of its samples have been deleted since.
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
	out, first := &sender{session: s, form: jsonForm()}, &comparison{}
	replacing := in.Format == samplefile.FormatInflux || o.replace
	if replacing {
		out.form = replacingForm(in.influx)
	}
	switch {
	case in.stream || o.again || replacing:
		if replacing && !in.stream {
			first, err = s.compare(ctx, in, found)
		}
		if !in.stream || o.again {
			out.run = rand.Text()
		}
		if err == nil && (in.stream || first.same+found.expired < found.samples) { // all of them, because a later line may replace an earlier one
			err = out.send(ctx, in, &comparison{}, found)
		}
	default:
		first, err = s.storeMissing(ctx, in, out, found)
	}
	in.progress.End()
	if err != nil {
		if out.stored > 0 {
			s.note("%s had been stored; start the same import again to go on", plural(out.stored, "sample"))
		}
		return err
	}
	return s.say("stored %s", found.text(in.Notes(), first))
}

// storeMissing stores what is missing, and returns what was there before.
func (s *session) storeMissing(ctx context.Context, in *input, out *sender, found *survey) (first *comparison, err error) {
	for round := range roundsMax {
		known, err := s.compare(ctx, in, found)
		if err != nil {
			return nil, err
		}
		if first == nil {
			first = known
		}
		if known.same+found.expired >= found.samples {
			return first, nil
		}
		out.stored, out.probe = 0, &probe{before: known.before, spans: found.metrics, sent: map[string]int{}, always: round > 0}
		if err := out.send(ctx, in, known, found); err != nil {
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

// probe finds out whether the server stores the first request of a round. It does not if it had that request before, also if
// the samples have been deleted since. Then each request of the round is looked after, and sent with other keys until one is new.
// All imports of a file try the same keys in the same order, so that several at once store it once.
type probe struct {
	before map[string]int
	spans  map[string]*span
	sent   map[string]int // samples of each metric
	metric string         // one that the request has
	always bool           // also behind the first request
}

// keysMax is how often the same file can be imported and deleted within an hour.
const keysMax = 1000

// fullMax is how many keys are tried where the server says that it has no room.
const fullMax = 50

// isStored reports whether the samples of the probe are stored.
func (s *sender) isStored(ctx context.Context) (bool, error) {
	of := s.probe.spans[s.probe.metric]
	count, err := s.countSamples(ctx, s.probe.metric, url.Values{"from": {of.from.String()}, "to": {of.to.String()}})
	if fault.KindOf(err) == fault.NotFound {
		err = nil
	}
	return count >= s.probe.before[s.probe.metric]+s.probe.sent[s.probe.metric], err
}

// sender puts samples into requests. The same file makes the same requests each time.
type sender struct {
	*session
	form    form
	run     string // makes the keys differ from those of other runs
	probe   *probe // nil where it is known that the server stores what it gets
	stored  int
	place   int    // of the first sample of the request in the file
	body    []byte // all samples of the request
	missing []byte // those that are not stored, if others are
	absent  int    // how many are not stored
	lines   []int  // where the samples of the request stand in the file
}

// send sends the samples of a file that are not known.
func (s *sender) send(ctx context.Context, in *input, known *comparison, found *survey) error {
	s.place, s.body, s.missing, s.absent, s.lines = 0, nil, nil, 0, nil
	in.counted = true
	defer func() { in.counted = false }()
	err := in.each(func(index int, one samplefile.Sample) error {
		if in.stream {
			found.add(one.At(metric.TimestampMax))
		}
		return s.add(ctx, one, known.has(index) || found.isExpired(one.At(metric.TimestampMax)))
	})
	if err != nil {
		return err
	}
	return s.flush(ctx)
}

func (s *sender) add(ctx context.Context, one samplefile.Sample, stored bool) error {
	before := len(s.body)
	body, err := s.form.add(s.body, one.Observation)
	if err != nil {
		return fault.Newf(fault.Invalid, "invalid_file", "line %d: %v", one.Line, err)
	}
	if s.body, s.lines = body, append(s.lines, one.Line); !stored {
		s.missing = append(s.missing, body[before:]...)
		s.absent++
		if s.probe != nil {
			s.probe.metric = one.Series().Name().String()
			s.probe.sent[s.probe.metric]++
		}
	}
	if len(s.lines) == parts.batch || len(s.body) >= batchBytesMax {
		return s.flush(ctx)
	}
	return nil
}

// flush sends what is missing of the samples that have been added.
func (s *sender) flush(ctx context.Context) error {
	if s.absent > 0 {
		err := s.post(ctx, s.run)
		for keys := 1; s.probe != nil && (err == nil || isFull(err) && keys <= fullMax); keys++ {
			stored := false
			if err == nil {
				if stored, err = s.isStored(ctx); err != nil {
					return err
				}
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
			return fault.New(fault.KindOf(err), fault.From(err).Code(), "lines "+strconv.Itoa(s.lines[0])+" to "+strconv.Itoa(s.lines[len(s.lines)-1])+": "+err.Error())
		}
		s.stored += s.absent
	}
	s.place += len(s.lines)
	s.body, s.missing, s.absent, s.lines = s.body[:0], s.missing[:0], 0, s.lines[:0]
	return nil
}

// post sends a request. Its key is the place and the content of all its samples, also of those that are stored. So another import
// of the same file has the same key, also if it began when more or less was stored, and the server stores nothing twice.
func (s *sender) post(ctx context.Context, run string) error {
	digest := sha256.Sum256(append(strconv.AppendInt([]byte(run), int64(s.place), 10), s.body...))
	r := s.form.Request
	r.Body, r.Key = s.missing, "import-"+hex.EncodeToString(digest[:])
	err := s.sendBatch(ctx, r)
	if isReused(err) && s.absent < len(s.lines) { // another import has sent all of them, or is about to
		r.Body = s.body
		err = s.sendBatch(ctx, r)
	}
	if isReused(err) { // then the next round finds out what is missing
		return nil
	}
	return err
}

// isFull reports whether a server has no room for a series. It also says so of a request that it had, if the series have been
// deleted since.
func isFull(err error) bool { return err != nil && fault.From(err).Code() == "series_limit" }

// isReused reports whether a server refuses a key because it had it with another body.
func isReused(err error) bool {
	return err != nil && fault.From(err).Code() == "idempotency_key_reused"
}

// form is how samples are written for the server.
type form struct {
	client.Request
	add func(body []byte, one metric.Observation) ([]byte, error)
}

// sendBatch repeats a request while the server is busy. Its key makes that safe.
func (s *session) sendBatch(ctx context.Context, r client.Request) error {
	for attempt := 1; ; attempt++ {
		_, err := s.Ask(ctx, r)
		kind := fault.KindOf(err)
		if err == nil || attempt == attemptsMax || kind != fault.Exhausted && kind != fault.Unavailable && kind != fault.Timeout {
			return err
		}
		wait := fault.From(err).RetryAfter()
		if wait == 0 {
			wait = retryDefault
		}
		if pause(ctx, wait) != nil {
			return err
		}
	}
}

// jsonForm writes samples for POST /metrics, which keeps all samples of one time.
func jsonForm() form {
	type ends struct{ begin, end []byte }
	held := map[metric.Series]ends{}
	return form{client.Request{Method: http.MethodPost, Path: "/metrics", ContentType: "application/x-ndjson"}, func(body []byte, one metric.Observation) ([]byte, error) {
		series := one.Series()
		of, known := held[series]
		if !known {
			tags := map[string]string{}
			for _, tag := range series.Tags().All() {
				tags[tag.Key] = tag.Value
			}
			name, _ := json.Marshal(series.Name().String()) // texts have no errors
			text, _ := json.Marshal(tags)
			of = ends{append([]byte(`{"metric_name":`), name...), []byte("}\n")}
			if len(tags) > 0 {
				of.end = append(append([]byte(`,"tags":`), text...), "}\n"...)
			}
			if len(held) >= seriesCountedMax/10 {
				clear(held)
			}
			held[series] = of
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
	}}
}

// replacingForm writes samples for POST /write, where a sample replaces one of the same series and time. decode reads what is
// written: line protocol has no way to write some names.
func replacingForm(decode samplefile.Decoder) form {
	held := map[metric.Series][]byte{}
	r := client.Request{Method: http.MethodPost, Path: "/write?precision=us", ContentType: "text/plain"}
	return form{r, func(body []byte, one metric.Observation) ([]byte, error) {
		series := one.Series()
		begin, known := held[series]
		if !known {
			escape := strings.NewReplacer(",", `\,`, " ", `\ `, "=", `\=`)
			begin = []byte(strings.NewReplacer(",", `\,`, " ", `\ `).Replace(series.Name().String()))
			for _, tag := range series.Tags().All() {
				begin = append(begin, ","+escape.Replace(tag.Key)+"="+escape.Replace(tag.Value)...)
			}
			begin = append(begin, " value="...)
			if read, _, err := decode(append(slices.Clip(begin), "0 0"...)); err != nil || len(read) != 1 || read[0].Series().Key() != series.Key() {
				return nil, fault.Newf(fault.Invalid, "invalid_file", "%q has characters that keep samples from being replaced; delete them first", series.Key())
			}
			if len(held) >= seriesCountedMax/10 {
				clear(held)
			}
			held[series] = begin
		}
		at := one.At(0)
		body = strconv.AppendFloat(append(body, begin...), at.Value(), 'g', -1, 64)
		if one.Timed() {
			body = strconv.AppendInt(append(body, ' '), int64(at.Timestamp()), 10)
		}
		return append(body, '\n'), nil
	}}
}
