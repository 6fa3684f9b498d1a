package cache

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"math"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/adapters/storage/pack"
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
	packs  []byte            // those of a series in log order, each behind its first and last time (see roughly) and its generation as a uvarint
}

const (
	// segmentsMax bounds the segments of a Recent, each of which a question searches.
	segmentsMax = 64
	// recentBytesMax bounds a Recent.
	recentBytesMax = math.MaxInt32
	// packBytes is about the most that a pack takes besides its data.
	packBytes = 24
)

// errFull means that a Recent has no room for more.
var errFull = errors.New("no room for more recent samples")

// With returns r with the packs of a source, which are those of all later generations up to this one.
func (r *Recent) With(ctx context.Context, source shardfile.Source, generation uint64, bytesMax int64) (*Recent, error) {
	if len(r.segments) == segmentsMax {
		return nil, errFull
	}
	next := *r
	var all []shardfile.Pack
	size := 0
	err := source.Each(ctx, func(p *shardfile.Pack) error {
		if p.To < r.From {
			return nil
		}
		if next.Bytes += int64(len(p.Data)) + packBytes; next.Bytes > min(bytesMax, recentBytesMax) {
			return errFull
		}
		p.Data = slices.Clone(p.Data)
		all, size = append(all, *p), size+len(p.Data)
		return nil
	})
	if err != nil {
		return nil, err
	}
	if next.Generation = generation; len(all) > 0 {
		next.segments = append(slices.Clip(r.segments), newSegment(all, size))
	}
	return &next, nil
}

// newSegment returns a segment of packs whose data has size bytes.
func newSegment(all []shardfile.Pack, size int) *segment {
	slices.SortFunc(all, func(a, b shardfile.Pack) int {
		return cmp.Or(cmp.Compare(a.Of, b.Of), cmp.Compare(a.Gen, b.Gen), cmp.Compare(a.Row, b.Row))
	})
	s := &segment{times: all[0].Span, packs: make([]byte, 0, size+12*len(all))}
	for i := range all {
		p := &all[i]
		if i == 0 || p.Of != all[i-1].Of {
			s.series, s.begins = append(s.series, p.Of), append(s.begins, uint32(len(s.packs)))
		}
		s.packs = binary.LittleEndian.AppendUint64(s.packs, uint64(roughly(p.From))<<32|uint64(uint32(roughly(p.To))))
		s.times, s.packs = s.times.With(p.Span), pack.AppendTo(binary.AppendUvarint(s.packs, uint64(p.Gen)), p.Data)
	}
	s.begins = append(s.begins, uint32(len(s.packs)))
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
func (r *Recent) Each(series shardfile.Place, in shardfile.Span, generation uint64, p *shardfile.Pack, use func() error) error {
	from, to := roughly(in.From), roughly(in.To)
	for _, s := range r.segments {
		if _, both := s.times.Intersect(in); !both {
			continue
		}
		i, found := slices.BinarySearch(s.series, series)
		if !found {
			continue
		}
		for rest := s.packs[s.begins[i]:s.begins[i+1]]; len(rest) > 0; {
			var data []byte
			times := binary.LittleEndian.Uint64(rest)
			gen, n := binary.Uvarint(rest[8:])
			if data, rest = pack.Cut(rest[8+n:]); gen > generation || int32(times>>32) > to || int32(times) < from {
				continue
			}
			*p = shardfile.Pack{Of: series, Gen: int64(gen), Row: -int64(len(rest))}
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
