package archive

import (
	"cmp"
	"context"
	"io"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

// sourceReader reads a span from the shards. It reads as many metrics together as fit into a batch, and divides what
// does not: by metric, then by series, and last by time.
type sourceReader struct {
	source ShardSource
	span   span

	names     []metric.Metric // listed and not read yet
	lastName  string          // that was listed
	moreNames bool
	together  int // how many metrics the next read takes

	pending []batch // come before names
}

// batch is consecutive series of one metric: ready ones, else those with the keys, else all after a key.
type batch struct {
	ready []rawdata.Series
	name  metric.Metric
	keys  []string
	span  span
	after string
}

func (s ShardSource) newReader(in span) *sourceReader {
	s.BatchSamples = cmp.Or(s.BatchSamples, batchSamplesDefault)
	return &sourceReader{source: s, span: in, moreNames: true, together: 1}
}

// Next implements outbound.SeriesSource.
func (r *sourceReader) Next(ctx context.Context) (series rawdata.Series, err error) {
	for err == nil {
		switch {
		case len(r.pending) > 0 && len(r.pending[0].ready) > 0:
			return r.pop(), nil
		case len(r.pending) > 0 && len(r.pending[0].keys) > 0:
			err = r.readKeys(ctx, r.pending[0])
		case len(r.pending) > 0:
			err = r.listKeys(ctx, r.pending[0])
		case len(r.names) > 0:
			err = r.readMetrics(ctx)
		case r.moreNames:
			err = r.listNames(ctx)
		default:
			err = io.EOF
		}
	}
	return series, err
}

func (r *sourceReader) pop() rawdata.Series {
	b := &r.pending[0]
	series := b.ready[0]
	b.ready = b.ready[1:]
	if len(b.ready) == 0 {
		r.replace()
	}
	return series
}

// replace replaces the first pending batch.
func (r *sourceReader) replace(by ...batch) { r.pending = slices.Replace(r.pending, 0, 1, by...) }

func (r *sourceReader) listNames(ctx context.Context) error {
	spec := metric.ListingSpec{Kind: metric.ListMetrics, Reserved: true, After: r.lastName}
	page, more, err := r.source.list(ctx, spec, r.span)
	if err != nil {
		return err
	}
	r.moreNames = more
	for _, r.lastName = range page {
		name, err := metric.New(r.lastName)
		if err != nil {
			return err
		}
		if !name.IsClusterState() {
			r.names = append(r.names, name)
		}
	}
	return nil
}

// readMetrics reads the next metrics, and takes their size as an estimate for the following ones.
func (r *sourceReader) readMetrics(ctx context.Context) error {
	const growth = 4
	n := min(r.together, len(r.names))
	selectors := make([]rawdata.Selector, n)
	for i := range selectors {
		selectors[i].Metric = r.names[i]
	}
	result, err := r.source.read(ctx, selectors, r.span, r.source.BatchSamples)
	switch {
	case isTooLarge(err) && n > 1:
		r.together = 1
		return nil
	case isTooLarge(err):
		r.pending = []batch{{name: r.names[0]}}
		r.names = r.names[1:]
		return nil
	case err != nil:
		return err
	}
	series, samples := 1, 1
	for i, found := range result {
		r.pending = append(r.pending, r.batchesOf(r.names[i], found, r.span)...)
		series += len(found)
		for k := range found {
			samples += found[k].Summary().Samples
		}
	}
	r.names = r.names[n:]
	r.together = max(1, min(n*growth, n*r.source.BatchSamples/2/samples, n*batchSeriesMax/series, batchMetricsMax))
	return nil
}

// batchesOf returns series as a ready batch or, if any is deferred, as batches of keys that are likely to fit.
func (r *sourceReader) batchesOf(name metric.Metric, found []rawdata.Series, in span) (batches []batch) {
	if len(found) > 0 && !slices.ContainsFunc(found, func(s rawdata.Series) bool { return s.IsDeferred() }) {
		return []batch{{ready: found}}
	}
	room := 0
	for i := range found {
		samples := found[i].Summary().Samples
		if i == 0 || samples > room || len(batches[len(batches)-1].keys) == batchSeriesMax {
			batches = append(batches, batch{name: name, span: in})
			room = r.source.BatchSamples * 3 / 4 // Each node gets a share, and their series are not equally many.
		}
		room -= samples
		b := &batches[len(batches)-1]
		b.keys = append(b.keys, strings.Clone(found[i].Series.Key()))
	}
	return batches
}

// listKeys takes the next page of a metric whose series are too many for one read.
func (r *sourceReader) listKeys(ctx context.Context, b batch) error {
	page, more, err := r.source.keys(ctx, b.name, b.after, r.span)
	if err != nil {
		return err
	}
	var batches []batch
	for keys := range slices.Chunk(page, batchSeriesMax) {
		batches = append(batches, batch{name: b.name, keys: keys, span: r.span})
	}
	if more {
		batches = append(batches, batch{name: b.name, after: page[len(page)-1]})
	}
	r.replace(batches...)
	return nil
}

// readKeys reads a batch, or divides it if it is too large.
func (r *sourceReader) readKeys(ctx context.Context, b batch) error {
	inlineMax := r.source.BatchSamples
	if b.span.from == b.span.to { // of one series, and cannot be divided
		inlineMax = 0
	}
	result, err := r.source.read(ctx, []rawdata.Selector{{Metric: b.name, Keys: b.keys}}, b.span, inlineMax)
	if err != nil && (!isTooLarge(err) || inlineMax == 0) {
		return err
	}
	if err == nil {
		if batches := r.batchesOf(b.name, result[0], b.span); len(batches) != 1 || batches[0].ready != nil {
			r.replace(batches...)
			return nil
		}
	}
	r.replace(b.halves())
	return nil
}

func (b batch) halves() (first, second batch) {
	first, second = b, b
	if half := len(b.keys) / 2; half > 0 {
		first.keys = b.keys[:half]
		second.keys = b.keys[half:]
	} else {
		first.span.to = b.span.from + (b.span.to-b.span.from)/2
		second.span.from = first.span.to + 1
	}
	return first, second
}
