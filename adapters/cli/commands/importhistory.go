package commands

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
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
	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

const (
	// historyBatch is the number of samples per request when importing a Prometheus data directory. A server splits
	// larger ones than metric.BatchSamplesMax, and does not reuse their buffers.
	historyBatch = 50_000
	// histogramWeight is the number of samples that a histogram counts as.
	histogramWeight = 20
	// historyLabelBytesMax bounds the labels of a request, which the server may pass on in a query.
	historyLabelBytesMax = 256 << 10
	// historySenders is the number of concurrent requests.
	historySenders = 4
)

// importHistory imports data directories in turn.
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
// samples to replace.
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
	if err := h.findRules(ctx); err != nil {
		return err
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
		h.warn([]string{"cannot tell what is stored already: " + h.mu.unread.Error()})
	}
	total := importReport{survey: h.survey, importResponse: h.mu.total}
	parts := total.counts(plural(len(h.metrics), "metric"))
	var left clauses
	left.add(h.expired, plural(h.expired, "sample")+" outside the retention")
	left.add(h.mu.leftToRules, plural(h.mu.leftToRules, "recent result")+" of rules that the cluster evaluates")
	parts.add(len(left), "skipped: "+strings.Join(left, ", "))
	var err error
	if total.Rejected > 0 {
		err = fault.Newf(fault.Unprocessable, "samples_refused", "%s can't be stored; first error: %s",
			plural(total.Rejected, "sample"), total.Rejection.Message)
	}
	return h.printSummary(strings.Join(parts, "; "), h.dryRun, err)
}

// historyImporter imports a Prometheus data directory.
type historyImporter struct {
	*session
	survey

	dryRun   bool
	rules    ruleSchedules
	deltas   atomic.Pointer[deltaListing]
	from, to int64 // Unix milliseconds

	blocks      map[string]bool   // that the command has imported, with the added tags
	external    map[string]string // labels for the parts that have none
	relabeler   *relabeler
	oldBounds   bool // some are stored in a spelling that scrapes do not continue
	downsampled int  // blocks

	batch      []prompb.TimeSeries
	weight     int // of the batch
	labelBytes int // of the batch

	mu struct {
		sync.Mutex
		total       importResponse
		leftToRules int
		unread      error // why a batch could not be compared with the stored samples
	}
}

// store stores a part, and returns once the server has all of it.
func (h *historyImporter) store(ctx context.Context, p promtsdb.Part, progress *cli.Progress) error {
	group, sending := errgroup.WithContext(ctx)
	group.SetLimit(historySenders)
	flush := func() {
		if batch := h.batch; len(batch) > 0 {
			group.Go(func() error { return h.send(sending, batch) })
		}
		h.batch, h.weight, h.labelBytes = nil, 0, 0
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
		if h.weight >= historyBatch || h.labelBytes >= historyLabelBytesMax {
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
	h.weight += len(one.Samples) + histogramWeight*len(one.Histograms)
	h.labelBytes += int(one.Labels.ByteSize())
	h.batch = append(h.batch,
		prompb.TimeSeries{Labels: prompb.FromLabels(one.Labels, nil), Samples: one.Samples, Histograms: one.Histograms})
}

// send sends a batch, and adds up what became of it.
func (h *historyImporter) send(ctx context.Context, batch []prompb.TimeSeries) error {
	if err := h.tolerate(h.resolveOverlaps(ctx, batch)); err != nil {
		return fmt.Errorf("check which samples the server has: %w", err)
	}
	result, err := h.post(ctx, batch)
	h.mu.Lock()
	defer h.mu.Unlock()
	h.mu.total.addCounts(result)
	return err
}

func (h *historyImporter) post(ctx context.Context, batch []prompb.TimeSeries) (importResponse, error) {
	unknown := importResponse{Unknown: countSamples(batch...)}
	if h.dryRun && h.isBlind() {
		return unknown, nil
	}
	body, err := (&prompb.WriteRequest{Timeseries: batch}).Marshal()
	if err != nil {
		return unknown, err
	}
	r := client.Request{
		Query: url.Values{}, Body: snappy.Encode(nil, body), ContentType: "application/x-protobuf", Encoding: "snappy",
	}
	if h.dryRun {
		r.Query.Set("dry_run", "true")
	}
	result, err := h.postImport(ctx, merge.History, r)
	if err != nil && h.dryRun {
		return unknown, h.tolerate(err)
	}
	return result, err
}

// tolerate notes a failed read of a dry run, or of a token that may only write. It returns other errors.
func (h *historyImporter) tolerate(err error) error {
	if errors.Is(err, context.Canceled) || (!h.dryRun && client.MissingScope(err) == "") {
		return err
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.mu.unread = cmp.Or(h.mu.unread, err)
	return nil
}

// isBlind reports whether a read has failed, so that no further one is tried.
func (h *historyImporter) isBlind() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.mu.unread != nil
}

func countSamples(batch ...prompb.TimeSeries) (n int) {
	for _, series := range batch {
		n += len(series.Samples) + len(series.Histograms)
	}
	return n
}
