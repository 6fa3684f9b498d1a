package duck

import (
	"math/big"
	"regexp"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/format/pgsql"
)

// formerSettings keep the meaning of statements that programs already send. TestFormerSettings has one for each.
var formerSettings = map[string]string{
	"regex_match_operator_semantics": "'full'",
	"lambda_syntax":                  "'ENABLE_SINGLE_ARROW'",
	"error_on_division_by_zero":      "false",
	"order_by_non_integer_literal":   "true",
	"legacy_disable_null_type":       "true",
}

// formerMacros replace functions that have got other types or round in another way.
var formerMacros = map[string]string{
	"round_even": roundEven, "roundbankers": roundEven, "fmod": "(x, y) AS x - y * floor(x / y)",
}

const roundEven = "(x, n) AS if(abs(x) * power(10, n + 1) % 10 = 5, round(x / 2, n) * 2, round(x, n))"

// keepMeaning changes the constructs for which DuckDB has no such setting. It sets mustRender if there are any.
func (r *run) keepMeaning(parsed node) error {
	for name, definition := range formerMacros {
		if parsed.contains(func(n node) bool { return sameName(n.text(keyFunctionName), name) }) {
			if err := r.db.create("CREATE MACRO " + name + definition); err != nil {
				return err
			}
		}
	}
	changed, err := r.nameRowsStructs(parsed)
	if err != nil {
		return err
	}
	if err := r.guardBareIn(parsed); err != nil {
		return err
	}
	keepMicroseconds(parsed)
	parsed.walk(keepTypes)
	if parsed.contains(func(n node) bool { return n[wrapper] != nil }) {
		err = r.rewriteEach(parsed, func(node) (string, []node) { return "", nil })
		changed = true
	}
	for _, window := range parsed.find(hasVolatileOrder) {
		window[keyArgOrders], window[keyOrders] = window[keyOrders], []any{}
		window[keyStart], window[keyEnd] = "UNBOUNDED_PRECEDING", "UNBOUNDED_FOLLOWING"
		changed = true
	}
	for _, item := range parsed.find(isNamedAfterAlias) {
		item[keyColumnNameAlias] = []any{foldCase(item.child(keyFunction).text(keyFunctionName))}
		changed = true
	}
	if changed {
		parsed[mustRender] = true
	}
	return err
}

// toMicroseconds converts the timestamps of other precisions, and leaves other types as they are.
const toMicroseconds = "replace_type(replace_type(replace_type($1, NULL::TIMESTAMP_S, NULL::TIMESTAMP), " +
	"NULL::TIMESTAMP_MS, NULL::TIMESTAMP), NULL::TIMESTAMP_NS, NULL::TIMESTAMP)"

// keepMicroseconds wraps the operands for which DuckDB may choose an overload that returns nanoseconds: such
// timestamps, and the dates of an average.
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

// keepTypes casts the result of date_part with a unit from a column, which DuckDB makes a DOUBLE, and the arguments of
// concat_ws, which would join the elements of a list.
func keepTypes(call node) {
	switch name, arguments := call.text(keyFunctionName), nodes(call.list(keyChildren)); {
	case len(arguments) < 2:
	case (name == "date_part" || name == "datepart") && arguments[0].has(typeColumn) && isPlainCall(call):
		wrap(call, "replace_type($1, NULL::DOUBLE, NULL::BIGINT)")
	case name == "concat_ws":
		for _, argument := range arguments[1:] {
			if isVariable(argument) && !argument.has("STAR") {
				wrap(argument, "$1::VARCHAR")
			}
		}
	}
}

// generators are the table functions whose column has their name.
var generators = setOf("range generate_series unnest")

// isNamedAfterAlias reports whether n is such as range(3) r, whose column DuckDB would call r.
func isNamedAfterAlias(n node) bool {
	return generators[foldCase(n.child(keyFunction).text(keyFunctionName))] && n.text(keyAlias) != "" &&
		len(n.list(keyColumnNameAlias)) == 0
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
