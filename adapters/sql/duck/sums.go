package duck

import (
	"cmp"
	"strings"
)

const warningInexact = "sum and avg may have rounding errors in this statement, because it could not be rewritten; " +
	"use fsum and favg"

// compensatedName returns the function that replaces a sum or an average of doubles, or "" for other functions.
func compensatedName(function string) string {
	function = strings.ToLower(function)
	switch cmp.Or(synonyms[function], function) {
	case "sum":
		return compensatedSum
	case "avg":
		return compensatedAvg
	}
	return ""
}

func isSum(n node) bool { return compensatedName(n.text("function_name")) != "" }

// compensate replaces a call of sum or avg. DuckDB's C API passes wrong rows or states to an aggregate that has an
// ORDER BY, a frame that is the whole partition, or a frame that can be streamed. The order does not matter to a sum,
// and those frames are replaced by equivalent ones that DuckDB does not treat specially.
func (r *run) compensate(call node) error {
	call["function_name"] = compensatedName(call.text("function_name"))
	if call.text("class") != "WINDOW" {
		call.child("order_bys")["orders"] = []any{}
		return nil
	}
	call["arg_orders"] = []any{}
	unordered := len(call.list("orders")) == 0
	isUnbounded := func(bound string) bool {
		includesPeers := bound == "CURRENT_ROW_RANGE" || bound == "CURRENT_ROW_GROUPS"
		return strings.HasPrefix(bound, "UNBOUNDED") || (unordered && includesPeers)
	}
	var following string
	switch {
	case isUnbounded(call.text("start")) && isUnbounded(call.text("end")):
		following = "1000000000000000"
	case isUnbounded(call.text("start")) && call.text("end") == "CURRENT_ROW_ROWS":
		following = "0"
	default:
		return nil
	}
	rows, err := r.renderer.parseExpression(following)
	call["start"] = "UNBOUNDED_PRECEDING"
	call["end"] = "EXPR_FOLLOWING_ROWS"
	call["end_expr"] = map[string]any(rows)
	return err
}
