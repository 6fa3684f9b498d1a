package pushdown

import (
	"cmp"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/sql/tree"
	"github.com/raftmetrics/raftmetrics/adapters/sql/wire"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// grouping says which samples of a reference the operators so far treat alike. If one of these reaches an operator
// that keeps the newest rows, all do, so it needs only the newest samples of each group.
type grouping struct {
	groups     wire.Aggregate // the tags of the groups, and a comparison that all their values satisfy
	individual bool           // there are no such groups
}

// inputsOf returns the columns that an expression depends on. One that is volatile, or whose columns DuckDB has not
// resolved, ends the groups of the row.
func (t row) inputsOf(n *tree.Bound) (inputs []input) {
	if n.Class == tree.BoundRef {
		return t.at(n.Index).inputs
	}
	if tree.Opaque[n.Name] || n.Class == tree.BoundColumn {
		for _, f := range t.references() {
			f.individual = true
		}
	}
	for _, operand := range n.Parts {
		inputs = tree.AppendNew(inputs, t.inputsOf(operand)...)
	}
	return inputs
}

// distinguishBy splits the groups so that expressions have the same value for all samples of each.
func (f *reference) distinguishBy(in row, expressions ...*tree.Bound) {
	for _, expression := range expressions {
		for _, c := range in.inputsOf(expression) {
			if c.of == f {
				f.groups.GroupBy = tree.AppendNew(f.groups.GroupBy, c.Tag)
				f.individual = f.individual || c.Tag == ""
			}
		}
	}
}

// delegate has the nodes apply a comparison of time or value exactly when they search, if they can.
func (p *planner) delegate(f *reference, in row, condition *tree.Bound) (can bool) {
	kind := condition.Op
	x, y := p.estimate(in, condition.Left), p.estimate(in, condition.Right)
	if x.constant != nil {
		kind, x, y = mirrored[kind], y, x
	}
	value, known := y.number()
	if !known || x.of != f || x.sealed {
		return false
	}
	if x.Name == tree.ColumnValue && f.groups.Comparison == 0 {
		f.groups.Comparison, f.groups.Constant = comparisons[kind], value
		return f.groups.Comparison != 0
	}
	return x.isSampleTime() && mirrored[kind] != "" && x.unit == y.unit && y.offset.From == y.offset.To
}

// search returns a part of a selection that has its newest samples of each group, and all that tie with them.
func (p *planner) search(t *Table, within Selection, groups wire.Aggregate, samples int) Selection {
	if len(within.periods) != 1 || p.failure != nil || p.Search == nil {
		return within
	}
	groups.Select = within.Reads(t.Metric)[0]
	groups.GroupBy = slices.DeleteFunc(slices.Sorted(slices.Values(groups.GroupBy)), func(tag string) bool {
		return slices.ContainsFunc(within.tags, func(m wire.Match) bool { return m.Key == tag && len(m.Values) == 1 })
	})
	request := wire.Newest{Groups: groups, Samples: samples, Now: p.Now}
	found, err := p.Search(wire.Request{Newest: &request})
	p.failure = err
	if err != nil || found.Declined != "" {
		return within
	}
	if len(found.Filled) > 0 { // otherwise no other samples can replace deleted ones
		p.searches = append(p.searches, Search{Table: t, request: request, filled: found.Filled})
	}
	var periods []metric.Interval
	for _, times := range found.Periods {
		periods = append(periods, metric.Interval{From: times[0], To: times[1]})
	}
	return within.and(during(periods...))
}

// keepNewest narrows a reference to what an operator needs that keeps the newest rows for each value of keys.
func (p *planner) keepNewest(f *reference, in row, keys []*tree.Bound, rows int) {
	f.distinguishBy(in, keys...)
	if !f.individual && rows > 0 {
		p.narrow()
		f.Selection = p.search(f.table, f.Selection, f.groups, rows)
	}
}

// keepFirstRows examines an operator that may keep only the first rows of each partition in some order.
func (p *planner) keepFirstRows(op *tree.Operator, in row, filter []*tree.Bound) {
	keys, orders, rows := slices.Clone(op.Groups), op.Orders, 1
	switch {
	case op.IsPlainDistinct:
		p.keepLastOfGroups(in, keys, nil)
	case op.Kind == tree.TopN:
		rows = op.RowsMax
	case op.Kind == tree.Windows && len(op.Expressions) > 0:
		call := op.Expressions[0]
		keys, orders, rows = slices.Clone(call.Partitions), call.Orders, rankMax(op, len(in), filter)
	}
	for _, order := range orders {
		if e := p.estimate(in, order.Key); e.isSampleTime() && order.Descending {
			p.keepNewest(e.of, in, keys, rows)
			return
		}
		keys = append(keys, order.Key)
	}
}

// rankMax returns a bound on the ranks that pass the filter after a window, or 0 if it computes anything else.
func rankMax(window *tree.Operator, column int, filter []*tree.Bound) int {
	call := window.Expressions[0]
	isRank := call.Op == tree.OpRowNumber || call.Op == tree.OpRank
	if !isRank || len(window.Expressions) > 1 || len(call.ArgOrders) > 0 {
		return 0
	}
	for _, c := range requirements(filter...) {
		isUpperBound := c.Op == tree.OpEqual || c.Op.IsLess()
		if isUpperBound && c.Left.Index == column {
			return c.Right.Value.Int()
		}
	}
	return 0
}

// keepLastOfGroups examines an aggregation, all of whose calls may depend only on the newest samples of a group.
// Without calls it only lists the groups, which pushdown does for less than a search.
func (p *planner) keepLastOfGroups(in row, keys, calls []*tree.Bound) {
	for _, f := range in.references() {
		needsOlder := func(call *tree.Bound) bool { return !p.takesNewest(f, in, call) }
		if len(calls) > 0 && !slices.ContainsFunc(calls, needsOlder) {
			p.keepNewest(f, in, keys, 1)
		}
		f.individual = true
	}
}

// takesNewest reports whether a call is max(time), arg_max(value, time) or last(value ORDER BY time).
func (p *planner) takesNewest(f *reference, in row, call *tree.Bound) bool {
	name, arguments := cmp.Or(tree.Synonyms[call.Name], call.Name), call.Args
	if len(arguments) == 0 || call.Filter != tree.Absent {
		return false
	}
	order := arguments[len(arguments)-1]
	if order.Name == "create_sort_key" && len(order.Args) == 2 {
		direction, _, _ := strings.Cut(order.Arg(1).Value.Text(), " ")
		name, order = name+" "+direction, order.Arg(0)
	}
	result, time := p.estimate(in, arguments[0]), p.estimate(in, order)
	return slices.Contains([]string{"max", "arg_max", "arg_max_null ASC", "arg_min_null DESC"}, name) &&
		time.of == f && time.isSampleTime() && result.of == f &&
		(result.Name == tree.ColumnValue || result.isSampleTime())
}

// keepNearest narrows the right side of an ASOF JOIN. Before the times of the left, it needs only the newest samples.
func (p *planner) keepNearest(both, dropped row, conditions []*tree.Bound) {
	at := slices.IndexFunc(conditions, func(c *tree.Bound) bool { return c.Op.IsGreater() })
	if at < 0 {
		return
	}
	p.filter(both, dropped, slices.Concat(conditions[:at], conditions[at+1:]))
	p.narrow()
	x, y := p.estimate(both, conditions[at].Left), p.estimate(both, conditions[at].Right)
	if !y.isSampleTime() || y.of.individual {
		return
	}
	f := y.of
	if later := f.comparing(y, tree.OpGreaterOrEqual, x); len(later.periods) > 0 {
		earlier := f.and(during(timesWhere(tree.OpLess, metric.Interval{To: later.periods[0].From})))
		f.Selection = f.and(later.or(p.search(f.table, earlier, f.groups, 1)))
	}
}
