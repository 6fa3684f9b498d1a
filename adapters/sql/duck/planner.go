package duck

import (
	"cmp"
	"encoding/json"
	"slices"
	"strconv"
)

// planner finds the samples that can affect a statement's result, in DuckDB's optimized plan. DuckDB still evaluates
// the whole statement, so it suffices that none of them is missing.
type planner struct {
	run        *run
	zoneOffset float64 // the most by which the session's time zone can differ from UTC

	references []*reference
	filters    []filter
	ctes       map[int]row // by table index
	correlated row         // the outer columns that the current subquery reads
	searches   []search
	failure    error
}

// reference is a scan of a metric in the plan.
type reference struct {
	selection // the samples that it needs
	grouping
	table    *table
	subquery *reference // one with whose times its own are compared
}

// filter is a condition without which a sample of target affects nothing.
type filter struct {
	target    *reference
	in        row
	condition node
}

// row has the output columns of an operator. It is empty if their number is unknown.
type row []estimate

func (t row) at(i int) estimate {
	if i < 0 || i >= len(t) {
		return estimate{}
	}
	return t[i]
}

// sealed returns the columns of an operator whose rows depend on other rows of its input.
func (t row) sealed() row {
	t = slices.Clone(t)
	for i := range t {
		t[i].sealed, t[i].inputs = true, nil
	}
	return t
}

// mapped applies the projection map of a filter or a join, if it has one.
func (t row) mapped(indexes []any) (columns row) {
	if len(indexes) == 0 {
		return t
	}
	for _, index := range indexes {
		columns = append(columns, t.at(node{keyIndex: index}.number(keyIndex)))
	}
	return columns
}

// readBy returns the columns of an operator that reads the row again. That of a recursive CTE is not known yet.
func (t row) readBy(op node) row {
	if width := len(op.list("chunk_types")); width != len(t) {
		return make(row, width)
	}
	return t
}

// references returns those that a condition on the row can narrow.
func (t row) references() (found []*reference) {
	for _, e := range t {
		for _, in := range e.inputs {
			found = appendNew(found, in.of)
		}
	}
	return found
}

func appendNew[T comparable](set []T, items ...T) []T {
	for _, item := range items {
		if !slices.Contains(set, item) {
			set = append(set, item)
		}
	}
	return set
}

// operator examines a subtree of the plan, and returns its columns.
func (p *planner) operator(op node) row {
	in, right := p.children(op)
	expressions := nodes(op.list(keyExpressions))
	switch op.text(keyType) {
	case "LOGICAL_GET":
		return p.get(op)
	case "LOGICAL_PROJECTION":
		return p.project(in, expressions)
	case "LOGICAL_FILTER":
		p.filter(in, in, expressions)
		return in.mapped(op.list("projection_map"))
	case "LOGICAL_CROSS_PRODUCT", "LOGICAL_COMPARISON_JOIN", "LOGICAL_ANY_JOIN", "LOGICAL_DELIM_JOIN", typeAsOfJoin:
		return p.join(op, in, right)
	case "LOGICAL_AGGREGATE_AND_GROUP_BY":
		return p.aggregate(op, in)
	case "LOGICAL_ORDER_BY":
		return in.mapped(op.list("projections"))
	case "LOGICAL_TOP_N", "LOGICAL_LIMIT", "LOGICAL_DISTINCT", "LOGICAL_WINDOW":
		p.keepFirstRows(op, in)
		if len(in) > 0 {
			return append(in.sealed(), make(row, len(expressions))...)
		}
	case "LOGICAL_MATERIALIZED_CTE":
		return right
	case "LOGICAL_CTE_REF":
		return p.ctes[op.number(keyCTEIndex)].readBy(op)
	case "LOGICAL_DELIM_GET":
		return p.correlated.readBy(op)
	case "LOGICAL_EXPRESSION_GET":
		if rows := op.list(keyExpressions); len(rows) == 1 {
			values, _ := rows[0].([]any)
			return p.project(nil, nodes(values))
		}
	case "LOGICAL_UNION":
		return make(row, op.number("column_count"))
	}
	return nil
}

// children examines the inputs of an operator, and returns the first two. The second may read the first.
func (p *planner) children(op node) (left, right row) {
	outer := p.correlated
	for i, child := range nodes(op.list(keyChildren)) {
		if op.text(keyType) == "LOGICAL_FILTER" {
			child[filteredBy] = op[keyExpressions]
		}
		if i > 0 {
			right = p.operator(child)
			continue
		}
		left = p.operator(child)
		switch op.text(keyType) {
		case "LOGICAL_MATERIALIZED_CTE":
			p.ctes[op.number(keyTableIndex)] = left.sealed()
		case "LOGICAL_DELIM_JOIN":
			p.correlated = p.project(left, nodes(op.list(keyDuplicateEliminatedColumns))).sealed()
		}
	}
	p.correlated = outer
	return left, right
}

func (p *planner) get(op node) row {
	isMetric := tableOf(op).kind == kindSamples
	if len(op.list(keyChildren))+len(op.list("projection_ids")) > 0 && !isMetric {
		return nil
	}
	columns := make(row, len(op.list(keyColumnIndexes)))
	if !isMetric {
		return columns
	}
	f := &reference{selection: everything, table: tableOf(op)}
	p.references = append(p.references, f)
	for i, c := range nodes(op.list(keyColumnIndexes)) {
		if index := c.number(keyIndex); index >= 0 && index < len(f.table.columns) {
			columns[i].input = input{of: f, column: f.table.columns[index]}
			columns[i].inputs = []input{columns[i].input}
		}
		if columns[i].name == columnTime {
			columns[i].unit = 1
		}
	}
	return columns
}

func (p *planner) project(in row, expressions []node) (columns row) {
	for _, expression := range expressions {
		e := p.estimate(in, expression)
		e.inputs = in.inputsOf(expression)
		e.sealed = e.sealed || e.constant != nil
		columns = append(columns, e)
	}
	return columns
}

// filter records conditions on a row. dropped has the columns of the inputs whose rows count only if all are true.
func (p *planner) filter(in, dropped row, conditions []node) {
	for _, condition := range requirements(conditions...) {
		for _, f := range in.references() {
			drops := slices.Contains(dropped.references(), f)
			if drops {
				p.filters = append(p.filters, filter{target: f, in: in, condition: condition})
			}
			if !drops || !p.delegate(f, in, condition) {
				f.distinguishBy(in, condition)
			}
		}
	}
}

// roundsMax bounds the joins across which a bound is carried against the order of the plan.
const roundsMax = 8

// narrow applies the filters. One may compare with another reference, which a later one narrows.
func (p *planner) narrow() {
	for range min(len(p.references), roundsMax) {
		for _, f := range p.filters {
			f.target.selection = f.target.and(p.satisfying(f.target, f.in, f.condition))
		}
	}
}

const typeAsOfJoin = "LOGICAL_ASOF_JOIN"

func (p *planner) join(op node, left, right row) row {
	if len(left) == 0 || len(right) == 0 {
		return nil
	}
	both := slices.Concat(left, right)
	conditions := nodes(op.list(keyConditions))
	for _, c := range conditions { // each becomes an expression over both
		c[keyType] = c["comparison"]
		for _, n := range c.child(keyRight).find(func(n node) bool { return n.text(keyType) == "BOUND_REF" }) {
			n[keyIndex] = json.Number(strconv.Itoa(len(left) + n.number(keyIndex)))
		}
	}
	conditions = append(conditions, op.child(keyCondition), op.child(keyPredicate))
	kind := cmp.Or(op.text(keyJoinType), "INNER")
	dropped := map[string]row{"INNER": both, "SEMI": both, "LEFT": right, "ANTI": right, "RIGHT": left}[kind]
	if op.text(keyType) == typeAsOfJoin {
		if (kind != "INNER" && kind != "LEFT") || op[keyPredicate] != nil {
			return nil
		}
		p.keepNearest(both, dropped, conditions)
		right = right.sealed()
	}
	p.filter(both, dropped, conditions)
	left, right = left.mapped(op.list("left_projection_map")), right.mapped(op.list("right_projection_map"))
	switch kind {
	case "INNER", "LEFT", "RIGHT", "FULL":
		return slices.Concat(left, right)
	case "SINGLE":
		return slices.Concat(left, right.sealed())
	case "SEMI", "ANTI":
		return left
	case "MARK":
		return slices.Concat(left, make(row, 1))
	}
	return nil
}

// choosing are the aggregates that return one of the values of their first argument.
var choosing = setOf("min max first last any_value arg_min arg_max min_by max_by")

func (p *planner) aggregate(op node, in row) row {
	groups, calls := nodes(op.list(keyGroups)), nodes(op.list(keyExpressions))
	p.keepLastOfGroups(in, groups, calls)
	columns := p.project(in, groups)
	if len(op.list("grouping_sets")) > 1 {
		columns = columns.sealed()
	}
	results := make(row, len(calls)+len(op.list("grouping_functions")))
	for i, call := range calls {
		if choosing[call.text(keyName)] && typeOf(call) != "LIST" {
			results[i] = p.estimate(in, call.item(keyChildren, 0))
		}
	}
	return append(columns, results.sealed()...)
}
