package promtsdb

import (
	"errors"
	"log/slog"
	"maps"
	"slices"

	"github.com/prometheus/prometheus/prompb"
	"github.com/prometheus/prometheus/tsdb/chunks"
	"github.com/prometheus/prometheus/tsdb/record"
	"github.com/prometheus/prometheus/tsdb/tombstones"
)

// gatheredMax is how many WAL samples are buffered to group them by series. A record has one sample per series.
const gatheredMax = 1_000_000

var errRecordKind = errors.New("a record has an unknown format; a newer Prometheus may have written it")

// gatherer groups the samples of a WAL by series.
type gatherer struct {
	use      func(Series) error
	decode   record.Decoder
	series   headIndex
	buffered map[chunks.HeadSeriesRef]*Series
	count    int // of buffered samples

	// Scratch buffers.
	listed     []record.RefSeries
	stones     []tombstones.Stone
	samples    []record.RefSample
	histograms []record.RefHistogramSample
	floats     []record.RefFloatHistogramSample
}

func newGatherer(use func(Series) error) *gatherer {
	return &gatherer{
		use: use, decode: record.NewDecoder(nil, slog.New(slog.DiscardHandler)),
		series: newHeadIndex(), buffered: map[chunks.HeadSeriesRef]*Series{},
	}
}

// readSeries reads the series and tombstone records.
func (g *gatherer) readSeries(data []byte) (err error) {
	switch g.decode.Type(data) {
	case record.Series:
		g.listed, err = g.decode.Series(data, g.listed[:0])
		for _, s := range g.listed {
			g.series.add(s)
		}
	case record.Tombstones:
		g.stones, err = g.decode.Tombstones(data, g.stones[:0])
		for _, s := range g.stones {
			g.series.delete(s)
		}
	case record.Unknown:
		err = errRecordKind
	default:
	}
	return err
}

// gather adds the samples of a record that are at or after from.
func (g *gatherer) gather(data []byte, from int64) (err error) {
	switch g.decode.Type(data) {
	case record.Samples, record.SamplesV2:
		g.samples, err = g.decode.Samples(data, g.samples[:0])
		for _, s := range g.samples {
			if of := g.seriesFor(s.Ref, s.T, from); of != nil {
				of.Samples = append(of.Samples, prompb.Sample{Timestamp: s.T, Value: s.V})
			}
		}
	case record.HistogramSamples, record.CustomBucketsHistogramSamples, record.HistogramSamplesV2:
		g.histograms, err = g.decode.HistogramSamples(data, g.histograms[:0])
		for _, s := range g.histograms {
			if of := g.seriesFor(s.Ref, s.T, from); of != nil {
				of.Histograms = append(of.Histograms, prompb.FromIntHistogram(s.T, s.H))
			}
		}
	case record.FloatHistogramSamples, record.CustomBucketsFloatHistogramSamples, record.FloatHistogramSamplesV2:
		g.floats, err = g.decode.FloatHistogramSamples(data, g.floats[:0])
		for _, s := range g.floats {
			if of := g.seriesFor(s.Ref, s.T, from); of != nil {
				of.Histograms = append(of.Histograms, prompb.FromFloatHistogram(s.T, s.FH))
			}
		}
	default:
	}
	if err != nil || g.count < gatheredMax {
		return err
	}
	if err := g.flush(); err != nil {
		return callbackError{err}
	}
	return nil
}

// seriesFor returns the buffer for a sample, or nil if the sample was deleted, is in a block, has no known series, or
// repeats the timestamp of the previous one. The server logs such a duplicate, and keeps the first value.
func (g *gatherer) seriesFor(ref chunks.HeadSeriesRef, at, from int64) *Series {
	if at < from {
		return nil
	}
	of := g.series.byRef[ref]
	if of == nil || isDeleted(at, of.deleted) {
		return nil
	}
	s := g.buffered[of.ref]
	if s == nil {
		s = &Series{Labels: of.labels}
		g.buffered[of.ref] = s
	}
	if s.endsAt(at) {
		return nil
	}
	g.count++
	return s
}

// endsAt reports whether the last sample or the last histogram has this timestamp.
func (s *Series) endsAt(at int64) bool {
	return len(s.Samples) > 0 && s.Samples[len(s.Samples)-1].Timestamp == at ||
		len(s.Histograms) > 0 && s.Histograms[len(s.Histograms)-1].Timestamp == at
}

// flush passes the buffered samples to the callback.
func (g *gatherer) flush() error {
	for _, ref := range slices.Sorted(maps.Keys(g.buffered)) {
		if s := g.buffered[ref]; len(s.Samples)+len(s.Histograms) > 0 {
			if err := g.use(*s); err != nil {
				return err
			}
		}
	}
	clear(g.buffered)
	g.count = 0
	return nil
}
