package duck

import (
	"cmp"
	"slices"
	"strings"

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
func (t row) inputsOf(n node) (inputs []input) {
	if n.text(keyType) == "BOUND_REF" {
		return t.at(n.number(keyIndex)).inputs
	}
	if opaque[n.text(keyName)] || n.text(keyType) == "BOUND_COLUMN_REF" {
		for _, f := range t.references() {
			f.individual = true
		}
	}
	n.each(func(operand node) { inputs = appendNew(inputs, t.inputsOf(operand)...) })
	return inputs
}

// distinguishBy splits the groups so that expressions have the same value for all samples of each.
func (f *reference) distinguishBy(in row, expressions ...node) {
	for _, expression := range expressions {
		for _, c := range in.inputsOf(expression) {
			if c.of == f {
				f.groups.GroupBy = appendNew(f.groups.GroupBy, c.tag)
				f.individual = f.individual || c.tag == ""
			}
		}
	}
}

// delegate has the nodes apply a comparison of time or value exactly when they search, if they can.
func (p *planner) delegate(f *reference, in row, condition node) (can bool) {
	kind := condition.text(keyType)
	x, y := p.estimate(in, condition.child(keyLeft)), p.estimate(in, condition.child(keyRight))
	if x.constant != nil {
		kind, x, y = mirrored[kind], y, x
	}
	value, known := y.number()
	if !known || x.of != f || x.sealed {
		return false
	}
	if x.name == columnValue && f.groups.Comparison == 0 {
		f.groups.Comparison, f.groups.Constant = comparisons[kind], value
		return f.groups.Comparison != 0
	}
	return x.isSampleTime() && mirrored[kind] != "" && x.unit == y.unit && y.offset.From == y.offset.To
}

// search returns a part of a selection that has its newest samples of each group, and all that tie with them.
func (p *planner) search(t *table, within selection, groups wire.Aggregate, samples int) selection {
	if len(within.periods) != 1 || p.failure != nil || !p.run.maySearch {
		return within
	}
	groups.Select = within.reads(t.metric)[0]
	groups.GroupBy = slices.DeleteFunc(slices.Sorted(slices.Values(groups.GroupBy)), func(tag string) bool {
		return slices.ContainsFunc(within.tags, func(m wire.Match) bool { return m.Key == tag && len(m.Values) == 1 })
	})
	request := wire.Newest{Groups: groups, Samples: samples, Now: p.run.now}
	found, err := p.run.do(wire.Request{Newest: &request})
	p.failure = err
	if err != nil || found.Declined != "" {
		return within
	}
	if len(found.Filled) > 0 { // otherwise no other samples can replace deleted ones
		p.searches = append(p.searches, search{table: t, request: request, filled: found.Filled})
	}
	var periods []metric.Interval
	for _, times := range found.Periods {
		periods = append(periods, metric.Interval{From: times[0], To: times[1]})
	}
	return within.and(during(periods...))
}

// keepNewest narrows a reference to what an operator needs that keeps the newest rows for each value of keys.
func (p *planner) keepNewest(f *reference, in row, keys []node, rows int) {
	f.distinguishBy(in, keys...)
	if !f.individual && rows > 0 {
		p.narrow()
		f.selection = p.search(f.table, f.selection, f.groups, rows)
	}
}

// keepFirstRows examines an operator that may keep only the first rows of each partition in some order.
func (p *planner) keepFirstRows(op node, in row) {
	keys, orders, rows := nodes(op.list("distinct_targets")), op.child("order_by").list(keyOrders), 1
	switch cmp.Or(op.text("distinct_type"), op.text(keyType)) {
	case "DISTINCT":
		p.keepLastOfGroups(in, keys, nil)
	case "LOGICAL_TOP_N":
		orders, rows = op.list(keyOrders), op.number(keyLimit)+op.number(keyOffset)
	case "LOGICAL_WINDOW":
		call := op.item(keyExpressions, 0)
		keys, orders, rows = nodes(call.list("partitions")), call.list(keyOrders), rankMax(op, len(in))
	}
	for _, order := range nodes(orders) {
		if e := p.estimate(in, order.child(keyExpression)); e.isSampleTime() && order.text(keyType) == "DESCENDING" {
			p.keepNewest(e.of, in, keys, rows)
			return
		}
		keys = append(keys, order.child(keyExpression))
	}
}

// filteredBy is the key under which an operator has the conditions of the filter that follows it.
const filteredBy = "filtered_by"

// rankMax returns a bound on the ranks that pass the filter after a window, or 0 if it computes anything else.
func rankMax(window node, column int) int {
	call := window.item(keyExpressions, 0)
	isRank := call.text(keyType) == "WINDOW_ROW_NUMBER" || call.text(keyType) == "WINDOW_RANK"
	if !isRank || len(window.list(keyExpressions)) > 1 || len(call.list(keyArgOrders)) > 0 {
		return 0
	}
	for _, c := range requirements(nodes(window.list(filteredBy))...) {
		isUpperBound := c.text(keyType) == compareEqual || strings.HasPrefix(c.text(keyType), compareLess)
		if isUpperBound && c.child(keyLeft).number(keyIndex) == column {
			return c.child(keyRight).child(keyValue).number(keyValue)
		}
	}
	return 0
}

// keepLastOfGroups examines an aggregation, all of whose calls may depend only on the newest samples of a group.
// Without calls it only lists the groups, which pushdown does for less than a search.
func (p *planner) keepLastOfGroups(in row, keys, calls []node) {
	for _, f := range in.references() {
		needsOlder := func(call node) bool { return !p.takesNewest(f, in, call) }
		if len(calls) > 0 && !slices.ContainsFunc(calls, needsOlder) {
			p.keepNewest(f, in, keys, 1)
		}
		f.individual = true
	}
}

// takesNewest reports whether a call is max(time), arg_max(value, time) or last(value ORDER BY time).
func (p *planner) takesNewest(f *reference, in row, call node) bool {
	name, arguments := cmp.Or(synonyms[call.text(keyName)], call.text(keyName)), nodes(call.list(keyChildren))
	if len(arguments) == 0 || call[keyFilter] != nil {
		return false
	}
	order := arguments[len(arguments)-1]
	if order.text(keyName) == "create_sort_key" && len(order.list(keyChildren)) == 2 {
		direction, _, _ := strings.Cut(order.item(keyChildren, 1).child(keyValue).text(keyValue), " ")
		name, order = name+" "+direction, order.item(keyChildren, 0)
	}
	result, time := p.estimate(in, arguments[0]), p.estimate(in, order)
	return slices.Contains([]string{"max", "arg_max", "arg_max_null ASC", "arg_min_null DESC"}, name) &&
		time.of == f && time.isSampleTime() && result.of == f && (result.name == columnValue || result.isSampleTime())
}

// keepNearest narrows the right side of an ASOF JOIN. Before the times of the left, it needs only the newest samples.
func (p *planner) keepNearest(both, dropped row, conditions []node) {
	at := slices.IndexFunc(conditions, func(c node) bool { return strings.HasPrefix(c.text(keyType), compareGreater) })
	if at < 0 {
		return
	}
	p.filter(both, dropped, slices.Concat(conditions[:at], conditions[at+1:]))
	p.narrow()
	x, y := p.estimate(both, conditions[at].child(keyLeft)), p.estimate(both, conditions[at].child(keyRight))
	if !y.isSampleTime() || y.of.individual {
		return
	}
	f := y.of
	if later := f.comparing(y, compareGreaterOrEqual, x); len(later.periods) > 0 {
		earlier := f.and(during(timesWhere(compareLess, metric.Interval{To: later.periods[0].From})))
		f.selection = f.and(later.or(p.search(f.table, earlier, f.groups, 1)))
	}
}
