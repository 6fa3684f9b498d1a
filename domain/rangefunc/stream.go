package rangefunc

import (
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

// tailBytes is the memory of a tail with its tags, without its key and samples.
const tailBytes = 512

// separableTailsMax bounds the tails of a separable part. Further series are computed piece by piece.
const separableTailsMax = 4096

// Stream computes a Result from samples that come by time rather than by series, as in files of days. It keeps only the
// samples that later steps need, and rejects a part if those exceed the memory budget. It is not safe for concurrent
// use.
type Stream struct {
	builder *Builder
	ended   func() error
	parts   []tails
	scratch Scratch
}

// tails are the unfinished series of a part.
type tails struct {
	list  []*tail // in a fixed order, so that sums always round alike
	byKey map[string]*tail
}

// tail is what is left to compute of a series.
type tail struct {
	series  metric.Series
	next    int              // the first step that is not computed
	columns []rawdata.Column // none is empty
	samples int
	charged int64
}

// NewStream returns an empty stream, which must be closed. See Builder.Add for ended.
func NewStream(q Query, ended func() error) *Stream {
	s := &Stream{builder: NewBuilder(q), ended: ended, parts: make([]tails, len(q.parts))}
	for i := range s.parts {
		s.parts[i].byKey = map[string]*tail{}
	}
	return s
}

// IsRejected reports whether a part is rejected, so that its remaining samples need not be read.
func (s *Stream) IsRejected(part int) bool { return s.builder.IsRejected(part) }

// Append adds the next samples of a series, at least one. It does not keep the slices.
func (s *Stream) Append(part int, series metric.Series, times []int64, values []float64) error {
	if s.IsRejected(part) {
		return nil
	}
	q := &s.builder.query
	if len(s.parts[part].list) >= separableTailsMax && q.parts[part].IsSeparable() {
		piece := Series{Tags: series.Tags(), Columns: []rawdata.Column{rawdata.ColumnOf(times, values)}}
		return s.builder.Add(part, piece, &s.scratch, s.ended)
	}
	s.builder.tables[part].SamplesRead += int64(len(times))
	t := s.parts[part].of(series)
	t.columns = append(t.columns, rawdata.ColumnOf(times, values))
	t.samples += len(times)

	complete := q.Across(part, metric.Timestamp(times[len(times)-1])).First
	needed := q.startOf(part, complete)
	// Waiting until half of the samples can be dropped keeps the cost of long ranges linear.
	if 2*t.countBefore(needed) >= t.samples {
		if err := s.compute(part, t, complete); err != nil {
			return err
		}
		t.dropBefore(needed)
	}
	if n := len(t.columns); n > 0 {
		t.columns[n-1] = copyOf(t.columns[n-1])
	}
	if s.charge(t, int64(tailBytes+len(series.Key())+t.samples*rawdata.SampleBytes)) != nil {
		s.builder.tables[part].Crowded = !s.IsRejected(part)
		s.builder.tables[part].reject()
	}
	if s.IsRejected(part) {
		s.discard(part)
	}
	return nil
}

// Advance says that a part gets no more samples before a time. It finishes the series that have none in the ranges
// which reach that time.
func (s *Stream) Advance(part int, to metric.Timestamp) error {
	q := &s.builder.query
	complete := q.Across(part, to).First
	all := &s.parts[part]
	for _, t := range all.list {
		if t.countBefore(q.startOf(part, complete)) < t.samples {
			continue
		}
		if err := s.compute(part, t, complete); err != nil {
			return err
		}
		_ = s.charge(t, 0) // returning memory never fails
		delete(all.byKey, t.series.Key())
	}
	all.list = slices.DeleteFunc(all.list, func(t *tail) bool { return t.charged == 0 })
	return nil
}

// Result finishes all series, and returns the result. Nothing may be added afterwards.
func (s *Stream) Result() (Result, error) {
	for part := range s.parts {
		for _, t := range s.parts[part].list {
			if err := s.compute(part, t, s.builder.query.steps); err != nil {
				return nil, err
			}
		}
	}
	return s.builder.Result(), nil
}

// Close releases the memory of the samples. That of the result stays charged.
func (s *Stream) Close() {
	for part := range s.parts {
		s.discard(part)
	}
}

func (s *Stream) discard(part int) {
	for _, t := range s.parts[part].list {
		_ = s.charge(t, 0) // returning memory never fails
	}
	s.parts[part] = tails{}
}

// compute adds the values of a series at its remaining steps before next.
func (s *Stream) compute(part int, t *tail, next int) error {
	if err := s.ended(); err != nil {
		return err
	}
	steps := Steps{First: t.next, Next: next}
	t.next = next
	return s.builder.add(part, Series{Tags: t.series.Tags(), Columns: t.columns}, steps, &s.scratch, s.ended)
}

// charge sets the memory of a tail.
func (s *Stream) charge(t *tail, bytes int64) error {
	if memory := s.builder.query.MemoryBudget(); memory != nil && bytes != t.charged {
		if err := memory.Take(bytes - t.charged); err != nil {
			return err
		}
	}
	t.charged = bytes
	return nil
}

func (all *tails) of(series metric.Series) *tail {
	t := all.byKey[series.Key()]
	if t == nil {
		t = &tail{series: series}
		all.byKey[series.Key()] = t
		all.list = append(all.list, t)
	}
	return t
}

func (t *tail) countBefore(at int64) (samples int) {
	for i := 0; i < len(t.columns) && t.columns[i].At(0) < at; i++ {
		samples += t.columns[i].From(0, at)
	}
	return samples
}

func (t *tail) dropBefore(at int64) {
	t.columns = slices.DeleteFunc(t.columns, func(c rawdata.Column) bool { return c.At(c.Len()-1) < at })
	if len(t.columns) > 0 {
		first := &t.columns[0]
		*first = first.Slice(first.From(0, at), first.Len())
	}
	t.samples = rawdata.LenOf(t.columns)
}

func copyOf(c rawdata.Column) rawdata.Column {
	return rawdata.NewColumn(c.Times(0, c.Len(), nil), slices.Clone(c.Values()))
}
