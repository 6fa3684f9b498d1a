package duck

import (
	"math/big"
	"regexp"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/format/pgsql"
)

// dialectSettings choose the meanings that the manual gives, and accept what tools generate, such as ORDER BY true.
// TestDialectSettings has a statement for each.
var dialectSettings = map[string]string{
	"regex_match_operator_semantics": "'full'",
	"lambda_syntax":                  "'ENABLE_SINGLE_ARROW'",
	"error_on_division_by_zero":      "false",
	"order_by_non_integer_literal":   "true",
	"legacy_disable_null_type":       "true",
}

// roundEven replaces round_even and roundbankers. DuckDB's miss a decimal tie, and make 45.5 of 45.55.
const roundEven = "(x, n) AS if(abs(x) * power(10, n + 1) % 10 = 5, round(x / 2, n) * 2, round(x, n))"

// keepMeaning changes the constructs that DuckDB would misread or reject. It sets mustRender if there are any.
func (r *run) keepMeaning(parsed node) error {
	for _, name := range []string{"round_even", "roundbankers"} {
		if parsed.contains(func(n node) bool { return sameName(n.text(keyFunctionName), name) }) {
			if err := r.db.create("CREATE MACRO " + name + roundEven); err != nil {
				return err
			}
		}
	}
	if err := r.guardBareIn(parsed); err != nil {
		return err
	}
	keepMicroseconds(parsed)
	for _, window := range parsed.find(hasVolatileOrder) {
		window[keyArgOrders], window[keyOrders] = window[keyOrders], []any{}
		window[keyStart], window[keyEnd] = "UNBOUNDED_PRECEDING", "UNBOUNDED_FOLLOWING"
		parsed[mustRender] = true
	}
	if !parsed.contains(func(n node) bool { return n[wrapper] != nil }) {
		return nil
	}
	parsed[mustRender] = true
	return r.rewriteEach(parsed, func(node) (string, []node) { return "", nil })
}

// toMicroseconds converts the timestamps of other precisions, and leaves other types as they are.
const toMicroseconds = "replace_type(replace_type(replace_type($1, NULL::TIMESTAMP_S, NULL::TIMESTAMP), " +
	"NULL::TIMESTAMP_MS, NULL::TIMESTAMP), NULL::TIMESTAMP_NS, NULL::TIMESTAMP)"

// keepMicroseconds wraps the operands for which DuckDB may choose an overload that returns nanoseconds: such
// timestamps, and the dates of an average. That of AT TIME ZONE would convert a time in the opposite direction.
func keepMicroseconds(parsed node) {
	isCoarse := func(n node) bool { return castsTo(n, plainTimestamps[1:]...) || castsTo(n, "TIMESTAMP_NS") }
	hasCoarse, dates := parsed.contains(isCoarse), map[string]bool{}
	parsed.walk(func(n node) {
		if castsTo(n, "DATE") && n.text(keyAlias) != "" {
			dates[foldCase(n.text(keyAlias))] = true
		}
	})
	parsed.walk(func(call node) {
		name, operand := call.text(keyFunctionName), call.item(keyChildren, 0)
		if isAtTimeZone(call) {
			operand = call.item(keyChildren, 1)
		}
		isAverage := compensatedName(name) == compensatedAvg
		switch {
		case !isVariable(operand), sameName(lastName(operand), columnValue):
		case isAverage && (castsTo(operand, "DATE") || dates[foldCase(lastName(operand))]):
			wrap(operand, "replace_type($1, NULL::DATE, NULL::TIMESTAMP)")
		case hasCoarse && (isAverage || name == "approx_quantile" || isAtTimeZone(call)) && !isAtTimeZone(operand):
			wrap(operand, toMicroseconds)
		}
	})
}

// orderedByArgument are the window functions that return the same with ORDER BY among their arguments, if the frame is
// the whole partition. Only there DuckDB accepts a volatile function, such as random().
var orderedByArgument = setOf("row_number rank percent_rank cume_dist ntile lag lead first_value")

func hasVolatileOrder(n node) bool {
	isVolatile := func(n node) bool { return opaque[n.text(keyFunctionName)] }
	return n.text(keyClass) == "WINDOW" && orderedByArgument[n.text(keyFunctionName)] &&
		len(n.list(keyArgOrders)) == 0 && n.text(keyStart) == "UNBOUNDED_PRECEDING" && n["end_expr"] == nil &&
		len(node{keyOrders: n[keyOrders]}.find(isVolatile)) > 0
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
		isWhole := strings.Trim(token.Text, "0123456789") == "" && !beginsWith(text, token.Start-1, ".") &&
			!beginsWith(text, token.End(), ".")
		if is && isWhole && number.BitLen() > 128 {
			copy(changed[token.End()-2:], "e2")
		}
	}
	return string(changed)
}
