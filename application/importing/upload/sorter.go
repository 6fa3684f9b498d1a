package upload

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"io"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	// rowBytes and seriesBytes estimate the memory of a row without its ID, and of a series without its key.
	rowBytes    = 72
	seriesBytes = 300
	// From largeRunRows on, the buffer grows to its full size. Growing by a quarter would copy each row five times.
	largeRunRows = 4096
	// readBytesMax bounds the buffer of a run.
	readBytesMax = 256 << 10
)

// sorter is an external merge sort. Rows that compare equal keep their order. An input of one run needs no spool.
type sorter struct {
	spool   *sharedSpool
	limits  limits
	compare func(a, b *entry) int

	pending      []entry
	pendingBytes int
	spooled      []section // the runs

	dictionary      []metric.Series
	numbers         map[string]uint32 // by key: 1 + the index in dictionary
	dictionaryBytes int
}

// sharedSpool holds the runs of all sorters of an upload.
type sharedSpool struct {
	outbound.Spool

	size int64
}

// section is a part of the spool.
type section struct{ offset, length int64 }

func newSorter(spool *sharedSpool, l limits, compare func(a, b *entry) int) *sorter {
	return &sorter{spool: spool, limits: l, compare: compare, numbers: map[string]uint32{}}
}

type entry struct {
	row

	number uint32 // of the series; 0 if the dictionary was full
	order  uint32 // in the run while it is sorted, of the run while runs are merged
}

// bySlot is the order in which rows are sent.
func bySlot(a, b *entry) int {
	switch {
	case a.Mode != b.Mode:
		return cmp.Compare(a.Mode, b.Mode)
	case merge.WindowOf(a.At) != merge.WindowOf(b.At):
		return cmp.Compare(a.At, b.At)
	case a.number != b.number:
		return cmp.Compare(a.number, b.number)
	case a.number == 0 && a.Series.Key() != b.Series.Key():
		return strings.Compare(a.Series.Key(), b.Series.Key())
	case a.At != b.At:
		return cmp.Compare(a.At, b.At)
	}
	return cmp.Or(cmp.Compare(a.rank(), b.rank()), cmp.Compare(a.order, b.order))
}

// rank orders the rows that replace a timestamp: equal points become adjacent, and events, each of which replaces only
// itself, come last.
func (e *entry) rank() int {
	switch {
	case e.IsPoint:
		return int(e.Nanos) - 1000
	case e.Mode == merge.Replace && !e.ID.IsZero():
		return 1
	}
	return 0
}

func (s *sorter) add(r row) error { return s.addNumbered(r, s.numberOf(r.Series)) }

// numberOf returns the number of a series, or 0 if the dictionary is full.
func (s *sorter) numberOf(series metric.Series) uint32 {
	key := series.Key()
	number := s.numbers[key]
	if number == 0 && s.dictionaryBytes < s.limits.dictionaryBytes {
		s.dictionary = append(s.dictionary, series)
		s.dictionaryBytes += seriesBytes + len(key)
		number = uint32(len(s.dictionary))
		s.numbers[key] = number
	}
	return number
}

func (s *sorter) addNumbered(r row, number uint32) error {
	if number > 0 {
		r.Series = s.dictionary[number-1]
	} else {
		s.pendingBytes += seriesBytes + len(r.Series.Key())
	}
	if n := len(s.pending); n == cap(s.pending) && n >= largeRunRows {
		s.pending = slices.Grow(s.pending, max(1, s.limits.runBytes/rowBytes+1-n))
	}
	s.pending = append(s.pending, entry{r, number, uint32(len(s.pending))})
	s.pendingBytes += rowBytes + len(r.ID.Packed())
	if s.pendingBytes < s.limits.runBytes {
		return nil
	}
	return s.spill()
}

// spill moves the pending rows to the spool.
func (s *sorter) spill() error {
	n, err := s.spool.Write(s.encodePending())
	s.spooled = append(s.spooled, section{s.spool.size, int64(n)})
	s.spool.size += int64(n)
	s.pending = s.pending[:0]
	s.pendingBytes = 0
	return err
}

// fork returns a sorter that has the rows of s, and takes further ones. s takes no more rows, and may lose its buffer
// and its numbers to the other one.
func (s *sorter) fork() (other *sorter, err error) {
	if len(s.spooled) > 0 {
		err = s.spill()
	}
	other = new(*s)
	other.spooled = slices.Clip(s.spooled)
	if len(s.pending) == 0 {
		s.pending = nil
	} else {
		other.pending = slices.Clone(s.pending)
	}
	return other, err
}

// encodePending returns the rows that are not in the spool as a run.
func (s *sorter) encodePending() []byte {
	sorted := make([]*entry, len(s.pending))
	for i := range sorted {
		sorted[i] = &s.pending[i]
	}
	slices.SortFunc(sorted, s.compare)
	data := make([]byte, 0, headerBytes*len(sorted))
	for _, e := range sorted {
		data = e.append(data)
	}
	return data
}

// each visits all rows in order. It may be called again.
func (s *sorter) each(visit func(row) error) error {
	var sources []io.Reader
	for _, run := range s.spooled {
		sources = append(sources, io.NewSectionReader(s.spool, run.offset, run.length))
	}
	sources = append(sources, bytes.NewReader(s.encodePending()))
	var queue []*run // descending by their current entries
	advance := func(r *run) error {
		if err := r.next(s.dictionary); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		i, _ := slices.BinarySearchFunc(queue, r, func(a, b *run) int { return s.compare(&b.entry, &a.entry) })
		queue = slices.Insert(queue, i, r)
		return nil
	}
	for i, source := range sources {
		r := &run{in: bufio.NewReaderSize(source, min(s.limits.runBytes/len(sources), readBytesMax))}
		r.order = uint32(i)
		if err := advance(r); err != nil {
			return err
		}
	}
	for len(queue) > 0 {
		first := queue[len(queue)-1]
		queue = queue[:len(queue)-1]
		if err := cmp.Or(visit(first.row), advance(first)); err != nil {
			return err
		}
	}
	return nil
}
