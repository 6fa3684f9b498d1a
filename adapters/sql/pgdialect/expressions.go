package pgdialect

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/sql/tree"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

// expressions translates what does not depend on types.
func (t *translation) expressions(parsed *tree.Node) error {
	parsed.Walk(t.markOperands)
	return t.stmt.Rewrite(parsed, t.replacementOf)
}

var takesArray = tree.SetOf("unnest pg_any pg_all && @> <@ " + operatorPath + " " + operatorPathText)

// markOperands records at the children of n what their place requires of them.
func (t *translation) markOperands(n *tree.Node) {
	switch name := n.FunctionName(); {
	case n.Kind() == tree.KindCast:
		t.markCast(n, n.Operand())
	case n.Kind() == tree.KindSelect:
		markSeries(n.Items())
		for _, condition := range tree.Conjuncts(n.Where()) {
			if isRow(condition.Operand()) {
				note(condition).required = true
			}
		}
	case n.Kind() == tree.KindTableFunction:
		markTableFunction(n, n.TableCall())
	case name == operatorFieldText:
		tree.As[tree.Call](n).Name = "->>"
	case name == "//":
		n.Each(func(operand *tree.Node) { note(operand).wholeOperand = true })
	case takesArray[name]:
		n.Each(func(operand *tree.Node) { note(operand).arrayOperand = true })
	case name == "quantile_cont" && len(n.ArgOrders()) == 1:
		tree.Wrap(tree.As[tree.Order](n.ArgOrders()[0]).Key, "pg_continuous($1)")
	case tree.AggregateFunctions[name]:
		// The binder drops a cast that keeps DuckDB's type, and would then merge max(value::numeric) with max(value).
		for _, cast := range n.Arg(0).Find(func(n *tree.Node) bool { return n.CastsTo(typeNumeric) }) {
			tree.Wrap(cast, "coalesce($1, NULL)")
		}
	}
}

// looseSign matches the signs in an interval that DuckDB rejects, as in '1 month - 1 day'.
var looseSign = regexp.MustCompile(`(^| )(?:\+ *|(-) +)(\d)`)

func (t *translation) markCast(cast, operand *tree.Node) {
	if cast.CastsTo(tree.PlainTimestamps[1:]...) { // DuckDB does not compare these with a TIMESTAMPTZ
		tree.Wrap(cast, "$1::TIMESTAMP")
	}
	if text := operand.Text(); text != "" && cast.CastsTo("INTERVAL") {
		operand.SetText(looseSign.ReplaceAllString(text, "$1$2$3"))
	}
	switch to := cast.CastType(); {
	case cast.CastsTo("LIST"):
		note(operand).arrayOperand = true
	case cast.CastsTo(typeLimitedText):
		cast.SetCastType(tree.PlainType("VARCHAR"))
		tree.Wrap(cast, fmt.Sprintf("left($1, %d)", to.UserModifier()))
	case cast.CastsTo(typeRoundedInstant):
		cast.SetCastType(tree.PlainType(tree.TypeInstant))
		tree.Wrap(cast, "to_timestamp(round(epoch($1)))")
	case cast.CastsTo("BIGINT") && operand.CastsTo("REGCLASS"):
		tree.Wrap(operand, "pg_table_oid($1)")
	case !tree.IsVariable(operand),
		tree.IsSeries(operand),
		tree.IsParameter(operand) && t.start.Format == statement.Schema:
	case cast.CastsTo("DECIMAL"):
		scale, _ := to.Scale()
		tree.Wrap(operand, fmt.Sprintf("pg_rounded($1, %d)", scale))
	case cast.CastsTo("TIME", "TIMESTAMP_S", "TIMESTAMP_SEC", "TIMESTAMP_MS", "TIMESTAMP_NS"):
		tree.Wrap(operand, "pg_local($1)")
	}
}

// markTableFunction translates a function in FROM. In PostgreSQL it may be a scalar function, and its alias also names
// its only column.
func markTableFunction(item, call *tree.Node) {
	switch name := call.FunctionName(); {
	case name == "promql":
		for i, argument := range call.Args() {
			if i > 0 && looseTime.MatchString(argument.Text()) {
				tree.Wrap(argument, "$1::TIMESTAMPTZ")
			}
		}
		return
	case name == "histogram", name == "histogram_values": // they would count each TIMESTAMPTZ on its own
		for i, argument := range call.Args() {
			if alias := argument.Alias(); alias == "col_name" || (i == 1 && alias == "") {
				tree.Wrap(argument, "pg_local($1)")
			}
		}
		return
	case tree.IsSeries(call) && call.Arg(2).TypeID() == "DECIMAL":
		tree.Wrap(call, "unnest($1)")
	case tree.IsSeries(call), name == "unnest", IsMacro("pg_rows_" + name):
	case IsMacro(name) && !strings.Contains(library().macros[name].sql, " AS TABLE"), name == "current_setting":
		tree.Wrap(call, "unnest([$1])")
	default:
		return
	}
	if item.Alias() != "" && len(item.ColumnAliases()) == 0 {
		tree.As[tree.FromItem](item).ColumnAliases = []string{item.Alias()}
	}
}

// replacementOf is the tree.Rewriter of expressions.
func (t *translation) replacementOf(n *tree.Node) (sql string, arguments []*tree.Node) {
	operand := n.Operand()
	switch cast := "::" + strings.ToLower(n.CastType().UserName()); {
	case notesOf(n).respelled != "":
		return notesOf(n).respelled, nil
	case notesOf(n).countedInstead != "":
		return t.countOfRows(n)
	case IsMacro(cast) && (operand.Text() != "" || tree.IsParameter(operand)):
		return callOf("literal"+cast, operand)
	case IsMacro(cast):
		return callOf(cast, operand)
	case n.FunctionName() != "" && tree.IsPlainCall(n):
		return t.replacementOfCall(n)
	case tree.Peek[tree.Subquery](n).Form == "ANY" && isRow(operand):
		return t.rowInSubquery(n)
	case nullTests[n.Op()] != "" && t.namesTable(n.Arg(0)):
		return nullTests[n.Op()], n.Args()
	case comparedRows(n) != nil:
		return compareFields(n.Op(), comparedRows(n))
	}
	return t.arrays.replacementOfArray(n)
}

// patternOperators replace the operators that match patterns. In LIKE, a backslash escapes the next character.
var patternOperators = map[string]string{
	"~~": `like_escape($1, $2, '\')`, "!~~": `not_like_escape($1, $2, '\')`,
	"~~*": `ilike_escape($1, $2, '\')`, "!~~*": `not_ilike_escape($1, $2, '\')`,
}

func mayEscape(pattern *tree.Node) bool {
	return tree.IsVariable(pattern) || strings.Contains(pattern.Text(), `\`)
}

// sortsDistinct are the aggregates whose results show that PostgreSQL sorts to remove duplicates.
var sortsDistinct = tree.SetOf("string_agg array_agg")

func (t *translation) replacementOfCall(n *tree.Node) (sql string, arguments []*tree.Node) {
	name, arguments := strings.ToLower(n.FunctionName()), n.Args()
	matches, isTilde := patternOperators[name], t.stmt.IsTilde(n)
	if isTilde {
		matches, arguments = tree.TildeSQL(n), arguments[:2]
	}
	switch pattern := n.Arg(1); {
	case matches != "" && takesArray[pattern.FunctionName()] && IsMacro(pattern.FunctionName()):
		return pattern.FunctionName() + "(list_transform($2, lambda _pattern: " +
			strings.Replace(matches, "$2", "_pattern", 1) + "))", []*tree.Node{arguments[0], pattern.Arg(0)}
	case matches != "" && pattern != nil && (isTilde || mayEscape(pattern)):
		return matches, arguments
	case tree.IsSeries(n):
		return t.typedSeries(arguments), arguments
	case name == "date_part" && len(arguments) == 2 && !notesOf(n).wholeOperand:
		return extraction(n), arguments
	case sortsDistinct[name] && tree.Peek[tree.Function](n).Distinct && tree.As[tree.Function](n).Filter == nil &&
		len(n.ArgOrders()) == 0:
		return name + "(DISTINCT " + tree.Numbered("$", arguments) + " ORDER BY $1)", arguments
	case name == "format" && len(arguments) > 1: // DuckDB's has {} as its placeholder
		sql, _ = replacementByName(n, name, arguments)
		return `if(regexp_matches($1, '%[\d$-]*[sIL]') AND NOT regexp_matches($1, '\{\d*[:}]'), ` + sql +
			", format(" + tree.Numbered("$", arguments) + "))", arguments
	}
	return replacementByName(n, name, arguments)
}

// replacementByName finds the macro for a call that a macro of the same name cannot replace.
func replacementByName(call *tree.Node, name string, arguments []*tree.Node) (string, []*tree.Node) {
	switch {
	case IsMacro(withArity(name, len(arguments))):
		return callOf(withArity(name, len(arguments)), arguments...)
	case IsMacro("pg_variadic_"+name) && (name != "format" || len(arguments) > 1):
		return "pg_variadic_" + name + "([" + tree.Numbered("pg_argument($)", arguments) + "])", arguments
	case IsMacro("pg_rows_" + name):
		return "unnest(pg_rows_" + name + "(" + tree.Numbered("$", arguments) + "))", arguments
	case IsMacro("pg_aggregate_" + name):
		return callOf("pg_aggregate_"+name, collected(call)...)
	case IsMacro("pg_result_" + name):
		return callOf("pg_result_"+name, call)
	}
	return "", nil
}

// collected returns for each argument of an aggregate a list of its values, with the same filter, order and window.
func collected(call *tree.Node) (lists []*tree.Node) {
	_, arguments := tree.Operation(call)
	for _, argument := range arguments {
		lists = append(lists, callLike(call, "array_agg", argument))
	}
	return lists
}

// callLike returns a copy of a call with another function and argument.
func callLike(call *tree.Node, function string, argument *tree.Node) *tree.Node {
	call = call.Clone()
	tree.As[tree.Call](call).Name, tree.As[tree.Call](call).Args = function, []*tree.Node{argument}
	return call
}

// readOverlaps turns (a, b) OVERLAPS (c, d) into a call.
func readOverlaps(s *tree.Statement) {
	for _, n := range s.Root.Find(func(n *tree.Node) bool { return n.FunctionName() == operatorOverlaps }) {
		call := tree.As[tree.Call](n)
		call.Name, call.IsOperator, call.Args = "overlaps", false, slices.Concat(n.Arg(0).Args(), n.Arg(1).Args())
		s.Changed = true
	}
}
