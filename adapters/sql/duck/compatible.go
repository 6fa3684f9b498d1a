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

// keepMeaning changes the constructs for which DuckDB has no such setting. It sets mustRender if there are any.
func (r *run) keepMeaning(parsed node) error {
	changed, err := r.nameRowsStructs(parsed)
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
