package duck

import (
	"cmp"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/sql/tree"
)

const warningInexact = "sum and avg may have rounding errors in this statement, because it could not be rewritten; " +
	"use fsum and favg"

// compensatedName returns the function that replaces a sum or an average of doubles, or "" for other functions.
func compensatedName(function string) string {
	function = strings.ToLower(function)
	switch cmp.Or(tree.Synonyms[function], function) {
	case "sum":
		return compensatedSum
	case "avg":
		return compensatedAvg
	}
	return ""
}

func isSum(n *tree.Node) bool { return compensatedName(n.FunctionName()) != "" }

// compensate replaces a call of sum or avg. DuckDB's C API passes wrong rows or states to an aggregate that has an
// ORDER BY, a frame that is the whole partition, or a frame that can be streamed. The order does not matter to a sum,
// and those frames are replaced by equivalent ones that DuckDB does not treat specially.
func (r *run) compensate(call *tree.Node) error {
	tree.As[tree.Call](call).Name = compensatedName(call.FunctionName())
	if call.Is(tree.KindFunction) {
		tree.As[tree.Modifier](tree.As[tree.Function](call).OrderBy).Orders = nil
		return nil
	}
	window := tree.As[tree.Window](call)
	window.ArgOrders = nil
	unordered := len(window.Orders) == 0
	isUnbounded := func(bound string) bool {
		includesPeers := bound == "CURRENT_ROW_RANGE" || bound == "CURRENT_ROW_GROUPS"
		return strings.HasPrefix(bound, "UNBOUNDED") || (unordered && includesPeers)
	}
	var following string
	switch {
	case isUnbounded(window.Start) && isUnbounded(window.End):
		following = "1000000000000000"
	case isUnbounded(window.Start) && window.End == "CURRENT_ROW_ROWS":
		following = "0"
	default:
		return nil
	}
	rows, err := r.stmt.ParseExpression(following)
	window.Start, window.End, window.EndOffset = "UNBOUNDED_PRECEDING", "EXPR_FOLLOWING_ROWS", rows
	return err
}
