package catalog

import (
	"context"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/workload"
)

// reaches reports whether the series may have samples in a span.
func (r *selectedRow) reaches(span metric.Interval) bool {
	return r.last >= span.From && r.first <= span.To
}

// allReach reports whether every series may have samples in a span.
func (s *Selected) allReach(span metric.Interval) bool {
	return s.common.To >= span.From && s.common.From <= span.To
}

// CountNear returns an upper estimate of the series that may have samples in a span. s may be nil.
func (s *Selected) CountNear(span metric.Interval) (n int) {
	if s == nil {
		return 0
	}
	for _, lifetimes := range s.blocks {
		if lifetimes.Overlaps(span) {
			n += blockRows
		}
	}
	return min(n, len(s.ids))
}

// Reaching returns those of its series ids that may have samples in a span. The result may be ids itself.
func (s *Selected) Reaching(ids []SeriesID, span metric.Interval) (found []SeriesID) {
	if s.allReach(span) {
		return ids
	}
	at := 0
	for _, id := range ids {
		if at, _ = s.seek(id, at); s.rows[at].reaches(span) {
			found = append(found, id)
		}
	}
	return found
}

// Select returns the series that match and may have samples in a span, ascending. Callers must not change them. If ctx
// is canceled, it returns the cause.
func (s *Selected) Select(ctx context.Context, matchers metric.Matchers, span metric.Interval) ([]SeriesID, error) {
	if matchers.IsZero() && s.allReach(span) {
		return s.ids, nil
	}
	filters, mayMatch := s.filtersOf(matchers)
	if !mayMatch {
		return nil, nil
	}
	var found []SeriesID
	if len(filters) == 0 {
		found = make([]SeriesID, 0, s.CountNear(span))
	}
	var buf [blockRows]uint32
	for block, lifetimes := range s.blocks {
		if !lifetimes.Overlaps(span) {
			continue
		}
		err := workload.YieldUntil(ctx, blockRows)
		positions, rest := s.candidates(buf[:0], block, filters, span)
		for i := 0; i < len(rest) && err == nil; i++ {
			positions, err = rest[i].keep(ctx, positions)
		}
		if err != nil {
			return nil, err
		}
		for _, at := range positions {
			found = append(found, s.ids[at])
		}
	}
	return found, nil
}

// candidates appends the positions of a block whose series reach a span. It applies the first of filters if that
// requires one value, and returns the others.
func (s *Selected) candidates(
	positions []uint32, block int, filters []columnFilter, span metric.Interval,
) (_ []uint32, rest []columnFilter) {
	from, end := block*blockRows, min((block+1)*blockRows, len(s.ids))
	if len(filters) == 0 || filters[0].required == 0 {
		for at := from; at < end; at++ {
			if s.rows[at].reaches(span) {
				positions = append(positions, uint32(at))
			}
		}
		return positions, filters
	}
	required := filters[0].required
	for i, code := range filters[0].column.codes[from:end] {
		if code == required && s.rows[from+i].reaches(span) {
			positions = append(positions, uint32(from+i))
		}
	}
	return positions, filters[1:]
}

// columnFilter applies one matcher to its column. It tries each value once, and only those of candidates.
type columnFilter struct {
	column   *tagColumn
	matchers metric.Matchers
	index    int       // of its matcher
	required uint32    // unless 0, the only code that matches
	verdicts []verdict // by code
}

type verdict uint8

const (
	untried verdict = iota
	passes
	fails
)

// filtersOf returns the filters of matchers. Those that require one value come first, and the one with the most
// distinct values leads.
func (s *Selected) filtersOf(matchers metric.Matchers) (filters []columnFilter, mayMatch bool) {
	for i, m := range matchers.List() {
		f := columnFilter{column: s.column(m.Key), matchers: matchers, index: i}
		switch {
		case f.column == nil && matchers.MatchValue(i, "", false):
			continue
		case f.column == nil:
			return nil, false
		case m.Op == metric.MatchAnyOf && len(m.Values) == 1:
			f.required = f.column.codeOf(m.Values[0])
			if f.required == 0 {
				return nil, false
			}
		default:
			f.verdicts = make([]verdict, len(f.column.tags))
		}
		filters = append(filters, f)
	}
	selectivity := func(f columnFilter) int {
		if f.required == 0 {
			return 0
		}
		return len(f.column.tags)
	}
	slices.SortStableFunc(filters, func(a, b columnFilter) int { return selectivity(b) - selectivity(a) })
	return filters, true
}

// codeOf returns the code of a value, or 0 if no series has it.
func (c *tagColumn) codeOf(value string) uint32 {
	for code := 1; code < len(c.tags); code++ {
		if c.tags[code].Tag().Value == value {
			return uint32(code)
		}
	}
	return 0
}

// keep removes the positions whose series do not match.
func (f *columnFilter) keep(ctx context.Context, positions []uint32) ([]uint32, error) {
	codes := f.column.codes
	if f.required != 0 {
		return slices.DeleteFunc(positions, func(at uint32) bool { return codes[at] != f.required }), nil
	}
	kept := positions[:0]
	for _, at := range positions {
		code := codes[at]
		if f.verdicts[code] == untried {
			if ctx.Err() != nil { // A pattern may take a millisecond.
				return nil, context.Cause(ctx)
			}
			workload.Yield(workload.PerMatch)
			f.verdicts[code] = fails
			if f.matchers.MatchValue(f.index, f.column.tags[code].Tag().Value, code != 0) {
				f.verdicts[code] = passes
			}
		}
		if f.verdicts[code] == passes {
			kept = append(kept, at)
		}
	}
	return kept, nil
}
