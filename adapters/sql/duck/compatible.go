package duck

import (
	"math/big"
	"regexp"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/format/pgsql"
	"github.com/raftmetrics/raftmetrics/adapters/sql/tree"
)

// dialectSettings choose the meanings that the manual gives, and accept what tools generate, such as ORDER BY true.
// TestDialectSettings has a statement for each.
var dialectSettings = map[string]string{
	"lambda_syntax":                "'ENABLE_SINGLE_ARROW'",
	"error_on_division_by_zero":    "false",
	"order_by_non_integer_literal": "true",
}

// roundEven replaces round_even and roundbankers. DuckDB's miss a decimal tie, and make 45.5 of 45.55.
const roundEven = "(x, n) AS if(abs(x) * power(10, n + 1) % 10 = 5, round(x / 2, n) * 2, round(x, n))"

// keepMeaning changes the constructs that DuckDB would misread or reject.
func (r *run) keepMeaning() error {
	parsed := r.stmt.Root
	for _, name := range []string{"round_even", "roundbankers"} {
		if parsed.Contains(func(n *tree.Node) bool { return tree.SameName(n.FunctionName(), name) }) {
			if err := r.db.create("CREATE MACRO " + name + roundEven); err != nil {
				return err
			}
		}
	}
	if err := r.guardBareIn(parsed); err != nil {
		return err
	}
	keepMicroseconds(parsed)
	for _, n := range parsed.Find(hasVolatileOrder) {
		window := tree.As[tree.Window](n)
		window.ArgOrders, window.Orders = window.Orders, nil
		window.Start, window.End = "UNBOUNDED_PRECEDING", "UNBOUNDED_FOLLOWING"
		r.stmt.Changed = true
	}
	if !parsed.Contains(tree.IsWrapped) {
		return nil
	}
	r.stmt.Changed = true
	return r.stmt.ApplyWrappers()
}

// toMicroseconds converts the timestamps of other precisions, and leaves other types as they are.
const toMicroseconds = "replace_type(replace_type(replace_type($1, NULL::TIMESTAMP_S, NULL::TIMESTAMP), " +
	"NULL::TIMESTAMP_MS, NULL::TIMESTAMP), NULL::TIMESTAMP_NS, NULL::TIMESTAMP)"

// keepMicroseconds wraps the operands for which DuckDB may choose an overload that returns nanoseconds: such
// timestamps, and the dates of an average. That of AT TIME ZONE would convert a time in the opposite direction.
func keepMicroseconds(parsed *tree.Node) {
	isCoarse := func(n *tree.Node) bool { return n.CastsTo(tree.PlainTimestamps[1:]...) || n.CastsTo("TIMESTAMP_NS") }
	hasCoarse, dates := parsed.Contains(isCoarse), map[string]bool{}
	parsed.Walk(func(n *tree.Node) {
		if n.CastsTo("DATE") && n.Alias() != "" {
			dates[tree.FoldCase(n.Alias())] = true
		}
	})
	parsed.Walk(func(call *tree.Node) {
		name, operand := call.FunctionName(), call.Arg(0)
		if tree.IsAtTimeZone(call) {
			operand = call.Arg(1)
		}
		isAverage := compensatedName(name) == compensatedAvg
		switch {
		case !tree.IsVariable(operand), tree.SameName(operand.ColumnName(), tree.ColumnValue):
		case isAverage && (operand.CastsTo("DATE") || dates[tree.FoldCase(operand.ColumnName())]):
			tree.Wrap(operand, "replace_type($1, NULL::DATE, NULL::TIMESTAMP)")
		case hasCoarse && (isAverage || name == "approx_quantile" || tree.IsAtTimeZone(call)) &&
			!tree.IsAtTimeZone(operand):
			tree.Wrap(operand, toMicroseconds)
		}
	})
}

// orderedByArgument are the window functions that return the same with ORDER BY among their arguments, if the frame is
// the whole partition. Only there DuckDB accepts a volatile function, such as random().
var orderedByArgument = tree.SetOf("row_number rank percent_rank cume_dist ntile lag lead first_value")

func hasVolatileOrder(n *tree.Node) bool {
	window := tree.Peek[tree.Window](n)
	return orderedByArgument[window.Name] && len(window.ArgOrders) == 0 && window.Start == "UNBOUNDED_PRECEDING" &&
		window.EndOffset == nil && slices.ContainsFunc(window.Orders, isVolatile)
}

// isVolatile reports whether a part of an expression may have another value each time.
func isVolatile(expression *tree.Node) bool {
	return expression.Contains(func(n *tree.Node) bool { return tree.Opaque[n.FunctionName()] })
}

var manyDigits = regexp.MustCompile(`\d{39}`)

// withHugeNumbersAsDoubles gives an exponent to the integers that exceed 128 bits, for which DuckDB would choose a type
// that it cannot write in a syntax tree. All offsets stay the same.
func withHugeNumbersAsDoubles(text string) string {
	if !manyDigits.MatchString(text) {
		return text
	}
	changed := []byte(text)
	for token := range pgsql.Tokens(text) {
		number, is := new(big.Int).SetString(token.Text[:min(len(token.Text), 40)], 10)
		isWhole := strings.Trim(token.Text, "0123456789") == "" && !tree.BeginsWith(text, token.Start-1, ".") &&
			!tree.BeginsWith(text, token.End(), ".")
		if is && isWhole && number.BitLen() > 128 {
			copy(changed[token.End()-2:], "e2")
		}
	}
	return string(changed)
}
