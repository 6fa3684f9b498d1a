package shardfile

import (
	"cmp"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/storage/chunk"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

// Sorter orders the samples of a series' chunks. It reuses its buffers between calls.
type Sorter struct {
	decoded chunk.Samples
	pending chunk.Samples // sorted; the next chunk may have earlier samples
	origins []*Chunk      // the chunk of each pending sample
}

// Each calls use with the samples of chunks, piece by piece: by time, ties in log order. A piece is not empty, and
// valid until use returns. It sorts chunks.
func (s *Sorter) Each(chunks []Chunk, use func(chunk.Samples) error) error {
	SortChunks(chunks)
	s.pending.Reset()
	s.origins = s.origins[:0]
	for i := range chunks {
		p, last := &chunks[i], i == len(chunks)-1
		ready, err := p.Samples(&s.decoded)
		if err != nil {
			return err
		}
		if len(s.origins) > 0 || !last && chunks[i+1].From <= p.To { // Chunks overlap only if samples came late.
			s.insert(ready, p)
			n := s.pending.Len()
			if !last {
				n, _ = slices.BinarySearch(s.pending.Times, chunks[i+1].From)
			}
			ready, s.pending, s.origins = s.pending.Slice(0, n), s.pending.Slice(n, s.pending.Len()), s.origins[n:]
		}
		if ready.Len() == 0 {
			continue
		}
		if err := use(ready); err != nil {
			return err
		}
	}
	return nil
}

// Append appends to samples those of chunks, as Each orders them. It may skip samples that lie between windows.
func (s *Sorter) Append(samples *chunk.Samples, chunks []Chunk, windows rawdata.Windows) error {
	SortChunks(chunks)
	for len(chunks) > 0 {
		n, end := 1, chunks[0].To
		for ; n < len(chunks) && chunks[n].From <= end; n++ {
			end = max(end, chunks[n].To)
		}
		var err error
		if n == 1 {
			err = chunks[0].appendTo(samples, windows)
		} else {
			err = s.Each(chunks[:n], func(some chunk.Samples) error { samples.Append(some); return nil })
		}
		if err != nil {
			return err
		}
		chunks = chunks[n:]
	}
	return nil
}

// SortChunks sorts by first time, ties in log order.
func SortChunks(chunks []Chunk) {
	for i := 1; i < len(chunks); i++ {
		if chunks[i].From <= chunks[i-1].From {
			// They are usually sorted, and sorting would copy them for every comparison.
			slices.SortFunc(chunks, func(a, b Chunk) int {
				if a.From != b.From {
					return cmp.Compare(a.From, b.From)
				}
				return compareLog(&a, &b)
			})
			return
		}
	}
}

// insert merges the samples of a chunk into the pending ones, from the end.
func (s *Sorter) insert(more chunk.Samples, of *Chunk) {
	old := s.pending.Len() - 1
	s.pending.Append(more)
	times, values := s.pending.Times, s.pending.Values
	s.origins = slices.Grow(s.origins, more.Len())[:len(times)]
	for next := more.Len() - 1; next >= 0; {
		to, at := old+next+1, more.Times[next]
		if old >= 0 && (times[old] > at || times[old] == at && compareLog(s.origins[old], of) > 0) {
			times[to], values[to], s.origins[to] = times[old], values[old], s.origins[old]
			old--
		} else {
			times[to], values[to], s.origins[to] = at, more.Values[next], of
			next--
		}
	}
}
