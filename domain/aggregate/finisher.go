package aggregate

import "github.com/raftmetrics/raftmetrics/domain/metric"

// finisher makes the answer to a question of its merged table.
type finisher struct {
	query        Query
	aggregations []Aggregation
	fill         Fill
	exact        *quantiles         // what was found of exact quantiles, if any are asked for
	places       []int              // of aggregations: which of exact's aggregations it is
	first, last  metric.Timestamp   // starts of the first and last window to fill
	windows      int                // from first to last
	empty        bool               // no window at all
	answered     []Group            // that the answer has
	before       map[string][]Value // of the last window with samples before the range, by group; for FillPrevious
}

func newFinisher(qn Request) *finisher {
	f := &finisher{query: qn.Query, aggregations: qn.Aggregations, fill: qn.Fill, places: make([]int, len(qn.Aggregations))}
	place := 0
	for i, fn := range qn.Aggregations {
		if _, is := fn.Quantile(); is {
			f.places[i] = place
			place++
		}
	}
	return f
}

// finish answers with the groups of t; windows to fill span those of all.
func (f *finisher) finish(t, all Table) (Result, error) {
	f.answered = t.Groups
	if len(f.query.groupBy) == 0 && len(f.answered) == 0 {
		f.answered = []Group{{}}
	}
	if err := f.spanWindows(all); err != nil {
		return Result{}, err
	}
	result := Result{Query: f.query, GroupCount: len(f.answered), finisher: f}
	for i := range f.answered {
		g := &f.answered[i]
		n := f.windowCount(g)
		result.CellCount += n
		result.WindowsMost = max(result.WindowsMost, n)
		for j := range g.Cells {
			if err := f.check(&g.Cells[j]); err != nil {
				return Result{}, err
			}
		}
	}
	return result, nil
}

// check returns what evaluating the aggregations of a cell would: an answer that has begun cannot turn into an error.
func (f *finisher) check(c *Cell) error {
	for _, fn := range f.aggregations {
		var err error
		switch fn {
		case Count, Min, Max:
		case Sum, Avg: // by far the most cells, so they are not evaluated twice
			_, err = c.Partial.Sum()
		default:
			if _, quantile := fn.Quantile(); !quantile || f.exact == nil {
				_, err = evaluate(&f.query, fn, c)
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// spanWindows finds which windows a filled answer spans.
func (f *finisher) spanWindows(t Table) error {
	w, r := f.query.window, f.query.span
	if w.IsZero() || f.fill == FillNone {
		return nil
	}
	f.empty = true
	for _, g := range t.Groups {
		first, last := g.Cells[0].Start, g.Cells[len(g.Cells)-1].Start
		if f.empty {
			f.first, f.last, f.empty = first, last, false
		}
		f.first, f.last = min(f.first, first), max(f.last, last)
	}
	fromOpen, toOpen := r.from == metric.TimestampMin, r.to == metric.TimestampMax
	if f.empty && (fromOpen || toOpen) {
		return nil
	}
	f.empty = false
	if !fromOpen {
		f.first = w.Start(r.from)
	}
	if !toOpen {
		f.last = w.Start(r.to)
	}
	if err := CheckWindows(w, f.first, f.last); err != nil {
		return err
	}
	if f.windows = w.count(f.first, f.last, WindowsMax); f.windows*len(f.answered) > CellsMax {
		return ErrTooManyCells.WithDetail("limit", CellsMax)
	}
	return nil
}

// windowCount returns how many windows the answer has of g: filled, or those with samples; 1 without cutting.
func (f *finisher) windowCount(g *Group) int {
	if f.query.window.IsZero() {
		return 1
	}
	if !f.fills() {
		return len(g.Cells)
	}
	return max(len(g.Cells), f.windows)
}

// fills reports whether windows without samples are part of the answer.
func (f *finisher) fills() bool { return f.fill != FillNone && !f.empty && !f.query.window.IsZero() }
