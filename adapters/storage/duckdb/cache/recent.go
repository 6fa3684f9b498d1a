package cache

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"math"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/storage/chunk"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
)

// Recent is a copy of the newest packs of a file: all with samples from From on, as of a version. It is immutable. Merges keep the
// samples, so it stays valid.
type Recent struct {
	Version
	From     int64
	Bytes    int64
	segments []*segment
}

// segment has the packs that were read together.
type segment struct {
	times  shardfile.Span
	series []shardfile.Place // ascending
	begins []uint32          // in packs, for each of series and behind the last
	chunks []byte            // those of a series in log order, each behind its first and last time (see roughly) and its generation as a uvarint
}

const (
	// segmentsMax bounds the segments of a Recent, each of which a question searches.
	segmentsMax = 64
	// recentBytesMax bounds a Recent.
	recentBytesMax = math.MaxInt32
	// chunkBytes is about the most that a pack takes besides its data.
	chunkBytes = 24
)

// errFull means that a Recent has no room for more.
var errFull = errors.New("no room for more recent samples")

// With returns r with the packs of a source, which are those of all later generations up to this one.
func (r *Recent) With(ctx context.Context, source shardfile.Source, generation uint64, bytesMax int64) (*Recent, error) {
	if len(r.segments) == segmentsMax {
		return nil, errFull
	}
	next := *r
	read := gathering{times: shardfile.Span{From: math.MaxInt64, To: math.MinInt64}}
	err := source.Each(ctx, func(p *shardfile.Chunk) error {
		if p.To < r.From {
			return nil
		}
		if next.Bytes += int64(len(p.Data)) + chunkBytes; next.Bytes > min(bytesMax, recentBytesMax) {
			return errFull
		}
		read.add(p)
		return nil
	})
	if err != nil {
		return nil, err
	}
	if next.Generation = generation; len(read.places) > 0 {
		next.segments = append(slices.Clip(r.segments), read.segment())
	}
	return &next, nil
}

// gathering has packs as a segment has them, but in the order in which they were read.
type gathering struct {
	times  shardfile.Span
	chunks []byte
	places []gathered
}

// gathered says where a pack belongs, and where it is in gathering.chunks.
type gathered struct {
	of         shardfile.Place
	gen, row   int64
	begin, end uint32
}

func (g *gathering) add(p *shardfile.Chunk) {
	begin := len(g.chunks)
	g.chunks = binary.LittleEndian.AppendUint64(withRoom(g.chunks, chunkBytes+len(p.Data)), uint64(roughly(p.From))<<32|uint64(uint32(roughly(p.To))))
	g.times, g.chunks = g.times.With(p.Span), chunk.AppendTo(binary.AppendUvarint(g.chunks, uint64(p.Gen)), p.Data)
	g.places = append(withRoom(g.places, 1), gathered{of: p.Of, gen: p.Gen, row: p.Row, begin: uint32(begin), end: uint32(len(g.chunks))})
}

// withRoom returns s with room for n more. It doubles, where append would leave four times the result as garbage.
func withRoom[T any](s []T, n int) []T {
	if cap(s)-len(s) >= n {
		return s
	}
	return slices.Grow(s, max(n, len(s)))
}

func (g *gathering) segment() *segment {
	slices.SortFunc(g.places, func(a, b gathered) int {
		return cmp.Or(cmp.Compare(a.of, b.of), cmp.Compare(a.gen, b.gen), cmp.Compare(a.row, b.row))
	})
	isFirst := func(i int) bool { return i == 0 || g.places[i].of != g.places[i-1].of }
	series := 0
	for i := range g.places {
		if isFirst(i) {
			series++
		}
	}
	s := &segment{times: g.times, series: make([]shardfile.Place, 0, series), begins: make([]uint32, 0, series+1), chunks: make([]byte, 0, len(g.chunks))}
	for i, p := range g.places {
		if isFirst(i) {
			s.series, s.begins = append(s.series, p.of), append(s.begins, uint32(len(s.chunks)))
		}
		s.chunks = append(s.chunks, g.chunks[p.begin:p.end]...)
	}
	s.begins = append(s.begins, uint32(len(s.chunks)))
	return s
}

// roughly returns a time in steps of some two minutes. With it most packs are skipped unread.
func roughly(at int64) int32 { return int32(min(max(at>>27, math.MinInt32), math.MaxInt32)) }

// Has reports whether r, which may be nil, has all samples of a version from a time on.
func (r *Recent) Has(v Version, from int64) bool {
	return r != nil && r.Changes == v.Changes && r.Generation >= v.Generation && r.From <= from
}

// Each sets p to the packs of a series that may have samples in a span, up to a generation, and calls use for each. Their data
// stays valid.
func (r *Recent) Each(series shardfile.Place, in shardfile.Span, generation uint64, p *shardfile.Chunk, use func() error) error {
	from, to := roughly(in.From), roughly(in.To)
	for _, s := range r.segments {
		if _, both := s.times.Intersect(in); !both {
			continue
		}
		i, found := slices.BinarySearch(s.series, series)
		if !found {
			continue
		}
		for rest := s.chunks[s.begins[i]:s.begins[i+1]]; len(rest) > 0; {
			var data []byte
			times := binary.LittleEndian.Uint64(rest)
			gen, n := binary.Uvarint(rest[8:])
			if data, rest = chunk.Cut(rest[8+n:]); gen > generation || int32(times>>32) > to || int32(times) < from {
				continue
			}
			*p = shardfile.Chunk{Of: series, Gen: int64(gen), Row: -int64(len(rest))}
			if err := p.SetData(data); err != nil {
				return err
			}
			if err := use(); err != nil {
				return err
			}
		}
	}
	return nil
}
