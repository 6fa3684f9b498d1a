package cache

import (
	"cmp"
	"context"
	"slices"
	"unsafe"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/adapters/storage/chunk"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/workload"
)

// Summaries describe the finite samples of one metric in one segment or spilled file. They are immutable, and
// ascending by series.
type Summaries struct {
	// The samples of chunks with at most pointsMax, as columns.
	Series []catalog.SeriesID
	Times  []int64
	Values []float64

	Chunks []Summary // the other chunks
}

// Summary describes one chunk.
type Summary struct {
	Series catalog.SeriesID
	head   uint32          // index in segment.heads
	Times  metric.Interval // of all its samples
	Parts  aggregate.Parts // at least one sample
}

const (
	// pointsMax is the number of samples that take about as much memory as a Summary.
	pointsMax    = 4
	pointBytes   = 20
	summaryBytes = int64(unsafe.Sizeof(Summary{}))
)

func (s *Summaries) bytes() int64 {
	return summariesSize{points: cap(s.Series), chunks: cap(s.Chunks)}.bytes()
}

// Between returns the part for a range of series.
func (s *Summaries) Between(first, last catalog.SeriesID) Summaries {
	bySeries := func(c Summary, id catalog.SeriesID) int { return cmp.Compare(c.Series, id) }
	begin, _ := slices.BinarySearch(s.Series, first)
	end, _ := slices.BinarySearch(s.Series, last+1)
	firstChunk, _ := slices.BinarySearchFunc(s.Chunks, first, bySeries)
	endChunk, _ := slices.BinarySearchFunc(s.Chunks, last+1, bySeries)
	return Summaries{
		Series: s.Series[begin:end], Times: s.Times[begin:end], Values: s.Values[begin:end],
		Chunks: s.Chunks[firstChunk:endChunk],
	}
}

// summariesSize bounds the rows of Summaries.
type summariesSize struct{ points, chunks int }

func (s summariesSize) bytes() int64 {
	return blockBytes + int64(s.points)*pointBytes + int64(s.chunks)*summaryBytes
}

func newSummaries(size summariesSize) *Summaries {
	return &Summaries{
		Series: make([]catalog.SeriesID, 0, size.points), Times: make([]int64, 0, size.points),
		Values: make([]float64, 0, size.points), Chunks: make([]Summary, 0, size.chunks),
	}
}

// metricPart is the part of a segment that has the series of one metric.
type metricPart struct {
	*segment
	first, end int // in segment.series
}

func (s *segment) partOf(id catalog.MetricID) metricPart {
	first, _ := slices.BinarySearch(s.series, shardfile.PlaceOf(id, 0))
	end, _ := slices.BinarySearch(s.series, shardfile.PlaceOf(id+1, 0))
	return metricPart{segment: s, first: first, end: end}
}

func (p metricPart) chunkCount() int { return int(p.offsets[p.end] - p.offsets[p.first]) }

// eachChunk calls use with every chunk and its index in segment.heads.
func (p metricPart) eachChunk(ctx context.Context, use func(c *shardfile.Chunk, head uint32) error) error {
	var c shardfile.Chunk
	for i := p.first; i < p.end; i++ {
		for k := p.offsets[i]; k < p.offsets[i+1]; k++ {
			if err := c.SetWithOrder(p.series[i], p.chunk(k)); err != nil {
				return err
			}
			if err := workload.YieldUntil(ctx, c.Count); err != nil {
				return err
			}
			if err := use(&c, k); err != nil {
				return err
			}
		}
	}
	return nil
}

func (p metricPart) summariesSize(ctx context.Context) (size summariesSize, err error) {
	err = p.eachChunk(ctx, func(c *shardfile.Chunk, _ uint32) error {
		if c.Count <= pointsMax {
			size.points += c.Count
		} else {
			size.chunks++
		}
		return nil
	})
	return size, err
}

func (p metricPart) summarize(ctx context.Context, size summariesSize) (*Summaries, error) {
	all := newSummaries(size)
	var samples chunk.Samples
	return all, p.eachChunk(ctx, func(c *shardfile.Chunk, head uint32) error {
		if c.Count <= pointsMax {
			return all.addPoints(c, &samples)
		}
		values, err := samples.DecodeValues(c.Data)
		if err != nil {
			return err
		}
		var partial aggregate.Partial
		partial.AddAll(values)
		if partial.Count() > 0 {
			all.Chunks = append(all.Chunks, Summary{
				Series: shardfile.SeriesAt(c.Of), head: head, Times: c.Interval, Parts: partial.Parts(),
			})
		}
		return nil
	})
}

func (s *Summaries) addPoints(c *shardfile.Chunk, scratch *chunk.Samples) error {
	if err := scratch.Decode(c.Data); err != nil {
		return err
	}
	for i, value := range scratch.Values {
		if metric.IsFinite(value) {
			s.Series = append(s.Series, shardfile.SeriesAt(c.Of))
			s.Times = append(s.Times, scratch.Times[i])
			s.Values = append(s.Values, value)
		}
	}
	return nil
}
