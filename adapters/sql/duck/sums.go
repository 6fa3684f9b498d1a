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

func isSum(n node) bool { return compensatedName(n.text(keyFunctionName)) != "" }

// compensate replaces a call of sum or avg. DuckDB's C API passes wrong rows or states to an aggregate that has an
// ORDER BY, a frame that is the whole partition, or a frame that can be streamed. The order does not matter to a sum,
// and those frames are replaced by equivalent ones that DuckDB does not treat specially.
func (r *run) compensate(call node) error {
	call[keyFunctionName] = compensatedName(call.text(keyFunctionName))
	if call.text(keyClass) != "WINDOW" {
		call.child(keyOrderBys)[keyOrders] = []any{}
		return nil
	}
	call[keyArgOrders] = []any{}
	unordered := len(call.list(keyOrders)) == 0
	isUnbounded := func(bound string) bool {
		includesPeers := bound == "CURRENT_ROW_RANGE" || bound == "CURRENT_ROW_GROUPS"
		return strings.HasPrefix(bound, "UNBOUNDED") || (unordered && includesPeers)
	}
	var following string
	switch {
	case isUnbounded(call.text(keyStart)) && isUnbounded(call.text(keyEnd)):
		following = "1000000000000000"
	case isUnbounded(call.text(keyStart)) && call.text(keyEnd) == "CURRENT_ROW_ROWS":
		following = "0"
	default:
		return nil
	}
	rows, err := r.renderer.parseExpression(following)
	call[keyStart] = "UNBOUNDED_PRECEDING"
	call[keyEnd] = "EXPR_FOLLOWING_ROWS"
	call["end_expr"] = map[string]any(rows)
	return err
}
