package duck

import (
	"cmp"
	"slices"
	"strings"
)

const warningTies = "first, last, arg_min or arg_max is not pushed down in this statement, so if samples share a " +
	"timestamp it takes any of them; compute it in a SELECT that is pushed down (see EXPLAIN), or break ties with " +
	"ORDER BY time, value"

// warnOfTies warns if DuckDB picks samples by their time. Only the nodes know the order of those with equal times.
func (r *run) warnOfTies(rewritten node) {
	if r.scansSamples() && len(rewritten.find(picksByTime)) > 0 {
		r.warn(warningTies)
	}
}

// picksByTime reports whether n is an aggregate that returns the value with the lowest or highest time.
func picksByTime(n node) bool {
	name := strings.ToLower(n.text(keyFunctionName))
	if !slices.Contains([]string{"arg_min", "arg_max", "first", "last"}, cmp.Or(synonyms[name], name)) {
		return false
	}
	operands := nodes(n.list(keyChildren))
	for _, order := range nodes(n.child(keyOrderBys).list(keyOrders)) {
		operands = append(operands, order.child(keyExpression))
	}
	isValue := func(n node) bool { return refersToColumn(n, columnValue) }
	return len(operands) == 2 && len(operands[0].find(isValue)) > 0 && refersToColumn(operands[1], columnTime)
}

// refersToColumn reports whether n is a column with this name, of any table.
func refersToColumn(n node, name string) bool {
	var last string
	for _, part := range n.list(keyColumnNames) {
		last, _ = part.(string)
	}
	return strings.EqualFold(last, name)
}
