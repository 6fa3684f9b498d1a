package rangefunc

import (
	"fmt"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// Identity describes what a part computes, but not from when to when. Parts of equal identity compute the same from
// the same series. If their phases are equal too, their steps lie on the same grid. Steps at multiples of the step,
// as dashboards have, get an identity of their own.
func (q Query) Identity(part int) (identity string, phase int64) {
	p := q.parts[part]
	var step int64
	if q.steps > 1 {
		step = q.step
		phase = (p.First%step + step) % step
	}
	matchers := p.Matchers.List()
	p.Matchers = metric.Matchers{} // It has pointers.
	p.First = 0
	return fmt.Sprintf("%#v %#v %d %t", p, matchers, step, phase == 0), phase
}

// IsEmpty reports whether there is no step.
func (s Steps) IsEmpty() bool { return s.First >= s.Next }

// Within returns the steps whose ranges of a part lie in a span.
func (q Query) Within(part int, span metric.Interval) Steps {
	if span.IsEmpty() {
		return Steps{}
	}
	return Steps{
		First: q.Across(part, metric.Timestamp(span.From+microsPerMilli-1)).Next,
		Next:  q.Across(part, metric.Timestamp(span.To+1)).First,
	}
}

// NeededOnlyBy returns the times after the ranges of all steps before the given ones, and before those of all later
// steps. It is empty if those ranges overlap.
func (q Query) NeededOnlyBy(part int, steps Steps) metric.Interval {
	times := metric.AllTime
	if steps.First > 0 {
		times.From = q.startOf(part, steps.First-1) + q.parts[part].windows(q.step).Width
	}
	if steps.Next < q.steps {
		times.To = q.startOf(part, steps.Next) - 1
	}
	return times
}

// Recorded is the table of a part for some of its series. It is immutable.
type Recorded struct {
	table Table
	first int64 // as in the part
}

// Bytes returns the memory in use.
func (r *Recorded) Bytes() int64 { return r.table.bytes() }

func (t Table) bytes() (n int64) {
	for _, g := range t.Groups {
		n += int64(groupBytes + 4*cap(g.Counts) + 16*cap(g.Sums) + 8*cap(g.Extremes))
		if g.Middle != nil {
			n += g.Middle.Bytes()
		}
		for _, tag := range g.Tags {
			n += int64(len(tag.Key) + len(tag.Value))
		}
	}
	return n
}

// Recorder gets a copy of the values that some series add to a Builder. It gives up if they exceed its memory budget.
// A nil Recorder records nothing.
type Recorder struct{ builder *Builder }

// NewRecorder returns a recorder for a part of q, which uses the memory budget of q.
func NewRecorder(q Query, part int) *Recorder {
	return &Recorder{builder: NewBuilder(q.OnlyPart(part))}
}

// group returns the copy of a group of a table, or nil if nothing is recorded.
func (r *Recorder) group(of *table, tags []metric.Tag) *Group {
	if r == nil || r.builder.IsRejected(0) {
		return nil
	}
	r.builder.tables[0].Metadata = of.Metadata
	g, err := r.builder.group(0, tags)
	if err != nil {
		r.builder.tables[0].reject()
	}
	return g
}

// Recorded returns all that was added, or nil if the recorder has given up. It must not be used afterwards.
func (r *Recorder) Recorded() *Recorded {
	if r == nil || r.builder.IsRejected(0) {
		return nil
	}
	return &Recorded{table: r.builder.tables[0].Table, first: r.builder.query.parts[0].First}
}

// Replay adds some steps of a part from what was recorded for one of the same identity and phase, and passes them on
// to a recorder. The same series must then be added with these steps as Series.Replayed.
func (b *Builder) Replay(part int, from *Recorded, steps Steps, to *Recorder) error {
	t, p := &b.tables[part], &b.query.parts[part]
	moved := int((p.First - from.first) / b.query.step)
	for _, some := range t.admit(from.table.cut(Steps{First: steps.First + moved, Next: steps.Next + moved})) {
		g, err := b.group(part, some.Tags)
		if err != nil {
			return err
		}
		g.merge(-moved, some, p.Aggregation)
		if copied := to.group(t, some.Tags); copied != nil {
			copied.merge(-moved, some, p.Aggregation)
		}
	}
	return nil
}

// Excerpt returns some steps of a result as that of their Slice, for which no sample was read, and its memory. It
// returns nil if a part was rejected, or if the copy would exceed bytesMax.
func (r Result) Excerpt(steps Steps, bytesMax int64) (excerpt Result, bytes int64) {
	for _, whole := range r {
		t := whole.cut(steps)
		bytes += t.bytes()
		if whole.Rejected || bytes > bytesMax {
			return nil, 0
		}
		t.Groups = slices.Clone(t.Groups) // without spare capacity
		for _, g := range t.Groups {
			g.First -= steps.First
			g.Counts, g.Sums, g.Extremes = slices.Clone(g.Counts), slices.Clone(g.Sums), slices.Clone(g.Extremes)
			g.Tags = slices.Clone(g.Tags)
			for i, tag := range g.Tags { // They would keep the keys of whole series.
				g.Tags[i] = metric.Tag{Key: strings.Clone(tag.Key), Value: strings.Clone(tag.Value)}
			}
		}
		excerpt = append(excerpt, t)
	}
	return excerpt, bytes
}

// cut returns the values of a table at some steps, in the memory of t.
func (t Table) cut(steps Steps) Table {
	cut := Table{Metadata: t.Metadata, Groups: make([]*Group, 0, len(t.Groups))}
	for _, g := range t.Groups {
		lo, hi := max(steps.First-g.First, 0), min(steps.Next-g.First, len(g.Counts))
		for lo < hi && g.Counts[lo] == 0 {
			lo++
		}
		for lo < hi && g.Counts[hi-1] == 0 {
			hi--
		}
		if lo >= hi {
			continue
		}
		some := &Group{Tags: g.Tags, First: g.First + lo, Counts: g.Counts[lo:hi:hi], Middle: g.Middle}
		if g.Sums != nil {
			some.Sums = g.Sums[lo:hi:hi]
		}
		if g.Extremes != nil {
			some.Extremes = g.Extremes[lo:hi:hi]
		}
		cut.Groups = append(cut.Groups, some)
	}
	return cut
}
