package chunk

import (
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

// Decode replaces the samples with those of a chunk.
func (s *Samples) Decode(data []byte) error {
	s.Reset()
	return s.AppendChunk(data, rawdata.Windows{})
}

// AppendChunk appends the samples of a chunk, skipping groups that lie between windows. Values are delta-encoded, so a
// skipped group still has to be summed if a later group is needed.
func (s *Samples) AppendChunk(data []byte, windows rawdata.Windows) error {
	if isRecords(data) {
		c, _ := recordCodecs.Get().(*records)
		err := c.decode(s, data, windows)
		recordCodecs.Put(c)
		return err
	}
	r := newReader(data)
	h, times := r.head()
	digits, number, values := r.valuesHead(h)
	if r.err() != nil {
		return ErrMalformed
	}
	n := s.Len()
	s.Times, s.Values = slices.Grow(s.Times, h.Count)[:n+h.Count], slices.Grow(s.Values, h.Count)[:n+h.Count]
	group := [groupSize]int64{number}
	s.Times[n] = h.First
	setValues(s.Values[n:n+1], group[:1], digits)
	placed := placement{first: n}
	n++

	at := h.First // of the sample before the group
	from, to := windows.Next(at)
	for g := 0; g*groupSize+1 < h.Count; g++ {
		size := min(groupSize, h.Count-1-g*groupSize)
		if at > to {
			from, to = windows.Next(at)
		}
		if from > h.Last {
			times.skip(&r, size)
			values.skip(&r, size)
			at = h.Last
			continue
		}
		at = times.read(&r, at, s.Times[n:n+size])
		if at < from {
			number = values.advance(&r, number, group[:size])
			continue
		}
		number = values.readValues(&r, number, digits, s.Values[n:n+size], group[:size])
		placed.groups[g] = n
		n += size
	}
	*s = s.Slice(0, n)
	r.exceptions(s.Values, h.Count, &placed)
	if at != h.Last {
		r.fail()
	}
	return r.err()
}

// valuesHead reads the fields that follow the head: the digits, the first number, and the sequence of the others.
func (r *reader) valuesHead(h Head) (digits uint8, number int64, values sequence) {
	digits, number = r.Byte(), r.Varint()
	if h.Count > 1 {
		values = sequence{step: r.Varint(), factor: r.Varint()}
	}
	if digits > digitsMax && digits != asBits {
		r.fail()
	}
	return digits, number, values
}

// placement says where the samples of a chunk were appended.
type placement struct {
	first  int                         // the first sample, which is in no group
	groups [SamplesMax / groupSize]int // the start of each group; 0 if it was skipped
}

// of returns the index of the i-th sample of the chunk, unless it was skipped.
func (p *placement) of(i int) (index int, ok bool) {
	if i == 0 {
		return p.first, true
	}
	start := p.groups[(i-1)/groupSize]
	return start + (i-1)%groupSize, start > 0
}
