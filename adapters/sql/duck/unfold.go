package duck

import (
	"maps"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/sql/pgdialect"
	"github.com/raftmetrics/raftmetrics/adapters/sql/tree"
)

// This file chooses the expressions that a plan would hide, for tree.Planner.Changed to unfold.

// windowLeaves returns the parts of the arguments of window functions that a plan has as columns: columns, aggregates
// and keys of GROUP BY.
func windowLeaves(parsed *tree.Node) (leaves []*tree.Node) {
	var visit func(n *tree.Node, keys map[string]bool, isArgument bool)
	visit = func(n *tree.Node, keys map[string]bool, isArgument bool) {
		switch class := n.Kind(); {
		case class == tree.KindSelect:
			keys, isArgument = groupKeys(n), false
		case class == tree.KindWindow:
			for _, argument := range n.Args() {
				visit(argument, keys, true)
			}
			return
		case !isArgument:
		case class == tree.KindLambda, class == tree.KindStar, class == tree.KindConstant:
			return
		case class == tree.KindColumn, pgdialect.IsAggregateCall(n), len(keys) > 0 && keys[tree.Spelling(n)]:
			leaves = append(leaves, n)
			return
		}
		n.Each(func(part *tree.Node) { visit(part, keys, isArgument) })
	}
	visit(parsed, nil, false)
	return leaves
}

// groupKeys returns the spellings of the expressions by which a SELECT groups.
func groupKeys(query *tree.Node) map[string]bool {
	keys := map[string]bool{}
	groups := slices.Clone(query.GroupBy())
	if len(groups) == 0 {
		return keys
	}
	grouped := slices.Collect(maps.Values(tree.GroupedItems(query)))
	for _, item := range query.Items() {
		if slices.Contains(grouped, item.Offset()) {
			groups = append(groups, item)
		}
	}
	for _, group := range groups {
		keys[tree.Spelling(group)] = true
	}
	return keys
}

// foldedLeaves returns the innermost operations of the constant expressions that would be folded with a part that
// matters. It omits LIMIT and the arguments of table functions, which must be constants.
func foldedLeaves(parsed *tree.Node, matters func(*tree.Node) bool) (leaves []*tree.Node) {
	names := tree.SetOf("current_date current_timestamp") // that stand for constants
	var visit func(n, parent *tree.Node)
	visit = func(n, parent *tree.Node) {
		switch {
		case n.Kind() == tree.KindTableFunction, n.Kind() == tree.KindLimit:
		case !isOperation(n) || !isConstant(n, names):
			n.Each(func(child *tree.Node) { visit(child, n) })
		case isInnermost(n) && parent.Kind() != tree.KindFunction:
		case isInnermost(n) && n.Kind() == tree.KindCast && !matters(n.Operand()): // its value keeps its offset
		case hasPart(n, matters):
			leaves = append(leaves, n.Find(isInnermost)...)
		}
	}
	parsed.Walk(func(n *tree.Node) {
		for _, item := range n.Items() {
			if alias := item.Alias(); alias != "" && isConstant(item, names) {
				names[tree.FoldCase(alias)] = true
			}
		}
	})
	visit(parsed, nil)
	isMacro := func(n *tree.Node) bool { return pgdialect.IsMacro(n.FunctionName()) && matters(n) }
	for _, call := range parsed.Find(isMacro) {
		if first := call.Arg(0); first != nil && first.Text() == "" && isConstant(first, names) {
			leaves = append(leaves, first) // the macro would fold even a literal
		}
	}
	return leaves
}

// hasPart reports whether a part of an expression matches. It ignores the casts into which INTERVAL 1 DAY is parsed.
func hasPart(n *tree.Node, matches func(*tree.Node) bool) (found bool) {
	if count := truncatedCount(n); count != nil {
		return hasPart(count, matches) || matches(n)
	}
	n.Each(func(part *tree.Node) { found = found || hasPart(part, matches) })
	return found || matches(n)
}

func isOperation(n *tree.Node) bool {
	return n.Is(tree.KindFunction, tree.KindCast, tree.KindOperator, tree.KindCase, tree.KindComparison,
		tree.KindConjunction, tree.KindBetween)
}

func isInnermost(n *tree.Node) bool { return isOperation(n) && len(n.Find(isOperation)) == 1 }

// isConstant reports whether an expression depends on no columns other than those with these names.
func isConstant(n *tree.Node, names map[string]bool) bool {
	switch {
	case n.Is(tree.KindColumn):
		return len(n.Path()) == 1 && names[tree.FoldCase(n.ColumnName())]
	case pgdialect.IsAggregateCall(n),
		!tree.IsPlainCall(n),
		n.IsExpression() && !isOperation(n) && !n.Is(tree.KindConstant, tree.KindTypeName):
		return false
	}
	constant := true
	n.Each(func(part *tree.Node) { constant = constant && isConstant(part, names) })
	return constant
}
