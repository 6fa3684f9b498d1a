package commands

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/klauspost/compress/snappy"
	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/prompb"
	"golang.org/x/sync/errgroup"

	"github.com/raftmetrics/raftmetrics/adapters/cli"
	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/adapters/cli/show"
	"github.com/raftmetrics/raftmetrics/adapters/format/bounds"
	"github.com/raftmetrics/raftmetrics/adapters/format/promtsdb"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

const (
	// historyBatch is the number of samples per request when importing a Prometheus data directory.
	historyBatch = 100_000
	// histogramWeight is the number of samples that a histogram counts as.
	histogramWeight = 20
	// labelBytesPerSample is the number of label bytes that count as one sample. It limits a request to 8 MB of labels,
	// because the server rejects more than 16 MiB of new series.
	labelBytesPerSample = 80
	// historySenders is the number of concurrent requests.
	historySenders = 4
)

// importHistory imports data directories in turn. It uses remote write, whose rules for histograms and stale markers
// they need.
func (s *session) importHistory(ctx context.Context, paths []string, o *importOptions) error {
	blocks := map[string]bool{}
	for _, path := range paths {
		if len(s.args) > 1 {
			s.notef("%s:", show.Plain(path))
		}
		h := &historyImporter{session: s, survey: newSurvey(s.cutoffs(ctx)), dryRun: o.dryRun, blocks: blocks}
		var isShipped bool
		if h.external, isShipped = promtsdb.ShippedLabels(path, paths); h.external != nil {
			s.warn([]string{"adding the labels of its uploads to Thanos: " + labels.FromMap(h.external).String()})
		} else if isShipped && len(o.file.Tags) == 0 {
			s.notef("Thanos uploads these blocks with external labels, so those of its bucket are other series; " +
				"import both with one command, or give the labels with --tag")
		}
		if err := h.importDirectory(ctx, path, o); err != nil {
			return err
		}
	}
	return nil
}

// importDirectory imports a Prometheus data directory, oldest part first, so that the server need not search for
// samples to replace. Samples replace those with the same series and timestamp, so the import is idempotent.
func (h *historyImporter) importDirectory(ctx context.Context, path string, o *importOptions) (err error) {
	if h.relabeler, err = o.newRelabeler(path, o.file.Tags); err != nil {
		return err
	}
	if h.from, h.to, err = h.rangeMillis(ctx, math.MinInt64, math.MaxInt64); err != nil {
		return err
	}
	if h.from > h.to { // Releases have accepted it.
		h.notef("--from is after --to, so no sample is imported")
	}
	parts, err := promtsdb.Open(path)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, promtsdb.Close(parts)) }()
	if !o.dryRun {
		h.rules, err = h.awaitSchedules(ctx, h.to)
		if fault.KindOf(err) == fault.Forbidden {
			h.notef("the token may not read the rules, so imported results are added to theirs")
		} else if err != nil {
			return fmt.Errorf("check which series rules write: %w", err)
		}
	}
	wanted := slices.DeleteFunc(slices.Clone(parts), func(p promtsdb.Part) bool {
		return p.End() <= h.from || p.Begin() > h.to
	})
	total := int64(0)
	for _, p := range wanted {
		total += p.Size()
	}
	progress := cli.NewProgress(h.stderr, total)
	defer progress.End()
	var damaged []error
	for i, p := range wanted {
		progress.Step("import %s, part %d of %d", p.Name(), i+1, len(wanted))
		block := fmt.Sprint(p.Name(), h.relabeler.constants)
		if h.blocks[block] {
			h.notef("skipped %s, which an earlier directory has, too", p.Name())
			continue
		}
		err := h.store(ctx, p, progress)
		h.blocks[block] = err == nil && promtsdb.IsBlock(p)
		if errors.Is(err, promtsdb.ErrDownsampled) {
			h.downsampled++
			continue
		}
		if err != nil && fault.From(err).Code() == promtsdb.Damaged {
			damaged = append(damaged, err)
			continue
		}
		if err != nil {
			progress.End()
			if at := p.Begin(); i > 0 && at != math.MinInt64 && !o.dryRun {
				h.notef("older samples are stored; resume the import with --from %s",
					time.UnixMilli(at).UTC().Format(time.RFC3339Nano))
			}
			return err
		}
	}
	progress.End()
	if err := h.report(); err != nil {
		return err
	}
	return errors.Join(damaged...)
}

// report prints a summary of the import.
func (h *historyImporter) report() error {
	if h.downsampled > 0 {
		h.notef("skipped %s of Thanos; only raw samples are imported", plural(h.downsampled, "downsampled block"))
	}
	if h.oldBounds {
		h.notef(`some series have bounds such as le="1", which scrapes store as "1.0"; see --normalize-bounds`)
	}
	if h.mu.unread != nil {
		h.notef("samples were written without checking whether the server has them: %v", h.mu.unread)
	}
	verb, left := "stored", ""
	if h.dryRun {
		verb = "would store"
	}
	if h.samples > 0 {
		left = fmt.Sprintf("; %d may have been stored already; from %s to %s", h.samples-h.mu.rejected, h.first, h.last)
	}
	if h.expired > 0 {
		left += "; skipped: " + plural(h.expired, "sample") + " outside the retention"
	}
	if err := h.outf("%s %s of %s in %s%s", verb, plural(h.samples-h.mu.rejected, "sample"),
		plural(len(h.metrics), "metric"), h.seriesCount(), left); err != nil {
		return err
	}
	if h.mu.rejected > 0 {
		return fault.Newf(fault.Unprocessable, "samples_refused", "%s can't be stored; first error: %v",
			plural(h.mu.rejected, "sample"), h.mu.reason)
	}
	return nil
}

// historyImporter imports a Prometheus data directory.
type historyImporter struct {
	*session
	survey

	dryRun   bool
	rules    ruleSchedules
	from, to int64 // Unix milliseconds

	blocks      map[string]bool   // that the command has imported, with the added tags
	external    map[string]string // labels for the parts that have none
	relabeler   *relabeler
	oldBounds   bool // some are stored in a spelling that scrapes do not continue
	downsampled int  // blocks

	batch  []prompb.TimeSeries
	weight int // of the batch

	mu struct {
		sync.Mutex
		rejected int
		reason   error
		unread   error // why a batch could not be compared with the stored samples
	}
}

// store stores a part, and returns once the server has all of it.
func (h *historyImporter) store(ctx context.Context, p promtsdb.Part, progress *cli.Progress) error {
	group, sending := errgroup.WithContext(ctx)
	group.SetLimit(historySenders)
	flush := func() {
		if batch := h.batch; len(batch) > 0 && !h.dryRun {
			group.Go(func() error { return h.send(sending, batch) })
		}
		h.batch, h.weight = nil, 0
	}
	err := p.Each(sending, func(one promtsdb.Series) error {
		set := one.Labels.Map()
		if len(one.External) == 0 {
			one.External = h.external
		}
		addLabels(set, one.External)
		if err := h.relabeler.apply(set[model.MetricNameLabel], set); err != nil {
			return err
		}
		one.Labels = labels.FromMap(set)
		if h.relabeler.normalizer == nil && !h.oldBounds {
			h.oldBounds = bounds.Normalize(set)
		}
		h.add(one)
		if h.weight >= historyBatch {
			flush()
		}
		return sending.Err()
	}, progress.Count)
	flush()
	if failed := group.Wait(); failed != nil {
		return failed
	}
	return err
}

// add adds a series' samples to the batch, if they are in range and not expired.
func (h *historyImporter) add(one promtsdb.Series) {
	name := one.Labels.Get(model.MetricNameLabel)
	count := one.Cut(h.from, h.to)
	if of, err := metric.New(name); err == nil {
		kept := one.Cut((int64(h.survey.cutoffs.Of(of))+999)/1000, h.to)
		h.expired += count - kept
		count = kept
	}
	if count == 0 {
		return
	}
	h.samples += count
	h.metrics[name] = nil
	for _, sample := range one.Samples {
		h.addTime(metric.Timestamp(sample.Timestamp) * metric.Millisecond)
	}
	for i := range one.Histograms {
		h.addTime(metric.Timestamp(one.Histograms[i].Timestamp) * metric.Millisecond)
	}
	if len(h.series) < seriesCountedMax {
		h.series[one.Labels.Hash()] = true
	}
	h.weight += len(one.Samples) + histogramWeight*len(one.Histograms) + int(one.Labels.ByteSize())/labelBytesPerSample
	h.batch = append(h.batch,
		prompb.TimeSeries{Labels: prompb.FromLabels(one.Labels, nil), Samples: one.Samples, Histograms: one.Histograms})
}

// send sends a batch, and counts the samples that the server rejects permanently.
func (h *historyImporter) send(ctx context.Context, batch []prompb.TimeSeries) error {
	if err := h.dropStored(ctx, batch); client.MissingScope(err) != "" { // the write scope is enough
		h.mu.Lock()
		h.mu.unread = err
		h.mu.Unlock()
	} else if err != nil {
		return fmt.Errorf("check which samples the server has: %w", err)
	}
	batch = slices.DeleteFunc(batch, func(s prompb.TimeSeries) bool { return len(s.Samples)+len(s.Histograms) == 0 })
	if len(batch) == 0 {
		return nil
	}
	body, err := (&prompb.WriteRequest{Timeseries: batch}).Marshal()
	if err != nil {
		return err
	}
	_, err = h.sendBatch(ctx, client.Request{
		Method: http.MethodPost, Path: "/api/v1/write", Body: snappy.Encode(nil, body),
		ContentType: "application/x-protobuf", Encoding: "snappy",
	})
	rejected := client.RejectedIn(err)
	if rejected == 0 {
		return err
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.mu.rejected += rejected
	if h.mu.reason == nil {
		h.mu.reason = err
	}
	return nil
}
