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

// importHistory imports a Prometheus data directory, oldest part first, so that the server need not search for samples
// to replace. Samples replace those with the same series and timestamp, so the import is idempotent.
func (s *session) importHistory(ctx context.Context, path string, o *importOptions) (err error) {
	h := &historyImporter{
		session: s, dryRun: o.dryRun, cutoffs: s.cutoffs(ctx),
		series: map[uint64]bool{}, metrics: map[string]bool{},
	}
	if h.relabeler, err = o.newRelabeler(path, o.file.Tags); err != nil {
		return err
	}
	if h.from, h.to, err = s.rangeMillis(ctx, math.MinInt64, math.MaxInt64); err != nil {
		return err
	}
	if h.from > h.to { // Releases have accepted it.
		s.notef("--from is after --to, so no sample is imported")
	}
	parts, err := promtsdb.Open(path)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, promtsdb.Close(parts)) }()
	if !o.dryRun {
		h.rules, err = s.awaitSchedules(ctx, h.to)
		if fault.KindOf(err) == fault.Forbidden {
			s.notef("the token may not read the rules, so imported results are added to theirs")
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
	progress := cli.NewProgress(s.stderr, total)
	defer progress.End()
	var damaged []error
	for i, p := range wanted {
		progress.Step("import %s, part %d of %d", p.Name(), i+1, len(wanted))
		err := h.store(ctx, p, progress)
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
				s.notef("older samples are stored; resume the import with --from %s",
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
	if h.expired > 0 {
		left = "; skipped: " + plural(h.expired, "sample") + " outside the retention"
	}
	series := pluralOf(len(h.series), "series", "series")
	if len(h.series) >= seriesCountedMax {
		series = "over " + series
	}
	if err := h.outf("%s %s of %s in %s%s", verb, plural(h.samples-h.mu.rejected, "sample"),
		plural(len(h.metrics), "metric"), series, left); err != nil {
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
	dryRun   bool
	cutoffs  metric.Cutoffs
	rules    ruleSchedules
	from, to int64 // Unix milliseconds

	relabeler   *relabeler
	oldBounds   bool // some are stored in a spelling that scrapes do not continue
	downsampled int  // blocks

	batch   []prompb.TimeSeries
	weight  int             // of the batch
	series  map[uint64]bool // by hash
	metrics map[string]bool
	samples int
	expired int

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
		kept := one.Cut((int64(h.cutoffs.Of(of))+999)/1000, h.to)
		h.expired += count - kept
		count = kept
	}
	if count == 0 {
		return
	}
	h.samples += count
	h.metrics[name] = true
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
