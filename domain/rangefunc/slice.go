package rangefunc

import (
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// Steps are the steps of a query from First to before Next.
type Steps struct{ First, Next int }

// Slice is a query for some parts of another one at some of its steps. Steps are independent of each other, so each
// slice can be computed where its samples are.
type Slice struct {
	Query
	of    []int // for each part, its index in the whole query
	first int
}

// Slice returns a slice with at least one part and step, and the memory budget of q.
func (q Query) Slice(parts []int, steps Steps) (Slice, error) {
	moved := make([]Part, len(parts))
	for k, i := range parts {
		moved[k] = q.parts[i]
		moved[k].First += int64(steps.First) * q.step
	}
	slice, err := NewQuery(q.step, steps.Next-steps.First, moved...)
	return Slice{Query: slice.WithMemoryBudget(q.MemoryBudget()), of: parts, first: steps.First}, err
}

// SliceSteps is Slice for all parts.
func (q Query) SliceSteps(steps Steps) (Slice, error) {
	parts := make([]int, len(q.parts))
	for i := range parts {
		parts[i] = i
	}
	return q.Slice(parts, steps)
}

// Across returns the steps whose ranges of a part begin before the millisecond of at, but do not end before it. The
// ranges of earlier steps lie before that time, and those of later ones have nothing before it.
func (q Query) Across(part int, at metric.Timestamp) Steps {
	p := &q.parts[part]
	endingBefore := func(end int64) int {
		if end <= p.First {
			return 0
		}
		return int(min((end-p.First-1)/max(q.step, 1)+1, int64(q.steps)))
	}
	return Steps{First: endingBefore(at.UnixMilli()), Next: endingBefore(at.UnixMilli() + p.Range.Milliseconds() - 1)}
}

// startOf returns the first microsecond of a part's range at a step.
func (q Query) startOf(part, step int) int64 {
	windows := q.parts[part].windows(q.step)
	return windows.Start + int64(step)*windows.Step
}

// Join adds a copy of the result of a slice. No series may be added twice at the same step.
func (b *Builder) Join(s Slice, result Result) error {
	for k, part := range s.of {
		for _, other := range b.tables[part].admit(result[k]) {
			g, err := b.group(part, other.Tags)
			if err == nil && other.Middle != nil {
				err = b.query.reserve(other.Middle.Bytes())
			}
			if err != nil {
				return err
			}
			g.merge(s.first, other, b.query.parts[part].Aggregation)
		}
	}
	return nil
}
