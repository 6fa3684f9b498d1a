package duck

import (
	"github.com/duckdb/duckdb-go/v2/mapping"

	"github.com/raftmetrics/raftmetrics/adapters/sql/pushdown"
	"github.com/raftmetrics/raftmetrics/adapters/sql/tree"
)

// lineage holds what only DuckDB's binder knows of a statement: the types that its calls receive, and where the values
// of its columns come from.
type lineage struct {
	plan   *tree.Plan   // nil if nothing depends on it, or if there is none
	result []origin     // of the statement's columns
	calls  map[int]bool // by byte offset: whether a call of sum, avg or AT TIME ZONE must be replaced
	summed map[int]bool // the offsets of doubles that are arguments of sum or avg
	mixed  bool         // one call stands for several, as with COLUMNS(*), and only some must be replaced

	flow       tree.Flow[origin]
	generators map[string]origin // table functions with constant arguments, by generatorKey
	parameter  origin            // of the current lambda

	// zoneless has the offsets of the casts to PostgreSQL's timestamp. It is nil in DuckDB's dialect.
	zoneless map[int]bool
}

const (
	messageNoPlan = "this statement cannot be analyzed, so its local times could be taken for UTC; simplify it, or " +
		"convert them in a statement of their own"
	messageMixedColumns = "a function over COLUMNS has arguments of different kinds, so AT TIME ZONE could shift the " +
		"wrong way; call it for each column"
)

// trace sets the lineage of the statement, if anything depends on it.
func (r *run) trace() error {
	parsed := r.stmt.Root
	r.lineage = newLineage(r.tables)
	needed := r.tables.localStarts || parsed.Contains(isSum) || parsed.Contains(convertsZone)
	if r.postgres != nil {
		r.lineage.zoneless = map[int]bool{}
		for _, cast := range parsed.Find(func(n *tree.Node) bool { return n.CastsTo(tree.PlainTimestamps...) }) {
			r.lineage.zoneless[cast.Offset()] = true
			needed = true
		}
	}
	if !needed {
		return nil
	}
	plan, err := r.tables.plan(r.stmt.SQL(), parsed, affectsTimes)
	if err != nil {
		r.reportUntraced(parsed, convertsZone, messageNoPlan)
		return nil //nolint:nilerr // it is reported if it matters
	}
	parsed.Walk(func(n *tree.Node) {
		if call := n.TableCall(); call.Contains(convertsZone) {
			r.traceGenerator(call)
		}
	})
	r.lineage.plan = plan
	r.lineage.result = r.lineage.flow.Run(plan)
	r.lineage.markInsideCasts(parsed)
	if r.lineage.mixed {
		r.reportUntraced(parsed, tree.IsAtTimeZone, messageMixedColumns)
	}
	return nil
}

// reportUntraced rejects a statement without a complete lineage if it has a conversion that needs one. Otherwise only
// the last digits of its sums depend on it.
func (r *run) reportUntraced(parsed *tree.Node, needsLineage func(*tree.Node) bool, message string) {
	if parsed.Contains(needsLineage) {
		r.notices.reject(message)
	} else if parsed.Contains(isSum) {
		r.notices.warn(warningInexact)
	}
}

// affectsTimes reports whether the origin of a time depends on an expression in a way that its value does not show.
func affectsTimes(n *tree.Node) bool {
	return convertsZone(n) || n.CastsTo(tree.PlainTimestamps...) || pushdown.EpochUnits[n.FunctionName()] > 0
}

func newLineage(tables *tableSet) *lineage {
	l := &lineage{calls: map[int]bool{}, summed: map[int]bool{}, generators: map[string]origin{}}
	l.flow.Expression = l.expression
	l.flow.Source = func(get *tree.Operator, column int, input []origin) origin {
		if from, isTime := tables.tableOf(get).originOfTime(column, fromUTC); isTime {
			return from
		}
		return tree.ItemAt(input, 0) | l.generators[generatorKey(get)]
	}
	return l
}

// traceGenerator records the origin of a call of range, generate_series or unnest in FROM. A plan has only the values
// of constant arguments, so the call is planned again as an expression. That fails for all other calls.
func (r *run) traceGenerator(call *tree.Node) {
	sql, err := r.stmt.ExpressionSQL(call)
	if err != nil {
		return
	}
	sql = "SELECT " + sql + " FROM " + sql
	parsed, err := r.stmt.Parse(sql)
	if err != nil {
		return
	}
	plan, err := r.tables.plan(sql, parsed, affectsTimes)
	if err != nil {
		return
	}
	plan.Walk(func(op *tree.Operator) {
		if op.Kind == tree.Get {
			r.lineage.generators[generatorKey(op)] = tree.ItemAt(newLineage(r.tables).flow.Run(plan), 0)
		}
	})
}

func generatorKey(get *tree.Operator) string { return get.Function + get.Arguments.String() }

// originOfTime returns the origin of a column that is a time of a table. bounds is that of the windows of aggregate().
func (t *table) originOfTime(column int, bounds origin) (from origin, isTime bool) {
	switch {
	case (t.kind == kindSamples || t.kind == kindPromQL) && column == 0:
		return fromUTC, true
	case isWindowBound(t, column) && t.columns[column].name == columnLocalStart:
		return fromLocal, true
	}
	return bounds, isWindowBound(t, column)
}

// isWindowBound reports whether a column of a table is a time of aggregate().
func isWindowBound(t *table, column int) bool {
	return t.kind == aggregateFunction && column >= 0 && column < len(t.columns) &&
		t.columns[column].kind == mapping.TypeTimestamp
}

// mark records whether the call from which an expression of the plan was bound must be replaced.
func (l *lineage) mark(expression *tree.Bound, replace bool) {
	offset := expression.Offset
	if offset < 0 {
		return
	}
	if before, seen := l.calls[offset]; seen && before != replace {
		l.mixed = true
		replace = false
	}
	l.calls[offset] = replace
}

// markInsideCasts passes the mark of a cast to its operand. The binder drops a cast that keeps the type, and gives its
// offset to the operand.
func (l *lineage) markInsideCasts(parsed *tree.Node) {
	for _, cast := range parsed.Find(tree.OfKind(tree.KindCast)) {
		operand := cast.Operand().Offset()
		if replace, bound := l.calls[cast.Offset()]; bound && operand >= 0 {
			l.calls[operand] = replace
		}
	}
}

// marked returns those calls of the statement that must be replaced. A sum whose offset the binder dropped is
// recognized by its argument.
func (l *lineage) marked(parsed *tree.Node, isCall func(*tree.Node) bool) (calls []*tree.Node) {
	tree.Decide(parsed, isCall, func(call *tree.Node) (replace, bound bool) {
		if replace, bound = l.calls[call.Offset()]; bound {
			return replace, true
		}
		return true, isSum(call) && l.summed[call.Arg(0).Offset()]
	}, func(call *tree.Node, replace bool) {
		if replace {
			calls = append(calls, call)
		}
	})
	return calls
}
