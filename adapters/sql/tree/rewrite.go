package tree

import (
	"cmp"
	"slices"
	"strings"
)

// Rewriter returns "" for an expression that stays, or else its replacement: SQL in which $n is an argument.
type Rewriter func(*Node) (sql string, arguments []*Node)

// Wrap marks an expression to be enclosed by sql, as its $1, inside the wrappers that it has. Rewrite does that.
func Wrap(n *Node, sql string) { n.wrapper = strings.Replace(cmp.Or(n.wrapper, "$1"), "$1", sql, 1) }

// WrapperOf returns the SQL that is to enclose an expression.
func WrapperOf(n *Node) string { return n.wrapper }

// IsWrapped reports whether an expression has a wrapper.
func IsWrapped(n *Node) bool { return n.wrapper != "" }

// ApplyWrappers is Rewrite without replacements.
func (s *Statement) ApplyWrappers() error {
	return s.Rewrite(s.Root, func(*Node) (string, []*Node) { return "", nil })
}

// Rewrite replaces the expressions in a tree, innermost first, and applies their wrappers. Columns keep their names.
func (s *Statement) Rewrite(root *Node, replacementOf Rewriter) error {
	err := s.KeepNames(root, func(n *Node) bool {
		sql, _ := replacementOf(n)
		return sql != "" || (IsWrapped(n) && !IsSeries(n)) // the name of a series includes its unnest
	})
	for _, n := range slices.Backward(root.Find((*Node).IsExpression)) {
		position, around := n.position, n.wrapper
		apply := func(sql string, arguments []*Node) {
			if sql != "" && err == nil {
				err = s.ReplaceExpression(n, sql, arguments...)
				n.position = position
			}
		}
		n.wrapper = ""
		apply(replacementOf(n))
		apply(around, []*Node{n})
	}
	return err
}

// Decide passes to use what lookup knows of each matching expression. DuckDB binds an expression only once if GROUP BY
// or ORDER BY repeats it, so one that is not bound follows those of the same SELECT that are written like it.
func Decide[T any](query *Node, matches func(*Node) bool, lookup func(*Node) (_ T, bound bool), use func(*Node, T)) {
	var unbound []*Node
	var visit func(*Node)
	bySpelling := map[string]T{}
	visit = func(n *Node) {
		if n.Kind() == KindSelect {
			Decide(n, matches, lookup, use)
			return
		}
		n.Each(visit)
		if !matches(n) {
			return
		}
		if decision, bound := lookup(n); bound {
			bySpelling[Spelling(n)] = decision
			use(n, decision)
		} else {
			unbound = append(unbound, n)
		}
	}
	query.Each(visit)
	for _, n := range unbound {
		if decision, found := bySpelling[Spelling(n)]; found {
			use(n, decision)
		}
	}
}

// GroupedItems maps the offsets of the numbers and aliases in GROUP BY to those of the select items that they name.
func GroupedItems(parsed *Node) map[int]int {
	offsets := map[int]int{}
	parsed.Walk(func(query *Node) {
		for _, group := range query.GroupBy() {
			for i, item := range query.Items() {
				isAlias := func(n *Node) bool { return SameName(n.ColumnName(), item.Alias()) }
				// A column takes precedence over an alias.
				named := len(group.Path()) == 1 && isAlias(group) && !item.Contains(isAlias)
				at := item.Offset()
				if at >= 0 && (named || group.Value().Int() == i+1) {
					offsets[group.Offset()] = at
				}
			}
		}
	})
	return offsets
}
