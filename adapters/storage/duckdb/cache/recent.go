package cache

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"math"
	"slices"
	"sync"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/workload"
)

// Recent is an immutable copy of the newest chunks of a file: all that have samples at or after From, as of a version.
// Compaction preserves samples, so it does not invalidate the copy.
type Recent struct {
	Version
	From     int64
	Bytes    int64
	segments []*segment
}

// segment has the chunks that were read together.
type segment struct {
	times   metric.Interval
	series  []shardfile.Place // ascending
	offsets []uint32          // in heads: one per series, and the end
	// heads has the chunks of each series in log order, and the end. They are apart from the data, so that skipping
	// weeks of chunks does not cost a miss of the CPU's cache for each.
	heads  []chunkHead
	chunks []byte // each prefixed by its generation (uvarint)
}

type chunkHead struct {
	from, to int32  // see coarseTime
	offset   uint32 // in segment.chunks
}

const (
	// segmentsMax bounds the segments of a Recent, each of which a query searches.
	segmentsMax = 64
	// recentBytesMax bounds a Recent.
	recentBytesMax = math.MaxInt32
	// chunkBytes is roughly the maximum overhead of a chunk.
	chunkBytes = 24
)

// errFull means that a Recent has reached its capacity.
var errFull = errors.New("recent chunk cache is full")

// With returns r extended by the chunks of source, which must be those of all later generations up to generation.
func (r *Recent) With(
	ctx context.Context, source shardfile.Source, generation uint64, bytesMax int64,
) (*Recent, error) {
	if len(r.segments) == segmentsMax {
		return nil, errFull
	}
	next := *r
	read, _ := segmentBuilders.Get().(*segmentBuilder)
	defer segmentBuilders.Put(read)
	*read = segmentBuilder{times: metric.NoTime, pages: read.pages[:0], refs: read.refs[:0]}
	err := source.Each(ctx, func(p *shardfile.Chunk) error {
		if p.To < r.From {
			return nil
		}
		next.Bytes += int64(len(p.Data)) + chunkBytes
		if next.Bytes > min(bytesMax, recentBytesMax) {
			return errFull
		}
		read.add(p)
		return nil
	})
	if err != nil {
		return nil, err
	}
	next.Generation = generation
	if len(read.refs) > 0 {
		next.segments = append(slices.Clip(r.segments), read.segment())
	}
	return &next, nil
}

// segmentBuilder holds chunks in the segment format, in the order in which they were read.
type segmentBuilder struct {
	times metric.Interval
	// pages have the chunks. One growing slice would be copied in one piece, which Go cannot preempt: the next garbage
	// collection would stop all goroutines until that is done.
	pages [][]byte
	bytes int // of all pages
	refs  []chunkRef
}

const pageBytes = 64 << 10

// segmentBuilders lets the shards of a starting node share their buffers, which are as large as the segments.
var segmentBuilders = sync.Pool{New: func() any { return new(segmentBuilder) }}

// chunkRef identifies a chunk and locates it in segmentBuilder.pages.
type chunkRef struct {
	of               shardfile.Place
	gen, row         int64
	from, to         int32 // see coarseTime
	page, begin, end uint32
}

func (g *segmentBuilder) add(p *shardfile.Chunk) {
	n := g.pageFor(chunkBytes + len(p.Data))
	begin := len(g.pages[n])
	page := append(binary.AppendUvarint(g.pages[n], uint64(p.Gen)), p.Data...)
	g.pages[n] = page
	g.bytes += len(page) - begin
	g.times = g.times.Hull(p.Interval)
	g.refs = append(reserve(g.refs, 1), chunkRef{
		of: p.Of, gen: p.Gen, row: p.Row, from: coarseTime(p.From), to: coarseTime(p.To),
		page: uint32(n), begin: uint32(begin), end: uint32(len(page)),
	})
}

// pageFor returns the number of the page to which so many bytes are appended.
func (g *segmentBuilder) pageFor(bytes int) int {
	n := len(g.pages)
	if n > 0 && len(g.pages[n-1])+bytes <= pageBytes {
		return n - 1
	}
	workload.Yield(workload.Turn)
	g.pages = slices.Grow(g.pages, 1)[:n+1]
	g.pages[n] = slices.Grow(g.pages[n][:0], pageBytes) // An earlier segment may have left it.
	return n
}

// reserve returns s with capacity for n more items. It doubles the capacity, whereas append would produce four times
// the final size in garbage.
func reserve[T any](s []T, n int) []T {
	if cap(s)-len(s) >= n {
		return s
	}
	return slices.Grow(s, max(n, len(s)))
}

func (g *segmentBuilder) segment() *segment {
	slices.SortFunc(g.refs, func(a, b chunkRef) int {
		return cmp.Or(cmp.Compare(a.of, b.of), cmp.Compare(a.gen, b.gen), cmp.Compare(a.row, b.row))
	})
	isFirst := func(i int) bool { return i == 0 || g.refs[i].of != g.refs[i-1].of }
	series := 0
	for i := range g.refs {
		if isFirst(i) {
			series++
		}
	}
	s := &segment{
		times: g.times, series: make([]shardfile.Place, 0, series), offsets: make([]uint32, 0, series+1),
		heads: make([]chunkHead, 0, len(g.refs)+1), chunks: make([]byte, 0, g.bytes),
	}
	for i, p := range g.refs {
		if isFirst(i) {
			s.series, s.offsets = append(s.series, p.of), append(s.offsets, uint32(i))
		}
		s.heads = append(s.heads, chunkHead{from: p.from, to: p.to, offset: uint32(len(s.chunks))})
		workload.Yield(workload.PerSeries) // Nearly all time of this loop is in copies, which Go cannot preempt.
		s.chunks = append(s.chunks, g.pages[p.page][p.begin:p.end]...)
	}
	s.offsets = append(s.offsets, uint32(len(s.heads)))
	s.heads = append(s.heads, chunkHead{offset: uint32(len(s.chunks))})
	return s
}

// coarseTime returns a time in units of about two minutes, which suffices to skip most chunks without reading them.
func coarseTime(at int64) int32 { return int32(min(max(at>>27, math.MinInt32), math.MaxInt32)) }

// Has reports whether r, which may be nil, has all samples of a version from a time on.
func (r *Recent) Has(v Version, from int64) bool {
	return r != nil && r.Changes == v.Changes && r.Generation >= v.Generation && r.From <= from
}

// Each sets p to the chunks of a series that may have samples in a span, up to a generation, and calls use for each.
// Their data stays valid.
func (r *Recent) Each(
	series shardfile.Place, in metric.Interval, generation uint64, p *shardfile.Chunk, use func() error,
) error {
	from, to := coarseTime(in.From), coarseTime(in.To)
	for _, s := range r.segments {
		if !s.times.Overlaps(in) {
			continue
		}
		i, found := slices.BinarySearch(s.series, series)
		if !found {
			continue
		}
		for k, end := s.offsets[i], s.offsets[i+1]; k < end; k++ {
			if s.heads[k].from > to || s.heads[k].to < from {
				continue
			}
			data := s.chunks[s.heads[k].offset:s.heads[k+1].offset]
			gen, n := binary.Uvarint(data)
			if gen > generation {
				continue
			}
			*p = shardfile.Chunk{Of: series, Gen: int64(gen), Row: -int64(end - k)}
			if err := p.SetData(data[n:]); err != nil {
				return err
			}
			if err := use(); err != nil {
				return err
			}
		}
	}
	return nil
}
