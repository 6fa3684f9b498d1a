package aggregate

import "github.com/raftmetrics/raftmetrics/domain/metric"

// finisher turns a query's merged table into its result.
type finisher struct {
	query        Query
	aggregations []Aggregation
	fill         Fill
	fillUntil    *metric.Timestamp
	exact        *quantiles         // the exact quantiles, if any were requested
	exactIndexes []int              // for each aggregation, its index in exact
	first, last  metric.Timestamp   // starts of the first and last window to fill
	windows      int                // from first to last
	empty        bool               // no window at all
	resultGroups []Group            // the groups of the result
	before       map[string][]Value // by group, the last non-empty window before the range; for FillPrevious
}

func newFinisher(req Request) *finisher {
	f := &finisher{query: req.Query, aggregations: req.Aggregations, fill: req.Fill, exactIndexes: make([]int,
		len(req.Aggregations))}
	f.fillUntil = req.FillUntil
	place := 0
	for i, fn := range req.Aggregations {
		if _, is := fn.Quantile(); is {
			f.exactIndexes[i] = place
			place++
		}
	}
	return f
}

// finish returns a result with the groups of t. The filled windows span those of all.
func (f *finisher) finish(t, all Table) (Result, error) {
	f.resultGroups = t.Groups
	if len(f.query.groupBy) == 0 && len(f.resultGroups) == 0 {
		f.resultGroups = []Group{{}}
	}
	if err := f.spanWindows(all); err != nil {
		return Result{}, err
	}
	result := Result{Query: f.query, GroupCount: len(f.resultGroups), finisher: f}
	for i := range f.resultGroups {
		g := &f.resultGroups[i]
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

// check returns the error that evaluating a cell's aggregations would return, because a response that has started
// cannot turn into an error.
func (f *finisher) check(c *Cell) error {
	for _, fn := range f.aggregations {
		var err error
		switch fn {
		case Count, Min, Max:
		case Sum, Avg: // the common case; avoid evaluating these twice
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

// spanWindows determines which windows a filled result spans.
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
	fromOpen, toOpen := r.From() == metric.TimestampMin, r.To() == metric.TimestampMax
	if !fromOpen {
		f.first = w.Start(r.From())
	}
	if !fromOpen && toOpen && f.fillUntil != nil {
		last := w.Start(*f.fillUntil)
		if !f.empty {
			last = max(last, f.last)
		}
		if err := f.spanTo(last); err == nil {
			return nil
		}
	}
	switch {
	case f.empty && (fromOpen || toOpen):
		return nil
	case toOpen:
		return f.spanTo(f.last)
	}
	return f.spanTo(w.Start(r.To()))
}

// spanTo sets the last window to fill. It changes nothing if that exceeds a limit.
func (f *finisher) spanTo(last metric.Timestamp) error {
	w := f.query.window
	if err := CheckWindows(w, f.first, last); err != nil {
		return err
	}
	windows := w.count(f.first, last, WindowsMax)
	if windows*len(f.resultGroups) > CellsMax {
		return ErrTooManyCells.WithDetail("limit", CellsMax)
	}
	f.last = last
	f.windows = windows
	f.empty = false
	return nil
}

// windowCount returns the number of windows of g in the result: the filled ones, or those with samples. It is 1 for a
// query without windows.
func (f *finisher) windowCount(g *Group) int {
	if f.query.window.IsZero() {
		return 1
	}
	if !f.fills() {
		return len(g.Cells)
	}
	return max(len(g.Cells), f.windows)
}

// fills reports whether empty windows are part of the result.
func (f *finisher) fills() bool { return f.fill != FillNone && !f.empty && !f.query.window.IsZero() }
