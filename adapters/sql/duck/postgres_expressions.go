package duck

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

// expressions translates what does not depend on types.
func (t *translation) expressions(parsed node) error {
	parsed.walk(t.markOperands)
	return t.rewriteEach(parsed, t.replacementOf)
}

// The keys that mark the operands of //, which truncates only integers, and those that must be arrays.
const (
	wholeOperand = "whole_operand"
	arrayOperand = "array_operand"
)

var takesArray = setOf("unnest pg_any pg_all && @> <@ " + operatorPath + " " + operatorPathText)

// markOperands records at the children of n what their place requires of them.
func (t *translation) markOperands(n node) {
	switch name := n.text(keyFunctionName); {
	case n.text(keyClass) == "CAST":
		t.markCast(n, n.child(keyChild))
	case n.text(keyType) == typeSelect:
		markSeries(nodes(n.list(keySelectList)))
		for _, condition := range conjuncts(n.child(keyWhereClause)) {
			if isRow(condition.child(keyChild)) {
				condition[required] = true
			}
		}
	case n.text(keyType) == typeTableFunction:
		markTableFunction(n, n.child(keyFunction))
	case name == operatorFieldText:
		n[keyFunctionName] = "->>"
	case name == "//":
		n.each(func(operand node) { operand[wholeOperand] = true })
	case takesArray[name]:
		n.each(func(operand node) { operand[arrayOperand] = true })
	case name == "quantile_cont" && len(n.child(keyOrderBys).list(keyOrders)) == 1:
		wrap(n.child(keyOrderBys).item(keyOrders, 0).child(keyExpression), "pg_continuous($1)")
	case aggregateFunctions[name]:
		// The binder drops a cast that keeps DuckDB's type, and would then merge max(value::numeric) with max(value).
		for _, cast := range n.item(keyChildren, 0).find(func(n node) bool { return castsTo(n, typeNumeric) }) {
			wrap(cast, "coalesce($1, NULL)")
		}
	}
}

// looseSign matches the signs in an interval that DuckDB rejects, as in '1 month - 1 day'.
var looseSign = regexp.MustCompile(`(^| )(?:\+ *|(-) +)(\d)`)

func (t *translation) markCast(cast, operand node) {
	if castsTo(cast, plainTimestamps[1:]...) { // DuckDB does not compare these with a TIMESTAMPTZ
		wrap(cast, "$1::TIMESTAMP")
	}
	if text := stringOf(operand); text != "" && castsTo(cast, "INTERVAL") {
		operand.child(keyValue)[keyValue] = looseSign.ReplaceAllString(text, "$1$2$3")
	}
	switch to := cast.child(keyCastType); {
	case castsTo(cast, "LIST"):
		operand[arrayOperand] = true
	case castsTo(cast, typeLimitedText):
		cast[keyCastType] = map[string]any{keyID: "VARCHAR"}
		wrap(cast, fmt.Sprintf("left($1, %d)", userTypeOf(to).modifier()))
	case castsTo(cast, typeRoundedInstant):
		cast[keyCastType] = map[string]any{keyID: typeInstant}
		wrap(cast, "to_timestamp(round(epoch($1)))")
	case castsTo(cast, "BIGINT") && castsTo(operand, "REGCLASS"):
		wrap(operand, "pg_table_oid($1)")
	case !isVariable(operand), isSeries(operand), isParameter(operand) && t.start.Format == statement.Schema:
	case castsTo(cast, "DECIMAL"):
		wrap(operand, fmt.Sprintf("pg_rounded($1, %d)", max(0, to.child(keyTypeInfo).number(keyScale))))
	case castsTo(cast, "TIME", "TIMESTAMP_S", "TIMESTAMP_SEC", "TIMESTAMP_MS", "TIMESTAMP_NS"):
		wrap(operand, "pg_local($1)")
	}
}

// markTableFunction translates a function in FROM. In PostgreSQL it may be a scalar function, and its alias also names
// its only column.
func markTableFunction(item, call node) {
	switch name := call.text(keyFunctionName); {
	case name == "promql":
		for i, argument := range nodes(call.list(keyChildren)) {
			if i > 0 && looseTime.MatchString(stringOf(argument)) {
				wrap(argument, "$1::TIMESTAMPTZ")
			}
		}
		return
	case name == "histogram", name == "histogram_values": // they would count each TIMESTAMPTZ on its own
		for i, argument := range nodes(call.list(keyChildren)) {
			if alias := argument.text(keyAlias); alias == "col_name" || (i == 1 && alias == "") {
				wrap(argument, "pg_local($1)")
			}
		}
		return
	case isSeries(call) && valueType(call.item(keyChildren, 2)) == "DECIMAL":
		wrap(call, "unnest($1)")
	case isSeries(call), name == "unnest", isMacro("pg_rows_" + name):
	case isMacro(name) && !strings.Contains(library().macros[name].sql, " AS TABLE"), name == "current_setting":
		wrap(call, "unnest([$1])")
	default:
		return
	}
	if item.text(keyAlias) != "" && len(item.list(keyColumnNameAlias)) == 0 {
		item[keyColumnNameAlias] = []any{item[keyAlias]}
	}
}

// replacementOf is the argument of rewriteEach.
func (t *translation) replacementOf(n node) (sql string, arguments []node) {
	operand := n.child(keyChild)
	switch cast := "::" + strings.ToLower(userTypeOf(n.child(keyCastType)).name); {
	case n[respelled] != nil:
		return n.text(respelled), nil
	case n[countedInstead] != nil:
		return t.countOfRows(n)
	case isMacro(cast) && (stringOf(operand) != "" || isParameter(operand)):
		return callOf("literal"+cast, operand)
	case isMacro(cast):
		return callOf(cast, operand)
	case n.text(keyFunctionName) != "" && isPlainCall(n):
		return t.replacementOfCall(n)
	case n.text("subquery_type") == "ANY" && isRow(operand):
		return t.rowInSubquery(n)
	case nullTests[n.text(keyType)] != "" && t.namesTable(n.item(keyChildren, 0)):
		return nullTests[n.text(keyType)], nodes(n.list(keyChildren))
	case comparedRows(n) != nil:
		return compareFields(n.text(keyType), comparedRows(n))
	}
	return t.replacementOfArray(n)
}

// patternOperators replace the operators that match patterns. In LIKE, a backslash escapes the next character.
var patternOperators = map[string]string{
	"~~": `like_escape($1, $2, '\')`, "!~~": `not_like_escape($1, $2, '\')`,
	"~~*": `ilike_escape($1, $2, '\')`, "!~~*": `not_ilike_escape($1, $2, '\')`,
	"~": "regexp_matches($1, $2, 's')",
}

func mayEscape(pattern node) bool {
	return isVariable(pattern) || strings.Contains(stringOf(pattern), `\`)
}

// isCaseless reports whether a call was written as ~* or !~*, for which the parser adds the option i.
func isCaseless(call node) bool {
	option := call.item(keyChildren, 2)
	return call.text(keyFunctionName) == "regexp_full_match" && option != nil && option.number(keyQueryLocation) < 0
}

// sortsDistinct are the aggregates whose results show that PostgreSQL sorts to remove duplicates.
var sortsDistinct = setOf("string_agg array_agg")

func (t *translation) replacementOfCall(n node) (sql string, arguments []node) {
	name, arguments := strings.ToLower(n.text(keyFunctionName)), nodes(n.list(keyChildren))
	if isCaseless(n) {
		return callOf("~*", arguments[:2]...)
	}
	if name == "regexp_full_match" && t.isTilde(n) {
		name = "~"
	}
	switch pattern, matches := n.item(keyChildren, 1), patternOperators[name]; {
	case matches != "" && takesArray[pattern.text(keyFunctionName)] && isMacro(pattern.text(keyFunctionName)):
		return pattern.text(keyFunctionName) + "(list_transform($2, lambda _pattern: " +
			strings.Replace(matches, "$2", "_pattern", 1) + "))", []node{arguments[0], pattern.item(keyChildren, 0)}
	case matches != "" && pattern != nil && (name == "~" || mayEscape(pattern)):
		return matches, arguments
	case isSeries(n):
		return t.typedSeries(arguments), arguments
	case name == "date_part" && len(arguments) == 2 && n[wholeOperand] == nil:
		return extraction(n), arguments
	case sortsDistinct[name] && n[keyDistinct] == true && n[keyOrderBys] != nil && n[keyFilter] == nil &&
		len(n.child(keyOrderBys).list(keyOrders)) == 0:
		return name + "(DISTINCT " + numbered("$", arguments) + " ORDER BY $1)", arguments
	case name == "format" && len(arguments) > 1: // DuckDB's has {} as its placeholder
		sql, _ = replacementByName(n, name, arguments)
		return `if(regexp_matches($1, '%[\d$-]*[sIL]') AND NOT regexp_matches($1, '\{\d*[:}]'), ` + sql +
			", format(" + numbered("$", arguments) + "))", arguments
	}
	return replacementByName(n, name, arguments)
}

// replacementByName finds the macro for a call that a macro of the same name cannot replace.
func replacementByName(call node, name string, arguments []node) (string, []node) {
	switch {
	case isMacro(withArity(name, len(arguments))):
		return callOf(withArity(name, len(arguments)), arguments...)
	case isMacro("pg_variadic_"+name) && (name != "format" || len(arguments) > 1):
		return "pg_variadic_" + name + "([" + numbered("pg_argument($)", arguments) + "])", arguments
	case isMacro("pg_rows_" + name):
		return "unnest(pg_rows_" + name + "(" + numbered("$", arguments) + "))", arguments
	case isMacro("pg_aggregate_" + name):
		return callOf("pg_aggregate_"+name, collected(call)...)
	case isMacro("pg_result_" + name):
		return callOf("pg_result_"+name, call)
	}
	return "", nil
}

// collected returns for each argument of an aggregate a list of its values, with the same filter, order and window.
func collected(call node) (lists []node) {
	_, arguments := operation(call)
	for _, argument := range arguments {
		list := call.clone()
		list[keyFunctionName] = "array_agg"
		list[keyChildren] = []any{map[string]any(argument)}
		lists = append(lists, list)
	}
	return lists
}

// isTilde reports whether a call of regexp_full_match was written as the operator ~ or !~.
func (t *translation) isTilde(call node) bool {
	at := call.number(keyQueryLocation)
	return beginsWith(t.sql, at, "~") || beginsWith(t.sql, at, "!")
}

// readOverlaps turns (a, b) OVERLAPS (c, d) into a call.
func readOverlaps(parsed node) {
	for _, n := range parsed.find(func(n node) bool { return n.text(keyFunctionName) == operatorOverlaps }) {
		n[keyChildren] = slices.Concat(
			n.item(keyChildren, 0).list(keyChildren),
			n.item(keyChildren, 1).list(keyChildren),
		)
		n[keyFunctionName], n[keyIsOperator] = "overlaps", false
		parsed[mustRender] = true
	}
}
