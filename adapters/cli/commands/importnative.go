package commands

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/adapters/format/native"
	"github.com/raftmetrics/raftmetrics/adapters/format/samplefile"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

// nativeKeyBytesMax bounds the series keys of a request, which the server passes on in a query.
const nativeKeyBytesMax = 256 << 10

// nativeImport sends a native export to the server, which stores what is missing.
type nativeImport struct {
	*session
	found        *survey
	open, closed nativeBatch // by their days; closed ones are only compared
	present      int
	conflict     string // the first of a sample
	annotations  int    // conflicts of exemplars and metadata
}

// nativeBatch is a request to POST /samples.
type nativeBatch struct {
	records          []byte
	name             metric.Metric
	series           map[string]bool
	values, keyBytes int
	dryRun           bool
}

func (s *session) importNative(ctx context.Context, in *input, o *importOptions) error {
	defer in.progress.End()
	if o.replace || o.again || o.normalizeBounds {
		return fault.New(fault.Invalid, "invalid_file", "a native export takes no --replace, --again or "+
			"--normalize-bounds; to replace samples, delete them with rm first")
	}
	in.progress.Step("import %s", in.path)
	if !in.stream {
		if err := in.EachRecord(func(rawdata.Run) error { return ctx.Err() }); err != nil {
			return err
		}
	}
	n := &nativeImport{session: s, found: newSurvey(s.cutoffs(ctx))}
	n.found.closed.before = s.closedBefore(ctx)
	n.open.dryRun = o.dryRun
	n.closed.dryRun = true
	in.counted = true
	err := in.EachRecord(func(r rawdata.Run) (err error) {
		if r.Series.Name().String() != metric.MetadataName {
			if r.Series, err = in.relabeler.series(r.Series); err != nil {
				return err
			}
		}
		return n.add(ctx, r)
	})
	if err == nil {
		err = errors.Join(n.flush(ctx, &n.open), n.flush(ctx, &n.closed))
	}
	in.progress.End()
	if err != nil {
		s.notef("the import has stopped; repeating it stores only what is missing")
		return err
	}
	return n.report()
}

func (n *nativeImport) add(ctx context.Context, r rawdata.Run) error {
	first, err := metric.NewSample(r.Series, metric.Timestamp(r.Times[0]), 0)
	if err != nil {
		return err
	}
	n.found.addSeries(first)
	n.found.samples += r.Samples()
	cutoff := n.found.cutoffs.Of(r.Series.Name())
	expired, r := r.Cut((cutoff + metric.Millisecond - 1).MillisecondStart())
	n.found.expired += expired.Samples()
	var closed rawdata.Run
	if before := n.found.closed.before; before != nil {
		closed, r = r.Cut(*before)
	}
	return errors.Join(n.addTo(ctx, &n.open, r), n.addTo(ctx, &n.closed, closed))
}

func (n *nativeImport) addTo(ctx context.Context, b *nativeBatch, r rawdata.Run) error {
	if len(r.Times) == 0 {
		return nil
	}
	key := r.Series.Key()
	isFull := b.values+len(r.Times) > metric.BatchSamplesMax || b.keyBytes > nativeKeyBytesMax
	if isFull || b.name != r.Series.Name() || b.series[key] {
		if err := n.flush(ctx, b); err != nil {
			return err
		}
		*b = nativeBatch{
			records: []byte(native.Magic), name: r.Series.Name(), series: map[string]bool{}, dryRun: b.dryRun,
		}
	}
	b.records = native.Append(b.records, r)
	b.series[key] = true
	b.values += len(r.Times)
	b.keyBytes += len(key)
	return nil
}

func (n *nativeImport) flush(ctx context.Context, b *nativeBatch) error {
	if b.values == 0 {
		return nil
	}
	send := n.sendBatch
	if b.dryRun { // Retries would only delay the message about a store that hangs.
		send = n.Fetch
	}
	text, err := send(ctx, client.Request{
		Method: http.MethodPost, Path: "/samples", Query: url.Values{"dry_run": {strconv.FormatBool(b.dryRun)}},
		ContentType: native.ContentType, Body: append(b.records, native.End...),
	})
	if err != nil {
		return err
	}
	var result struct {
		Stored, Present, Conflicts int
		Oldest                     time.Time
		Conflict                   string
	}
	if err := json.Unmarshal(text, &result); err != nil {
		return err
	}
	if b == &n.closed {
		for range result.Stored {
			n.found.closed.skip(metric.Timestamp(result.Oldest.UnixMicro()))
		}
	}
	if name := b.name.String(); name == metric.ExemplarsName || name == metric.MetadataName {
		n.annotations += result.Conflicts
	} else if n.conflict == "" {
		n.conflict = result.Conflict
	}
	n.present += result.Present
	n.found.conflicts += result.Conflicts
	return nil
}

func (n *nativeImport) report() error {
	left := n.found.closed.err()
	if n.annotations > 0 {
		n.notef("skipped %d of the exemplars and metadata, since the server has others at their times", n.annotations)
	}
	if n.conflict != "" {
		left = errors.Join(left, fault.Newf(fault.Conflict, "import_conflict",
			"not stored: %s at whose times the server has other values, such as %s; to replace those, delete them "+
				"with rm and import again; to keep both finite values, import an ndjson export",
			plural(n.found.conflicts-n.annotations, "sample"), n.conflict))
	}
	summary := n.found.summary(samplefile.Notes{}, &comparison{same: n.present})
	if !n.open.dryRun {
		return errors.Join(n.outf("stored %s", summary), left)
	}
	if left != nil {
		n.notef("the import would report: %v", left)
	}
	return n.outf("would store %s", summary)
}
