package duck

import (
	"fmt"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/sql/wire"
)

// impliedBounds has the times of each table that can affect a statement's result. Without them a statement would read
// every day, and so need the archive for a result about recent ones. DuckDB's optimizer moves conditions through
// subqueries, WITH clauses, groups and unions, so the bounds are read from the filters of its plan.
type impliedBounds struct {
	scans map[string][]*period // by the table function of a metric
	links []link
}

// link says that a join drops the rows of one table unless they match the time of another.
type link struct{ from, to *period }

// obscuringOptimizers turn IN into a join, and drop columns from the output of filters and joins.
const obscuringOptimizers = "in_clause,column_lifetime"

// findBounds sets the implied bounds of r.sql, whose tree is parsed.
func (r *run) findBounds(parsed node) error {
	filters := func(n node) bool { return n["where_clause"] != nil || n["having"] != nil || n["condition"] != nil }
	if len(r.tables) == 0 || len(parsed.find(filters)) == 0 || r.hasPlainBounds(parsed.top()) {
		return nil
	}
	if err := r.db.exec("SET disabled_optimizers = " + quoteString(obscuringOptimizers)); err != nil {
		return err
	}
	// Without a plan there are no bounds. If the statement is invalid, running it reports why.
	plan, _ := r.db.queryTree("json_serialize_plan(" + quoteString(r.sql) + ", optimize := true)")
	r.implied.scans = map[string][]*period{}
	for _, t := range r.tables {
		r.implied.scans[t.function] = nil
	}
	r.implied.operator(plan.item("plans", 0))
	r.implied.followLinks()
	return r.db.exec("SET disabled_optimizers = ''")
}

// hasPlainBounds reports whether a statement reads one metric directly, and its conditions use time only in comparisons
// with constants. The syntax tree then has all of its bounds.
func (r *run) hasPlainBounds(query node) bool {
	from := query.child("from_table")
	columns := r.columns[from.text("table_name")]
	if columns == nil || query["having"] != nil || query["qualify"] != nil || query.has("SUBQUERY") ||
		len(withNames(query))+len(from.list("column_name_alias")) > 0 {
		return false
	}
	p := &pushdown{constants: r.constants, columns: columns, from: from, table: aliasOf(from)}
	p.visitCondition(query.child("where_clause"))
	return p.obstacle == "" && p.request.Window == 0 // a window comes from a condition on a bucket
}

// limit omits the times that no scan of a table needs.
func (b *impliedBounds) limit(read *wire.Select, t *table) {
	if len(b.scans[t.function]) == 0 {
		return
	}
	needed := never
	for _, scan := range b.scans[t.function] {
		needed = needed.or(*scan)
	}
	read.From, read.To = max(read.From, needed.from), min(read.To, needed.to)
}

// operator examines a subtree of the plan. It returns its columns, or nil if a filter on them says nothing about the
// samples that are needed, as above a LIMIT or a window function.
func (b *impliedBounds) operator(op node) (columns row) {
	inputs := make([]row, max(1, len(op.list("children"))))
	for i, child := range nodes(op.list("children")) {
		inputs[i] = b.operator(child)
	}
	switch op.text("type") {
	case "LOGICAL_GET":
		return b.table(op)
	case "LOGICAL_PROJECTION":
		for _, expression := range nodes(op.list("expressions")) {
			columns = append(columns, inputs[0].estimate(expression))
		}
	case "LOGICAL_FILTER":
		for _, c := range inputs[0] {
			if c.scan != nil {
				*c.scan = c.scan.and(filter{row: inputs[0], scan: c.scan}.allOf(op.list("expressions")))
			}
		}
		return inputs[0]
	case "LOGICAL_COMPARISON_JOIN":
		return b.join(op, inputs[0], inputs[1])
	}
	return columns
}

func (b *impliedBounds) table(get node) row {
	call := fmt.Sprintf("%s(%d)", get.text("name"), get.item("parameters", 0).number("value"))
	others, isMetric := b.scans[call]
	if !isMetric {
		return nil
	}
	scan := always
	b.scans[call] = append(others, &scan)
	columns := make(row, len(get.list("column_indexes")))
	for i, c := range nodes(get.list("column_indexes")) {
		if c.number("index") == 0 {
			columns[i] = estimate{scan: &scan, unit: 1}
		}
	}
	return columns
}

// join links equal times. DuckDB does so only for bounds on the plain column, which now() - INTERVAL 1 DAY is not.
func (b *impliedBounds) join(op node, left, right row) row {
	kind := op.text("join_type")
	if !slices.Contains([]string{"INNER", "LEFT", "RIGHT"}, kind) || len(left) == 0 || len(right) == 0 {
		return nil
	}
	for _, c := range nodes(op.list("conditions")) {
		x, y := left.estimate(c.child("left")), right.estimate(c.child("right"))
		if c.text("comparison") != "COMPARE_EQUAL" || !x.isExact() || !y.isExact() {
			continue
		}
		if kind != "RIGHT" {
			b.links = append(b.links, link{from: x.scan, to: y.scan})
		}
		if kind != "LEFT" {
			b.links = append(b.links, link{from: y.scan, to: x.scan})
		}
	}
	return slices.Concat(left, right)
}

func (b *impliedBounds) followLinks() {
	for range b.links {
		for _, l := range b.links {
			*l.to = l.to.and(*l.from)
		}
	}
}
