package duck

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/format/pgsql"
	"github.com/raftmetrics/raftmetrics/adapters/sql/tree"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

// DuckDB accepts some statements, and then computes something else than they say. This file corrects or rejects them.

// rejection returns the error for the first call of reject, if any. DuckDB's own errors take precedence, since they are
// also why an analysis fails.
func (r *run) rejection() error {
	if r.notices.misread == "" {
		return nil
	}
	if _, err := r.resultColumns(); err != nil {
		return err
	}
	return tree.Invalid(r.notices.misread)
}

const messageBareIn = "IN without parentheses would search for a part of a string; write IN ('a', 'b'), or = ANY($1) " +
	"for an array, or contains(string, part)"

// isBareIn reports whether n is such as host IN x. The parser makes that contains(x, host), and so swaps the operands.
func isBareIn(n *tree.Node) bool {
	if n.FunctionName() != "contains" || len(n.Args()) != 2 {
		return false
	}
	part := n.Arg(1).Offset()
	return part >= 0 && part < n.Arg(0).Offset()
}

// guardBareIn rejects IN before a string. Only the binder knows whether a column is a list instead.
func (r *run) guardBareIn(parsed *tree.Node) error {
	for _, call := range parsed.Find(isBareIn) {
		switch whole := call.Arg(0); {
		case tree.IsParameter(whole) && r.postgres == nil && !r.isPlainString(whole): // see bindArrays
		case tree.IsParameter(whole) && r.postgres == nil, whole.Text() != "":
			return tree.At(tree.Invalid(messageBareIn), whole.Position())
		case whole.FunctionName() != "list_value":
			tree.Wrap(
				whole,
				"CASE WHEN typeof($1) = 'VARCHAR' THEN error("+tree.QuoteString(messageBareIn)+") ELSE $1 END",
			)
		}
	}
	return nil
}

// isPlainString reports whether the value of a parameter is a string that is no array, such as {a,b}.
func (r *run) isPlainString(parameter *tree.Node) bool {
	i := tree.ParameterNumber(parameter) - 1
	if i < 0 || i >= len(r.start.Parameters) {
		return false
	}
	return r.start.Parameters[i].Type&statement.Array == 0 && !r.start.Parameters[i].Null &&
		!strings.HasPrefix(r.start.Parameters[i].Text, "{")
}

// widenBareDecimals makes a DOUBLE of each DECIMAL or NUMERIC without digits, which would keep only three decimals.
// Its ties are still rounded as those of a decimal.
func (r *run) widenBareDecimals() error {
	parsed := r.stmt.Root
	isBare := func(n *tree.Node) bool {
		if n.CastType().Element().ID() != "DECIMAL" {
			return false
		}
		written := writtenType(r.stmt.SQL(), n)
		return slices.ContainsFunc([]string{"decimal", "numeric", "dec"}, tree.ItemAt(written, 0).Is) &&
			!tree.ItemAt(written, 1).Is("(")
	}
	casts := parsed.Find(isBare)
	if len(casts) == 0 {
		return nil
	}
	double, err := r.stmt.ParseExpression("NULL::DOUBLE")
	if err := cmp.Or(err, r.stmt.KeepNames(parsed, isBare)); err != nil {
		return err
	}
	isWidened := throughAliases(parsed, isBare)
	for _, call := range parsed.Find(func(n *tree.Node) bool { return tree.SameName(n.FunctionName(), "round") }) {
		if len(call.Args()) == 2 && hasTypeOf(call.Arg(0), isWidened) {
			tree.As[tree.Call](call).Name = "round_decimal"
		}
	}
	for _, cast := range casts {
		cast.SetCastType(cast.CastType().WithElement(double.CastType()))
	}
	r.stmt.Changed = true
	return nil
}

// writtenType returns the tokens of a cast from its type on.
func writtenType(text string, cast *tree.Node) (tokens []pgsql.Token) {
	at := cast.Offset()
	if at < 0 || at >= len(text) {
		return nil
	}
	const tokensMax = 8
	depth, inType := 0, !tree.BeginsWith(text, at, "cast") && !tree.BeginsWith(text, at, "try_cast")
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
func throughAliases(parsed *tree.Node, matches func(*tree.Node) bool) func(*tree.Node) bool {
	aliased := map[string][]*tree.Node{}
	parsed.Walk(func(n *tree.Node) {
		if alias := n.Alias(); alias != "" && n.IsExpression() {
			aliased[tree.FoldCase(alias)] = append(aliased[tree.FoldCase(alias)], n)
		}
	})
	names := map[string]bool{}
	extended := func(n *tree.Node) bool { return matches(n) || names[tree.FoldCase(n.ColumnName())] }
	for range aliasLevelsMax {
		next := map[string]bool{}
		for name, expressions := range aliased {
			next[name] = !slices.ContainsFunc(expressions, func(n *tree.Node) bool { return !hasTypeOf(n, extended) })
		}
		names = next
	}
	return extended
}

// keepsDouble has the functions that return a DOUBLE if an argument is one.
var keepsDouble = tree.SetOf("+ - * / abs sum avg min max")

// hasTypeOf reports whether an expression is a DOUBLE if the expressions in it that match are.
func hasTypeOf(n *tree.Node, matches func(*tree.Node) bool) bool {
	return matches(n) || (keepsDouble[tree.FoldCase(n.FunctionName())] &&
		slices.ContainsFunc(n.Args(), func(child *tree.Node) bool { return hasTypeOf(child, matches) }))
}

// truncatedCount returns the x of INTERVAL (x) HOUR, which the parser makes to_hours(trunc(x::DOUBLE)::BIGINT), or nil.
func truncatedCount(call *tree.Node) *tree.Node {
	cast := call.Arg(0)
	if !strings.HasPrefix(call.FunctionName(), "to_") || !cast.CastsTo("BIGINT", "INTEGER") ||
		cast.Operand().FunctionName() != "trunc" {
		return nil
	}
	if count := cast.Operand().Arg(0); count.CastsTo("DOUBLE") {
		return count.Operand()
	}
	return nil
}

// guardIntervals rejects the intervals that would lose a fraction: constants now, and others when they are computed.
func (r *run) guardIntervals() error {
	parsed := r.stmt.Root
	isWrapped := false
	for _, call := range parsed.Find(func(n *tree.Node) bool { return truncatedCount(n) != nil }) {
		count, unit := truncatedCount(call), strings.TrimPrefix(call.FunctionName(), "to_")
		message := fmt.Sprintf("INTERVAL would drop the fraction of its %s; write INTERVAL '1.5 %[1]s', or "+
			"x * INTERVAL '1 %[1]s', or round the number", unit)
		switch {
		case count.Kind() == tree.KindConstant && tree.IntegerTypes[count.TypeID()]:
		case isVolatile(count) || !isConstant(count, nil):
			tree.Wrap(count, "CASE WHEN $1::DOUBLE % 1 <> 0 THEN error("+tree.QuoteString(message)+") ELSE $1 END")
			isWrapped = true
		case r.hasFraction(count):
			return tree.At(tree.Invalid(message), count.Position())
		}
	}
	if !isWrapped {
		return nil
	}
	if err := r.stmt.ApplyWrappers(); err != nil {
		return err
	}
	return r.stmt.Replace(parsed)
}

// hasFraction reports whether a constant expression is no whole number. The statement itself reports its errors.
func (r *run) hasFraction(constant *tree.Node) bool {
	sql, err := r.stmt.ExpressionSQL(constant)
	if err != nil {
		return false
	}
	text, _, _ := r.db.query("SELECT ((" + sql + ")::DOUBLE % 1 <> 0)::VARCHAR")
	return text == "true"
}
