package shardfile

import (
	"cmp"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/storage/chunk"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

// Sorter puts the samples of a series' packs in order. It keeps memory from call to call.
type Sorter struct {
	unpacked chunk.Samples
	waiting  chunk.Samples // in order; the next pack may have earlier ones
	origins  []*Chunk      // of waiting
}

// Each calls use with the samples of packs, piece by piece: by time, ties in log order. A piece is not empty, and valid until
// use returns. It sorts packs.
func (s *Sorter) Each(chunks []Chunk, use func(chunk.Samples) error) error {
	SortChunks(chunks)
	s.waiting.Reset()
	s.origins = s.origins[:0]
	for i := range chunks {
		p, last := &chunks[i], i == len(chunks)-1
		ready, err := p.Samples(&s.unpacked)
		if err != nil {
			return err
		}
		if len(s.origins) > 0 || !last && chunks[i+1].From <= p.To { // Packs overlap only if samples came late.
			s.insert(ready, p)
			n := s.waiting.Len()
			if !last {
				n, _ = slices.BinarySearch(s.waiting.Times, chunks[i+1].From)
			}
			ready, s.waiting, s.origins = s.waiting.Slice(0, n), s.waiting.Slice(n, s.waiting.Len()), s.origins[n:]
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

// Append appends to samples those of packs, as Each orders them. It may leave out samples that lie between windows.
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
		if chunks[i].From <= chunks[i-1].From { // mostly they are in order, and comparing copies of them takes long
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

// insert merges the samples of a pack into those that wait, from the end.
func (s *Sorter) insert(more chunk.Samples, of *Chunk) {
	old := s.waiting.Len() - 1
	s.waiting.Append(more)
	times, values := s.waiting.Times, s.waiting.Values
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
