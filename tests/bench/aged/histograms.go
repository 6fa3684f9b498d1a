package aged

import (
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"path/filepath"
	"strconv"
	"time"

	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/prompb"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/tsdb"

	"github.com/raftmetrics/raftmetrics/tests/bench/month"
	"github.com/raftmetrics/raftmetrics/tests/support/payloads"
)

const (
	histogramInterval = 15 * time.Second
	histogramScrapes  = int(day / histogramInterval)
)

// Histograms is a day of native histograms (payloads.Latencies), and a block of Prometheus' TSDB with the same.
type Histograms struct {
	Block  *tsdb.Block // the caller closes it
	seed   uint64
	series int
	end    time.Time
}

// NewHistograms returns yesterday of 200 series at scale 1, with their block in folder.
func NewHistograms(ctx context.Context, seed uint64, scale float64, folder string) (_ *Histograms, err error) {
	h := &Histograms{seed: seed, series: max(1, int(200*scale)), end: time.Now().Truncate(day)}
	log := slog.New(slog.DiscardHandler)
	w, err := tsdb.NewBlockWriter(log, folder, 2*day.Milliseconds()) // It accepts samples within half of that.
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, w.Close()) }()
	for i := range h.series {
		a := w.Appender(ctx)
		name, scrapes := h.generate(i)
		for k := 0; k < len(scrapes) && err == nil; k++ {
			_, err = a.AppendHistogram(0, name, h.at(k), scrapes[k], nil)
		}
		if err := errors.Join(err, a.Commit()); err != nil {
			return nil, err
		}
	}
	id, err := w.Flush(ctx)
	if err == nil {
		h.Block, err = tsdb.OpenBlock(log, filepath.Join(folder, id.String()), nil, nil)
	}
	return h, err
}

func (h *Histograms) at(scrape int) int64 {
	return h.end.Add(time.Duration(scrape)*histogramInterval - day).UnixMilli()
}

func (h *Histograms) generate(series int) (_ labels.Labels, scrapes []*histogram.Histogram) {
	latencies := payloads.NewLatencies(rand.New(rand.NewPCG(h.seed, uint64(series))))
	for range histogramScrapes {
		scrapes = append(scrapes, latencies.Next())
	}
	return labels.FromStrings("__name__", "latency_seconds", "pod", strconv.Itoa(series)), scrapes
}

// Count returns the number of histograms.
func (h *Histograms) Count() int { return h.series * histogramScrapes }

// Load sends the histograms.
func (h *Histograms) Load(post Post) error {
	for i := range h.series {
		name, scrapes := h.generate(i)
		s := prompb.TimeSeries{Labels: prompb.FromLabels(name, nil)}
		for k, one := range scrapes {
			s.Histograms = append(s.Histograms, prompb.FromIntHistogram(h.at(k), one))
		}
		if err := (&batch{series: []prompb.TimeSeries{s}}).send(post); err != nil {
			return err
		}
	}
	return nil
}

// Queries returns panels of the 99th percentile, whose Expect reads the block.
func (h *Histograms) Queries() []month.Query {
	const expr = "histogram_quantile(0.99, sum(rate(latency_seconds[5m])))"
	source := storage.QueryableFunc(func(from, to int64) (storage.Querier, error) {
		return tsdb.NewBlockQuerier(h.Block, from, to)
	})
	return []month.Query{
		month.PromQL(source, "histogram-p99-hour", expr, h.end.Add(-time.Hour), h.end, histogramInterval),
		month.PromQL(source, "histogram-p99-day", expr, h.end.Add(-day), h.end, 5*time.Minute),
	}
}
