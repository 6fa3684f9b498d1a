package rangefunc

import (
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

// tailBytes is the memory of a tail with its tags, without its key and samples.
const tailBytes = 512

// separableTailsMax bounds the tails of a separable part. Further series are computed piece by piece.
const separableTailsMax = 4096

// condenseSamplesMin is the number of samples from which a tail is worth replacing by a Middle.
const condenseSamplesMin = 32

// Stream computes a Result from samples that come by time rather than by series, as in files of days. It keeps only the
// samples that later steps need, or their Middle, and rejects a part if those exceed the memory budget. It is not safe
// for concurrent use.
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
	middle  *Middle // stands for the samples before columns, or is nil
	charged int64

	omitted   int // see Series
	omissions []omission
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
	return s.appendColumn(part, series, rawdata.ColumnOf(times, values))
}

// TakesTotal reports whether AppendTotal gives the result of the samples that a total summarizes.
func (s *Stream) TakesTotal(part int, total aggregate.Partial) bool {
	p := &s.builder.query.parts[part]
	if p.Aggregation != Middles || total.Count() == 0 {
		return false
	}
	switch p.Function {
	case CountOverTime, PresentOverTime:
		return true
	case SumOverTime, AvgOverTime:
		_, overflow := total.Sum()
		return overflow == nil
	case MinOverTime: // Of 0 and -0, PromQL takes the earlier one, which a total does not know.
		return total.Min() != 0
	case MaxOverTime:
		return total.Max() != 0
	default:
		return false
	}
}

// AppendTotal is Append for the total of the samples from the first to the last of some times. These must all be
// finite, and lie in the range.
func (s *Stream) AppendTotal(part int, series metric.Series, times metric.Interval, total aggregate.Partial) error {
	if s.IsRejected(part) {
		return nil
	}
	parts := total.Parts()
	at, values := []int64{times.From}, []float64{parts.Max}
	switch f := s.builder.query.parts[part].Function; {
	case f == MinOverTime:
		values[0] = parts.Min
	case (f == SumOverTime || f == AvgOverTime) && parts.Count > 1:
		at, values = []int64{times.From, times.To}, []float64{parts.Sum, parts.Compensation}
	}
	s.omit(part, series, omission{at: times.From, samples: int(parts.Count) - len(at)})
	return s.Append(part, series, at, values)
}

// AppendColumns is Append for columns.
func (s *Stream) AppendColumns(part int, series metric.Series, columns []rawdata.Column) error {
	for _, c := range columns {
		if err := s.appendColumn(part, series, c); err != nil {
			return err
		}
	}
	return nil
}

func (s *Stream) appendColumn(part int, series metric.Series, c rawdata.Column) error {
	if s.IsRejected(part) || c.Len() == 0 {
		return nil
	}
	q := &s.builder.query
	if len(s.parts[part].list) >= separableTailsMax && q.parts[part].IsSeparable() {
		piece := Series{Tags: series.Tags(), Columns: []rawdata.Column{c}}
		return s.builder.Add(part, piece, &s.scratch, s.ended)
	}
	s.builder.tables[part].SamplesRead += int64(c.Len())
	t := s.parts[part].of(series)
	t.columns = append(t.columns, c)
	t.samples += c.Len()

	complete := q.Across(part, metric.Timestamp(c.At(c.Len()-1))).First
	needed := q.startOf(part, complete)
	// Waiting until half of the samples can be dropped keeps the cost of long ranges linear.
	if 2*t.countBefore(needed) >= t.samples {
		if err := s.compute(part, t, complete); err != nil {
			return err
		}
		t.dropBefore(needed)
	}
	if complete == 0 && q.HasMiddles(part) {
		s.condense(part, t)
	}
	if n := len(t.columns); n > 0 {
		t.columns[n-1] = copyOf(t.columns[n-1])
	}
	if s.charge(t, t.bytes()) != nil {
		s.builder.tables[part].Crowded = !s.IsRejected(part)
		s.builder.tables[part].reject()
	}
	if s.IsRejected(part) {
		s.discard(part)
	}
	return nil
}

// condense moves the samples of a tail into its middle. The last millisecond stays, since it may get further samples.
func (s *Stream) condense(part int, t *tail) {
	q := &s.builder.query
	t.dropBefore(q.startOf(part, 0))
	// A middle grows with the resets of a counter. Waiting for as many samples keeps the cost linear.
	if t.samples < condenseSamplesMin || (t.middle != nil && t.samples < len(t.middle.values)) {
		return
	}
	if t.middle == nil {
		t.middle = &Middle{Span: metric.Instant(q.startOf(part, 0))}
	}
	p, f := &s.scratch.window.points, q.parts[part].Function
	p.gather(t.columns)
	open := millis(p.times[len(p.times)-1]) * microsPerMilli
	closed := after(p.times, 0, open-1)
	p.times, p.values = p.times[:closed], p.values[:closed]
	if !p.filter(f) {
		s.builder.tables[part].reject()
		return
	}
	t.middle.extend(p, f, open)
	t.dropBefore(open)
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
	series := Series{Tags: t.series.Tags(), Columns: t.columns, Middle: t.middle}
	series.omitted, series.omissions = t.omitted, t.omissions
	return s.builder.add(part, series, steps, &s.scratch, s.ended)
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

func (t *tail) bytes() int64 {
	n := int64(tailBytes + len(t.series.Key()) + t.samples*rawdata.SampleBytes + len(t.omissions)*omissionBytes)
	if t.middle != nil {
		n += t.middle.Bytes()
	}
	return n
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
	t.omissions = slices.DeleteFunc(t.omissions, func(o omission) bool { return o.at < at })
}

func copyOf(c rawdata.Column) rawdata.Column {
	return rawdata.NewColumn(c.Times(0, c.Len(), nil), slices.Clone(c.Values()))
}
