package duck

import (
	"maps"
	"slices"
)

// DuckDB's binder replaces a constant argument of a function by its value, so that a plan lacks the types and the
// sources of its parts. An expression that depends on a parameter is not constant, and neither are those around it.
// The binder also drops the offsets of the columns in a window function's arguments, but keeps those of their wrappers.

const unfolded = "CASE WHEN $1::BOOLEAN THEN NULL END" // with the expression after ELSE

// isUnfolded reports whether an expression of a plan is such a wrapper. The parameters of clients are bound by then.
func isUnfolded(n node) bool {
	return n.text(keyType) == "CASE_EXPR" && n.item(keyCaseChecks, 0).child("when_expr").has("VALUE_PARAMETER")
}

// removeWrapper replaces such a wrapper in a plan by its expression. A column takes the wrapper's offset.
func removeWrapper(n node) {
	inner := n.child(keyElseExpr)
	if inner.text(keyExpressionClass) == "BOUND_COLUMN_REF" {
		inner[keyQueryLocation], inner[keyLocationLength] = n[keyQueryLocation], n[keyLocationLength]
	}
	n.replaceWith(inner)
}

// unfold wraps some expressions of a statement.
func (r *run) unfold(leaves []node) error {
	for _, leaf := range leaves {
		wrapped, err := r.renderer.parseExpression(unfolded)
		if err != nil {
			return err
		}
		inner := maps.Clone(leaf) // its parts may be leaves too
		inner[keyAlias] = ""
		wrapped[keyElseExpr] = map[string]any(inner)
		wrapped[position] = leaf.text(position)
		leaf.replaceWith(wrapped)
	}
	return nil
}

// windowLeaves returns the parts of the arguments of window functions that a plan has as columns: columns, aggregates
// and keys of GROUP BY.
func windowLeaves(parsed node) (leaves []node) {
	var visit func(n node, keys map[string]bool, isArgument bool)
	visit = func(n node, keys map[string]bool, isArgument bool) {
		switch class := n.text(keyClass); {
		case n.text(keyType) == typeSelect:
			keys, isArgument = groupKeys(n), false
		case class == "WINDOW":
			for _, argument := range nodes(n.list(keyChildren)) {
				visit(argument, keys, true)
			}
			return
		case !isArgument:
		case class == "LAMBDA", class == "STAR", class == "CONSTANT":
			return
		case class == typeColumn, isAggregateCall(n), len(keys) > 0 && keys[spelling(n)]:
			leaves = append(leaves, n)
			return
		}
		n.each(func(part node) { visit(part, keys, isArgument) })
	}
	visit(parsed, nil, false)
	return leaves
}

// groupKeys returns the spellings of the expressions by which a SELECT groups.
func groupKeys(query node) map[string]bool {
	keys := map[string]bool{}
	groups := nodes(query.list(keyGroupExpressions))
	if len(groups) == 0 {
		return keys
	}
	grouped := slices.Collect(maps.Values(groupedItems(query)))
	for _, item := range nodes(query.list(keySelectList)) {
		if slices.Contains(grouped, item.number(keyQueryLocation)) {
			groups = append(groups, item)
		}
	}
	for _, group := range groups {
		keys[spelling(group)] = true
	}
	return keys
}

// foldedLeaves returns the innermost operations of the constant expressions that would be folded with a part that
// matters. It omits LIMIT and the arguments of table functions, which must be constants.
func foldedLeaves(parsed node, matters func(node) bool) (leaves []node) {
	names := setOf("current_date current_timestamp") // that stand for constants
	var visit func(n, parent node)
	visit = func(n, parent node) {
		switch {
		case n.text(keyType) == typeTableFunction, n.text(keyType) == "LIMIT_MODIFIER":
		case !isOperation(n) || !isConstant(n, names):
			n.each(func(child node) { visit(child, n) })
		case isInnermost(n) && parent.text(keyClass) != "FUNCTION":
		case isInnermost(n) && n.text(keyClass) == "CAST" && !matters(n.child(keyChild)): // its value keeps its offset
		case hasPart(n, matters):
			leaves = append(leaves, n.find(isInnermost)...)
		}
	}
	parsed.walk(func(n node) {
		for _, item := range nodes(n.list(keySelectList)) {
			if alias := item.text(keyAlias); alias != "" && isConstant(item, names) {
				names[foldCase(alias)] = true
			}
		}
	})
	visit(parsed, nil)
	for _, call := range parsed.find(func(n node) bool { return isMacro(n.text(keyFunctionName)) && matters(n) }) {
		if first := call.item(keyChildren, 0); first != nil && stringOf(first) == "" && isConstant(first, names) {
			leaves = append(leaves, first) // the macro would fold even a literal
		}
	}
	return leaves
}

// hasPart reports whether a part of an expression matches. It ignores the casts into which INTERVAL 1 DAY is parsed.
func hasPart(n node, matches func(node) bool) (found bool) {
	if count := truncatedCount(n); count != nil {
		return hasPart(count, matches) || matches(n)
	}
	n.each(func(part node) { found = found || hasPart(part, matches) })
	return found || matches(n)
}

var operationClasses = setOf("FUNCTION CAST OPERATOR CASE COMPARISON CONJUNCTION BETWEEN")

func isOperation(n node) bool { return operationClasses[n.text(keyClass)] }

func isInnermost(n node) bool { return isOperation(n) && len(n.find(isOperation)) == 1 }

// isConstant reports whether an expression depends on no columns other than those with these names.
func isConstant(n node, names map[string]bool) bool {
	switch class := n.text(keyClass); {
	case class == typeColumn:
		return len(n.list(keyColumnNames)) == 1 && names[foldCase(lastName(n))]
	case isAggregateCall(n),
		!isPlainCall(n),
		!isOperation(n) && !slices.Contains([]string{"", "CONSTANT", "TYPE"}, class):
		return false
	}
	constant := true
	n.each(func(part node) { constant = constant && isConstant(part, names) })
	return constant
}
