package duck

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/format/pgsql"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

// DuckDB accepts some statements, and then computes something else than they say. This file corrects or rejects them.

// reject notes why the result would not be what the statement means. It is reported by rejection.
func (r *run) reject(message string) { r.misread = cmp.Or(r.misread, message) }

// rejection returns the error for the first call of reject, if any. DuckDB's own errors take precedence, since they are
// also why an analysis fails.
func (r *run) rejection() error {
	if r.misread == "" {
		return nil
	}
	if _, err := r.describe(r.sql); err != nil {
		return r.withClientPosition(err, "")
	}
	return fault.New(fault.Invalid, CodeInvalid, r.misread)
}

const messageBareIn = "IN without parentheses would search for a part of a string; write IN ('a', 'b'), or = ANY($1) " +
	"for an array, or contains(string, part)"

// isBareIn reports whether n is such as host IN x. The parser makes that contains(x, host), and so swaps the operands.
func isBareIn(n node) bool {
	if n.text(keyFunctionName) != "contains" || len(n.list(keyChildren)) != 2 {
		return false
	}
	part := n.item(keyChildren, 1).number(keyQueryLocation)
	return part >= 0 && part < n.item(keyChildren, 0).number(keyQueryLocation)
}

// guardBareIn rejects IN before a string. Only the binder knows whether a column is a list instead.
func (r *run) guardBareIn(parsed node) error {
	for _, call := range parsed.find(isBareIn) {
		switch whole := call.item(keyChildren, 0); {
		case isParameter(whole) && r.dialect == statement.DuckDB && !r.isPlainString(whole): // see bindArrays
		case isParameter(whole) && r.dialect == statement.DuckDB, stringOf(whole) != "":
			return at(fault.New(fault.Invalid, CodeInvalid, messageBareIn), whole.text(position))
		case whole.text(keyFunctionName) != "list_value":
			wrap(whole, "CASE WHEN typeof($1) = 'VARCHAR' THEN error("+quoteString(messageBareIn)+") ELSE $1 END")
		}
	}
	return nil
}

// isPlainString reports whether the value of a parameter is a string that is no array, such as {a,b}.
func (r *run) isPlainString(parameter node) bool {
	i := parameterNumber(parameter) - 1
	if i < 0 || i >= len(r.sent) {
		return false
	}
	return r.sent[i].Type&statement.Array == 0 && !r.sent[i].Null && !strings.HasPrefix(r.sent[i].Text, "{")
}

// widenBareDecimals makes a DOUBLE of each DECIMAL or NUMERIC without digits, which would keep only three decimals.
// Its ties are still rounded as those of a decimal.
func (r *run) widenBareDecimals(parsed node, text string) error {
	isBare := func(n node) bool {
		kind := n.child(keyCastType)
		if kind == nil || elementType(kind).text(keyID) != "DECIMAL" {
			return false
		}
		written := writtenType(text, n)
		return (written.has(0, "decimal") || written.has(0, "numeric") || written.has(0, "dec")) && !written.has(1, "(")
	}
	casts := parsed.find(isBare)
	if len(casts) == 0 {
		return nil
	}
	double, err := r.renderer.parseExpression("NULL::DOUBLE")
	if err := cmp.Or(err, r.keepNames(parsed, isBare)); err != nil {
		return err
	}
	isWidened := throughAliases(parsed, isBare)
	for _, call := range parsed.find(func(n node) bool { return sameName(n.text(keyFunctionName), "round") }) {
		if len(call.list(keyChildren)) == 2 && hasTypeOf(call.item(keyChildren, 0), isWidened) {
			call[keyFunctionName] = "round_decimal"
		}
	}
	for _, cast := range casts {
		kind := elementType(cast.child(keyCastType))
		kind[keyID], kind[keyTypeInfo] = double.child(keyCastType)[keyID], double.child(keyCastType)[keyTypeInfo]
	}
	parsed[mustRender] = true
	return nil
}

// writtenType returns the tokens of a cast from its type on.
func writtenType(text string, cast node) (tokens tokenList) {
	at := cast.number(keyQueryLocation)
	if at < 0 || at >= len(text) {
		return nil
	}
	const tokensMax = 8
	depth, inType := 0, !beginsWith(text, at, "cast") && !beginsWith(text, at, "try_cast")
	for token := range pgsql.Tokens(text[at:]) {
		switch {
		case len(tokens) == tokensMax:
			return tokens
		case inType && (len(tokens) > 0 || !token.Is("::")):
			tokens = append(tokens, token)
		case token.Is("("):
			depth++
		case token.Is(")"):
			depth--
		case token.Is("AS") && depth == 1:
			inType = true
		}
	}
	return tokens
}

// aliasLevelsMax bounds the subqueries through which throughAliases follows an expression.
const aliasLevelsMax = 8

// throughAliases extends matches to the references to columns that have the type of a match. It ignores scopes, so
// that must hold for all expressions with the column's name.
func throughAliases(parsed node, matches func(node) bool) func(node) bool {
	aliased := map[string][]node{}
	parsed.walk(func(n node) {
		if alias := n.text(keyAlias); alias != "" && n.text(keyClass) != "" {
			aliased[foldCase(alias)] = append(aliased[foldCase(alias)], n)
		}
	})
	names := map[string]bool{}
	extended := func(n node) bool { return matches(n) || names[foldCase(lastName(n))] }
	for range aliasLevelsMax {
		next := map[string]bool{}
		for name, expressions := range aliased {
			next[name] = !slices.ContainsFunc(expressions, func(n node) bool { return !hasTypeOf(n, extended) })
		}
		names = next
	}
	return extended
}

// keepsDouble has the functions that return a DOUBLE if an argument is one.
var keepsDouble = setOf("+ - * / abs sum avg min max")

// hasTypeOf reports whether an expression is a DOUBLE if the expressions in it that match are.
func hasTypeOf(n node, matches func(node) bool) bool {
	return matches(n) || (keepsDouble[foldCase(n.text(keyFunctionName))] &&
		slices.ContainsFunc(nodes(n.list(keyChildren)), func(child node) bool { return hasTypeOf(child, matches) }))
}

// truncatedCount returns the x of INTERVAL (x) HOUR, which the parser makes to_hours(trunc(x::DOUBLE)::BIGINT), or nil.
func truncatedCount(call node) node {
	cast := call.item(keyChildren, 0)
	if !strings.HasPrefix(call.text(keyFunctionName), "to_") || !castsTo(cast, "BIGINT", "INTEGER") ||
		cast.child(keyChild).text(keyFunctionName) != "trunc" {
		return nil
	}
	if count := cast.child(keyChild).item(keyChildren, 0); castsTo(count, "DOUBLE") {
		return count.child(keyChild)
	}
	return nil
}

// guardIntervals rejects the intervals that would lose a fraction: constants now, and others when they are computed. It
// returns the tree of the statement to run, and sets its SQL.
func (r *run) guardIntervals(parsed node) (node, error) {
	isWrapped := false
	for _, call := range parsed.find(func(n node) bool { return truncatedCount(n) != nil }) {
		count, unit := truncatedCount(call), strings.TrimPrefix(call.text(keyFunctionName), "to_")
		message := fmt.Sprintf("INTERVAL would drop the fraction of its %s; write INTERVAL '1.5 %[1]s', or "+
			"x * INTERVAL '1 %[1]s', or round the number", unit)
		isVolatile := count.contains(func(n node) bool { return opaque[n.text(keyFunctionName)] })
		switch {
		case count.text(keyClass) == "CONSTANT" && integerTypes[valueType(count)]:
		case isVolatile || !isConstant(count, nil):
			wrap(count, "CASE WHEN $1::DOUBLE % 1 <> 0 THEN error("+quoteString(message)+") ELSE $1 END")
			isWrapped = true
		case r.hasFraction(count):
			return nil, at(fault.New(fault.Invalid, CodeInvalid, message), count.text(position))
		}
	}
	if !isWrapped {
		return parsed, nil
	}
	if err := r.rewriteEach(parsed, func(node) (string, []node) { return "", nil }); err != nil {
		return nil, err
	}
	return r.replace(parsed)
}

// hasFraction reports whether a constant expression is no whole number. The statement itself reports its errors.
func (r *run) hasFraction(constant node) bool {
	sql, err := r.renderer.expression(constant)
	if err != nil {
		return false
	}
	text, _, _ := r.renderer.instance.query("SELECT ((" + sql + ")::DOUBLE % 1 <> 0)::VARCHAR")
	return text == "true"
}
