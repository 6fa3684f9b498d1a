package promtsdb

import (
	"errors"
	"log/slog"
	"maps"
	"slices"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/prompb"
	"github.com/prometheus/prometheus/tsdb/chunks"
	"github.com/prometheus/prometheus/tsdb/record"
	"github.com/prometheus/prometheus/tsdb/tombstones"
)

// gatheredMax is how many samples of a log are held to sort them by series: a record has one of each.
const gatheredMax = 1_000_000

var errRecordKind = errors.New("a record has an unknown form; a newer Prometheus may have written it")

// gatherer sorts the samples of a log by series.
type gatherer struct {
	use     func(Series) error
	decode  record.Decoder
	series  map[chunks.HeadSeriesRef]labels.Labels
	deleted map[chunks.HeadSeriesRef]tombstones.Intervals
	held    map[chunks.HeadSeriesRef]*Series
	count   int // of samples in held

	// These are scratch.
	listed     []record.RefSeries
	stones     []tombstones.Stone
	samples    []record.RefSample
	histograms []record.RefHistogramSample
	floats     []record.RefFloatHistogramSample
}

func newGatherer(use func(Series) error) *gatherer {
	return &gatherer{
		use: use, decode: record.NewDecoder(nil, slog.New(slog.DiscardHandler)), series: map[chunks.HeadSeriesRef]labels.Labels{},
		deleted: map[chunks.HeadSeriesRef]tombstones.Intervals{}, held: map[chunks.HeadSeriesRef]*Series{},
	}
}

// learn reads which series there are, and what was deleted.
func (g *gatherer) learn(text []byte) (err error) {
	switch g.decode.Type(text) {
	case record.Series:
		g.listed, err = g.decode.Series(text, g.listed[:0])
		for _, s := range g.listed {
			g.series[s.Ref] = s.Labels
		}
	case record.Tombstones:
		g.stones, err = g.decode.Tombstones(text, g.stones[:0])
		for _, s := range g.stones {
			ref := chunks.HeadSeriesRef(s.Ref)
			g.deleted[ref] = append(g.deleted[ref], s.Intervals...)
		}
	case record.Unknown:
		err = errRecordKind
	default:
	}
	return err
}

// gather adds the samples of a record from a time on.
func (g *gatherer) gather(text []byte, from int64) (err error) {
	switch g.decode.Type(text) {
	case record.Samples, record.SamplesV2:
		g.samples, err = g.decode.Samples(text, g.samples[:0])
		for _, s := range g.samples {
			if of := g.of(s.Ref, s.T, from); of != nil {
				of.Samples = append(of.Samples, prompb.Sample{Timestamp: s.T, Value: s.V})
			}
		}
	case record.HistogramSamples, record.CustomBucketsHistogramSamples, record.HistogramSamplesV2:
		g.histograms, err = g.decode.HistogramSamples(text, g.histograms[:0])
		for _, s := range g.histograms {
			if of := g.of(s.Ref, s.T, from); of != nil {
				of.Histograms = append(of.Histograms, prompb.FromIntHistogram(s.T, s.H))
			}
		}
	case record.FloatHistogramSamples, record.CustomBucketsFloatHistogramSamples, record.FloatHistogramSamplesV2:
		g.floats, err = g.decode.FloatHistogramSamples(text, g.floats[:0])
		for _, s := range g.floats {
			if of := g.of(s.Ref, s.T, from); of != nil {
				of.Histograms = append(of.Histograms, prompb.FromFloatHistogram(s.T, s.FH))
			}
		}
	default:
	}
	if err != nil || g.count < gatheredMax {
		return err
	}
	if err := g.flush(); err != nil {
		return usedError{err}
	}
	return nil
}

// of returns where to add a sample, or nil if it was deleted, or stands elsewhere.
func (g *gatherer) of(ref chunks.HeadSeriesRef, at, from int64) *Series {
	if at < from {
		return nil
	}
	s := g.held[ref]
	if s == nil {
		ls, known := g.series[ref]
		if !known {
			return nil
		}
		s = &Series{Labels: ls}
		g.held[ref] = s
	}
	if isDeleted(at, g.deleted[ref]) {
		return nil
	}
	g.count++
	return s
}

// flush passes on what is held.
func (g *gatherer) flush() error {
	for _, ref := range slices.Sorted(maps.Keys(g.held)) {
		if s := g.held[ref]; len(s.Samples)+len(s.Histograms) > 0 {
			if err := g.use(*s); err != nil {
				return err
			}
		}
	}
	clear(g.held)
	g.count = 0
	return nil
}
