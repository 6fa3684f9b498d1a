package duck

import (
	"fmt"
	"slices"
	"strings"

	"github.com/duckdb/duckdb-go/v2/mapping"

	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

// lineage holds what only DuckDB's binder knows of a statement: the types that its calls receive, and where the values
// of its columns come from.
type lineage struct {
	result []origin     // of the statement's columns
	calls  map[int]bool // by byte offset: whether a call of sum, avg or AT TIME ZONE must be replaced
	summed map[int]bool // the offsets of doubles that are arguments of sum or avg
	mixed  bool         // one call stands for several, as with COLUMNS(*), and only some must be replaced

	tables     map[int][]origin  // the columns of the plan's operators, by table index
	correlated []origin          // the outer columns that the current subquery reads
	generators map[string]origin // table functions with constant arguments, by generatorKey
	parameter  origin            // of the current lambda

	originOf func(expression node) origin
	boundsOf func(aggregateCall node) origin // of its columns time and window_end
	// zoneless has the offsets of the casts to PostgreSQL's timestamp. It is nil in DuckDB's dialect.
	zoneless map[int]bool
}

const (
	messageNoPlan = "this statement cannot be analyzed, so its local times could be taken for UTC; simplify it, or " +
		"convert them in a statement of their own"
	messageMixedColumns = "a function over COLUMNS has arguments of different kinds, so AT TIME ZONE could shift the " +
		"wrong way; call it for each column"
)

// trace sets the lineage of r.sql, whose tree is parsed, if anything depends on it.
func (r *run) trace(parsed node) {
	r.lineage = newLineage()
	needed := r.localStarts || len(parsed.find(isSum))+len(parsed.find(convertsZone)) > 0
	if r.dialect == statement.PostgreSQL {
		r.lineage.zoneless = map[int]bool{}
		for _, cast := range parsed.find(func(n node) bool { return castsTo(n, plainTimestamps...) }) {
			r.lineage.zoneless[cast.number(keyQueryLocation)] = true
			needed = true
		}
	}
	if !needed {
		return
	}
	if len(parsed.find(comparesLocalWithOffset)) > 0 {
		r.reject(messageLocalBound)
	}
	plan, err := r.plan(r.sql, parsed, affectsTimes)
	if err != nil {
		r.reportUntraced(parsed, convertsZone, messageNoPlan)
		return
	}
	parsed.walk(func(n node) {
		if call := n.child(keyFunction); len(call.find(convertsZone)) > 0 {
			r.traceGenerator(call)
		}
	})
	r.lineage.result = r.lineage.operator(plan)
	r.lineage.markInsideCasts(parsed)
	if r.lineage.mixed {
		r.reportUntraced(parsed, isAtTimeZone, messageMixedColumns)
	}
}

// reportUntraced rejects a statement without a complete lineage if it has a conversion that needs one. Otherwise only
// the last digits of its sums depend on it.
func (r *run) reportUntraced(parsed node, needsLineage func(node) bool, message string) {
	if parsed.contains(needsLineage) {
		r.reject(message)
	} else if parsed.contains(isSum) {
		r.warn(warningInexact)
	}
}

// affectsTimes reports whether the origin of a time depends on an expression in a way that its value does not show.
func affectsTimes(n node) bool {
	return convertsZone(n) || castsTo(n, plainTimestamps...) || epochUnits[n.text(keyFunctionName)] > 0
}

func newLineage() *lineage {
	l := &lineage{
		calls: map[int]bool{}, summed: map[int]bool{}, tables: map[int][]origin{}, generators: map[string]origin{},
	}
	l.originOf = l.expression
	l.boundsOf = func(node) origin { return fromUTC }
	return l
}

// traceGenerator records the origin of a call of range, generate_series or unnest in FROM. A plan has only the values
// of constant arguments, so the call is planned again as an expression. That fails for all other calls.
func (r *run) traceGenerator(call node) {
	sql, err := r.renderer.expression(call)
	if err != nil {
		return
	}
	sql = "SELECT " + sql + " FROM " + sql
	parsed, err := r.db.parse(sql)
	if err != nil {
		return
	}
	plan, err := r.plan(sql, parsed, affectsTimes)
	if err != nil {
		return
	}
	for _, get := range plan.find(func(n node) bool { return n.text(keyType) == "LOGICAL_GET" }) {
		r.lineage.generators[generatorKey(get)] = originAt(newLineage().operator(plan), 0)
	}
}

func generatorKey(get node) string { return fmt.Sprint(get[keyName], get[keyParameters]) }

// operator records the columns that an operator of the plan and its inputs define, and returns those of a query.
func (l *lineage) operator(op node) []origin {
	inputs := l.inputs(op)
	var columns []origin
	if len(inputs) > 0 {
		columns = inputs[len(inputs)-1]
	}
	l.expressions([]any{op[keyConditions], op[keyCondition]})
	values := l.expressions(op[keyExpressions])
	switch op.text(keyType) {
	case "LOGICAL_PROJECTION":
		columns = values
	case "LOGICAL_GET":
		columns = l.tableFunction(op, columns)
	case "LOGICAL_CTE_REF":
		columns = l.tables[op.number(keyCTEIndex)]
	case "LOGICAL_DELIM_GET":
		columns = l.correlated
	case "LOGICAL_UNION", "LOGICAL_RECURSIVE_CTE":
		columns = union(inputs)
	case "LOGICAL_EXCEPT", "LOGICAL_INTERSECT":
		columns = inputs[0]
	case "LOGICAL_EXPRESSION_GET":
		columns = union(slices.Collect(slices.Chunk(values, max(1, len(op.list("expr_types"))))))
	case "LOGICAL_AGGREGATE_AND_GROUP_BY":
		l.tables[op.number("group_index")] = l.expressions(op[keyGroups])
		l.tables[op.number("aggregate_index")] = values
	case "LOGICAL_WINDOW":
		l.tables[op.number("window_index")] = values
	case "LOGICAL_UNNEST":
		l.tables[op.number("unnest_index")] = values
	case "LOGICAL_PIVOT": // its input has the groups, a list for each aggregate, and a list of names
		pivot := op.child("bound_pivot")
		groups := pivot.number("group_count")
		aggregates := slices.Repeat(columns[groups:len(columns)-1], len(pivot.list("pivot_values")))
		l.tables[op.number("pivot_index")] = slices.Concat(columns[:groups], aggregates)
	}
	l.tables[op.number(keyTableIndex)] = columns
	return columns
}

// inputs traces the children of an operator. In CTEs and correlated subqueries the second child reads the first.
func (l *lineage) inputs(op node) (inputs [][]origin) {
	outer := l.correlated
	for i, child := range nodes(op.list(keyChildren)) {
		if i == 1 && strings.HasSuffix(op.text(keyType), "_CTE") {
			l.tables[op.number(keyTableIndex)] = inputs[0]
		}
		if i == 1 && op.text(keyType) == "LOGICAL_DELIM_JOIN" {
			l.correlated = l.expressions(op[keyDuplicateEliminatedColumns])
		}
		inputs = append(inputs, l.operator(child))
	}
	l.correlated = outer
	return inputs
}

// tableFunction returns the columns that a plan reads from a table function.
func (l *lineage) tableFunction(get node, arguments []origin) (columns []origin) {
	name, t := get.text(keyName), tableOf(get)
	hasSamples := t.kind == kindSamples || t.kind == kindPromQL
	for _, c := range nodes(get.list(keyColumnIndexes)) {
		from := originAt(arguments, 0) | l.generators[generatorKey(get)]
		switch i := c.number(keyIndex); {
		case hasSamples && i == 0:
			from = fromUTC
		case isWindowBound(t, i) && t.columns[i].name == columnLocalStart:
			from = fromLocal
		case isWindowBound(t, i):
			from = l.boundsOf(get)
		case name != "generate_series" && len(arguments) == 0:
			from |= fromFloat | fromBigint
		}
		columns = append(columns, from)
	}
	return columns
}

// isWindowBound reports whether a column of a table is a time of aggregate().
func isWindowBound(t *table, column int) bool {
	return t.kind == aggregateFunction && column >= 0 && column < len(t.columns) &&
		t.columns[column].kind == mapping.TypeTimestamp
}

// mark records whether the call from which an expression of the plan was bound must be replaced.
func (l *lineage) mark(expression node, replace bool) {
	offset := offsetOf(expression)
	if offset < 0 {
		return
	}
	if before, seen := l.calls[offset]; seen && before != replace {
		l.mixed = true
		replace = false
	}
	l.calls[offset] = replace
}

// groupedItems maps the offsets of the numbers and aliases in GROUP BY to those of the select items that they name.
func groupedItems(parsed node) map[int]int {
	offsets := map[int]int{}
	parsed.walk(func(query node) {
		for _, group := range nodes(query.list(keyGroupExpressions)) {
			for i, item := range nodes(query.list(keySelectList)) {
				isAlias := func(n node) bool { return sameName(lastName(n), item.text(keyAlias)) }
				// A column takes precedence over an alias.
				named := len(group.list(keyColumnNames)) == 1 && isAlias(group) && len(item.find(isAlias)) == 0
				at := item.number(keyQueryLocation)
				if at >= 0 && (named || group.child(keyValue).number(keyValue) == i+1) {
					offsets[group.number(keyQueryLocation)] = at
				}
			}
		}
	})
	return offsets
}

// markInsideCasts passes the mark of a cast to its operand. The binder drops a cast that keeps the type, and gives its
// offset to the operand.
func (l *lineage) markInsideCasts(parsed node) {
	for _, cast := range parsed.find(func(n node) bool { return n.text(keyClass) == "CAST" }) {
		operand := cast.child(keyChild).number(keyQueryLocation)
		if replace, bound := l.calls[cast.number(keyQueryLocation)]; bound && operand >= 0 {
			l.calls[operand] = replace
		}
	}
}

// marked returns those calls of the statement that must be replaced. A sum whose offset the binder dropped is
// recognized by its argument.
func (l *lineage) marked(parsed node, isCall func(node) bool) (calls []node) {
	decide(parsed, isCall, func(call node) (replace, bound bool) {
		if replace, bound = l.calls[call.number(keyQueryLocation)]; bound {
			return replace, true
		}
		return true, isSum(call) && l.summed[call.item(keyChildren, 0).number(keyQueryLocation)]
	}, func(call node, replace bool) {
		if replace {
			calls = append(calls, call)
		}
	})
	return calls
}

// decide passes to use what lookup knows of each matching expression. DuckDB binds an expression only once if GROUP BY
// or ORDER BY repeats it, so one that is not bound follows those of the same SELECT that are written like it.
func decide[T any](query node, matches func(node) bool, lookup func(node) (_ T, bound bool), use func(node, T)) {
	var unbound []node
	var visit func(node)
	bySpelling := map[string]T{}
	visit = func(n node) {
		if n.text(keyType) == typeSelect {
			decide(n, matches, lookup, use)
			return
		}
		n.each(visit)
		if !matches(n) {
			return
		}
		if decision, bound := lookup(n); bound {
			bySpelling[spelling(n)] = decision
			use(n, decision)
		} else {
			unbound = append(unbound, n)
		}
	}
	query.each(visit)
	for _, n := range unbound {
		if decision, found := bySpelling[spelling(n)]; found {
			use(n, decision)
		}
	}
}

// spelling identifies an expression regardless of its position, aliases, table names and case.
func spelling(expression node) string {
	var parts []any
	expression.walk(func(n node) {
		path := n.list(keyColumnNames)
		parts = append(parts, n.text(keyType), n[keyID], n["type_name"], n[keyFunctionName], n[keyValue],
			path[max(0, len(path)-1):])
	})
	return strings.ToLower(fmt.Sprint(parts))
}
