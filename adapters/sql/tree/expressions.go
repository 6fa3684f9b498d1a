package tree

// IsStar reports whether an item is *, or COLUMNS.
func IsStar(item *Node) bool { return item.Kind() == KindStar }

// IsVariable reports whether n is an expression other than a literal.
func IsVariable(n *Node) bool { return n != nil && n.Kind() != KindConstant }

// HasCast reports whether a part of an expression CastsTo one of the types.
func HasCast(expression *Node, types ...string) bool {
	return expression.Contains(func(n *Node) bool { return n.CastsTo(types...) })
}

// Conjuncts returns the conditions that AND combines.
func Conjuncts(condition *Node) (all []*Node) {
	if condition != nil && condition.Op() != OpAnd {
		return []*Node{condition}
	}
	for _, part := range condition.Args() {
		all = append(all, Conjuncts(part)...)
	}
	return all
}

// NamesColumn reports whether a statement, or a part of it, refers to a column.
func NamesColumn(part *Node, name string) bool {
	refers := func(n *Node) bool { return HasName(n.Path(), name) || HasName(Peek[Join](n).Using, name) }
	return part.Contains(refers)
}

// ElementsOf returns the elements of [a, b] or ARRAY[a, b], and none for any other expression.
func ElementsOf(list *Node) []*Node {
	if list.FunctionName() != "list_value" && list.Op() != OpArray {
		return nil
	}
	return list.Args()
}
