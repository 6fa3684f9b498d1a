package history

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"

	"github.com/klauspost/compress/snappy"
	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/prompb"
	"golang.org/x/sync/errgroup"

	"github.com/raftmetrics/raftmetrics/adapters/cli"
	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/adapters/cli/relabel"
	"github.com/raftmetrics/raftmetrics/adapters/format/bounds"
	"github.com/raftmetrics/raftmetrics/adapters/format/promtsdb"
	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

const (
	// batchSamples is the number of samples per request. A server splits larger ones than metric.BatchSamplesMax,
	// and does not reuse their buffers.
	batchSamples = 50_000
	// histogramWeight is the number of samples that a histogram counts as.
	histogramWeight = 20
	// batchLabelBytesMax bounds the labels of a request, which the server may pass on in a query.
	batchLabelBytesMax = 256 << 10
	// senders is the number of concurrent requests.
	senders = 4
)

// store stores a part, and returns once the server has all of it.
func (h *directoryImport) store(ctx context.Context, p promtsdb.Part, progress *cli.Progress) error {
	group, sending := errgroup.WithContext(ctx)
	group.SetLimit(senders)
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
		relabel.AddLabels(set, one.External)
		if err := h.relabeler.Apply(set[model.MetricNameLabel], set); err != nil {
			return err
		}
		one.Labels = labels.FromMap(set)
		if !h.relabeler.NormalizesBounds() && !h.oldBounds {
			h.oldBounds = bounds.Normalize(set)
		}
		h.add(one)
		if h.weight >= batchSamples || h.labelBytes >= batchLabelBytesMax {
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
func (h *directoryImport) add(one promtsdb.Series) {
	name := one.Labels.Get(model.MetricNameLabel)
	count := one.Cut(h.FromMillis, h.ToMillis)
	if of, err := metric.New(name); err == nil {
		kept := one.Cut((int64(h.Cutoffs.Of(of))+999)/1000, h.ToMillis)
		h.survey.Expired += count - kept
		count = kept
	}
	if count == 0 {
		return
	}
	h.survey.Samples += count
	h.survey.Metrics[name] = nil
	for _, sample := range one.Samples {
		h.survey.AddTime(metric.Timestamp(sample.Timestamp) * metric.Millisecond)
	}
	for i := range one.Histograms {
		h.survey.AddTime(metric.Timestamp(one.Histograms[i].Timestamp) * metric.Millisecond)
	}
	h.survey.CountSeries(one.Labels.Hash())
	h.weight += len(one.Samples) + histogramWeight*len(one.Histograms)
	h.labelBytes += int(one.Labels.ByteSize())
	h.batch = append(h.batch,
		prompb.TimeSeries{Labels: prompb.FromLabels(one.Labels, nil), Samples: one.Samples, Histograms: one.Histograms})
}

// send sends a batch, and adds up what became of it.
func (h *directoryImport) send(ctx context.Context, batch []prompb.TimeSeries) error {
	if err := h.tolerate(h.resolveOverlaps(ctx, batch)); err != nil {
		return fmt.Errorf("check which samples the server has: %w", err)
	}
	result, err := h.post(ctx, batch)
	h.mu.Lock()
	defer h.mu.Unlock()
	h.mu.total.AddCounts(result)
	return err
}

func (h *directoryImport) post(ctx context.Context, batch []prompb.TimeSeries) (client.ImportResponse, error) {
	unknown := client.ImportResponse{Unknown: countSamples(batch...)}
	if h.options.DryRun && h.isBlind() {
		return unknown, nil
	}
	body, err := (&prompb.WriteRequest{Timeseries: batch}).Marshal()
	if err != nil {
		return unknown, err
	}
	r := client.Request{
		Query: url.Values{}, Body: snappy.Encode(nil, body), ContentType: "application/x-protobuf", Encoding: "snappy",
	}
	if h.options.DryRun {
		r.Query.Set("dry_run", "true")
	}
	result, err := h.cluster.Import(ctx, merge.History, r)
	if err != nil && h.options.DryRun {
		return unknown, h.tolerate(err)
	}
	return result, err
}

// tolerate notes a failed read of a dry run, or of a token that may only write. It returns other errors.
func (h *directoryImport) tolerate(err error) error {
	if errors.Is(err, context.Canceled) || (!h.options.DryRun && client.MissingScope(err) == "") {
		return err
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.mu.unread = cmp.Or(h.mu.unread, err)
	return nil
}

// isBlind reports whether a read has failed, so that no further one is tried.
func (h *directoryImport) isBlind() bool {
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
